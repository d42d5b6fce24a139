import type { Tone } from './tone';

/** One option of a `Select` or `Segmented` control. */
export interface Choice<Value> {
  value: Value;
  label: string;
  disabled?: boolean;
  /** The color of a dot before the label, in a `Segmented` control. */
  tone?: Tone;
}

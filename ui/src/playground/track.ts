// Places the steps of a script on the row above the lanes, and converts a position on that row to a time.
import type { Scenario } from '../bindings/Scenario';
import type { WorkerAction } from '../bindings/WorkerAction';
import { visible } from '../lib/format';
import { payloadLabel, shortened } from './labels';
import { labelWidth, scale, type Domain } from './layout';

const WORK_LABELS: Record<WorkerAction, string> = { pickUp: 'pull', complete: 'complete', fail: 'fail', kill: 'crash' };
const HANDLE_MIN_PX = 26;
const PADDING_PX = 10;
/** The width of a handle that has no room for its label. */
const PIN_PX = 8;
/** A row with more such handles is crowded. */
const PINS_MAX = 8;
const LABEL_COLUMNS_MAX = 9;
/** An arrow key moves a step of a real history by this share of the axis. */
const NUDGE_SHARE = 0.02;

export interface Handle {
  /** The step's index in the script. */
  index: number;
  atMs: number;
  isAdd: boolean;
  name: string;
  /** Empty if the neighbors leave no room. */
  label: string;
  x: number;
  width: number;
  /** Handles that would overlap share the row's height. */
  level: 'middle' | 'upper' | 'lower';
}

export function handlesOf({ script, payloads }: Scenario, domain: Domain, rowWidth: number): Handle[] {
  const at = scale(domain, rowWidth);
  const handles: Handle[] = [];
  let upper: Handle | undefined;
  let lower: Handle | undefined;
  for (const [index, { atMs, act }] of script.entries()) {
    if (act.do === 'job') continue;
    const isAdd = act.do === 'add';
    const name = isAdd ? visible(payloadLabel(payloads, act.v)) : WORK_LABELS[act.what];
    const label = shortened(name, LABEL_COLUMNS_MAX);
    const width = Math.max(HANDLE_MIN_PX, labelWidth(label) + PADDING_PX);
    const handle: Handle = { index, atMs, isAdd, name, label, x: at(atMs), width, level: 'middle' };
    const overlaps = (other?: Handle) => !!other && handle.x - other.x < (handle.width + other.width) / 2;
    if (overlaps(upper) && overlaps(lower)) {
      handle.label = '';
      handle.width = PIN_PX;
    }
    if (upper && overlaps(upper)) {
      upper.level = 'upper';
      handle.level = 'lower';
      lower = handle;
    } else {
      if (overlaps(lower)) handle.level = 'upper';
      upper = handle;
    }
    handles.push(handle);
  }
  return handles;
}

/** Returns the handles to draw. A crowded row has one unlabeled handle for each spot, and always the selected one. */
export function drawnHandles(handles: Handle[], selected: Handle | undefined): Handle[] {
  if (handles.filter(({ label }) => !label).length <= PINS_MAX) return handles;
  const spot = (handle?: Handle) => handle && Math.floor(handle.x / PIN_PX);
  return handles
    .filter((handle, at) => handle === selected || spot(handle) !== spot(handles[at + 1]))
    .map((handle) => ({ ...handle, label: '', width: PIN_PX, level: 'middle' }));
}

/** Returns the interval that times snap to. */
export function gridMs({ to, real }: Domain): number {
  if (real) return 1;
  return to > 60_000 ? 1_000 : to > 2_000 ? 100 : 10;
}

/** Returns the time at `x`. The axis of a real history is not linear, so this searches for it. */
export function timeAt(x: number, domain: Domain, rowWidth: number): number {
  const at = scale(domain, rowWidth);
  let low = domain.from;
  let high = domain.to;
  while (high - low > 0.25) {
    const middle = (low + high) / 2;
    if (at(middle) < x) low = middle;
    else high = middle;
  }
  return Math.round(low / gridMs(domain)) * gridMs(domain);
}

/** Returns the time that is `steps` presses of an arrow key away. */
export function nudged(atMs: number, steps: number, domain: Domain): number {
  const stepMs = domain.real ? Math.ceil(domain.to * NUDGE_SHARE) : gridMs(domain);
  return Math.max(0, atMs + steps * stepMs);
}

/** Returns a pointer's distance from the left edge of `row`, in the row's own pixels. */
export function pointerX({ clientX }: PointerEvent, row: HTMLElement): number {
  // Inside a zoomed element, WebKit measures rectangles in zoomed pixels, but the pointer in those of the window.
  const zoomed = row.closest('[data-zoomed]');
  const factor = zoomed?.parentElement ? zoomed.parentElement.clientWidth / zoomed.getBoundingClientRect().width : 1;
  const { left, width } = row.getBoundingClientRect();
  return ((clientX / factor - left) / width) * row.clientWidth;
}

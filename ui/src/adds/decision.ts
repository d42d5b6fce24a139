// How the decision for an add is presented in its row and its drawer.
import type { AddRow } from '../bindings/AddRow';
import type { Tone } from '../lib/table';
import { capitalized } from '../lib/format';
import { lineCount } from '../lib/textWidth';
import { CHIPS } from '../lib/words';

/** Heights in px of a further line of the sentence, and of each line of the warning below it. */
const [LINE_PX, WARNING_PX] = [20, 18];
/** Allows for the bold first word and for errors in the estimate, in px. */
const MARGIN_PX = 6;
const LINES_MAX = 5;
/** The warning's font size relative to the sentence's. */
const WARNING_SCALE = 12 / 13;

/** Returns whether an add simply created a job, so that its row is gray. */
export function isOrdinary(row: AddRow): boolean {
  return (row.decision === 'created' || row.decision === 'created.freed') && !row.warn && !row.fault && !hasFailed(row);
}

export const hasFailed = (row: AddRow): boolean => row.end?.state === 'failed';

/** Returns a row's sentence, followed by how its job ended. A failure gets a line of its own instead. */
export function sentenceOf(row: AddRow): string {
  const end = row.end && !hasFailed(row) ? (row.work?.heading ?? row.end.label) : null;
  const note = row.status === 'not-run' && row.work?.isThrottled ? 'Throttled on purpose' : end;
  return note ? `${row.short.replace(/\.?$/, '.')} ${note}.` : row.short;
}

export function toneOf(row: AddRow): Tone {
  if (hasFailed(row)) return 'danger';
  if (row.work?.heading) return row.work.isMissing ? 'warn' : 'gray';
  if (row.chip === 'unknown') return 'gray';
  return row.chip === 'created' && row.warn ? 'warn' : (CHIPS[row.chip].color as Tone);
}

/** Returns the heading of an add's drawer. */
export function outcomeOf(row: AddRow, isReplayed = false): string {
  const decision = capitalized(CHIPS[row.chip].text);
  if (isReplayed) return `${decision}, and later replayed`;
  if (row.work?.heading) return row.work.heading;
  if (hasFailed(row)) return `${decision}, but the job failed`;
  if (row.facts.some((fact) => fact.kind === 'payloadDiscarded')) return `${decision}, payload discarded`;
  return row.chip === 'returned' || row.chip === 'extended' ? `${decision}, no job created` : decision;
}

/** Returns what an add lost or risks, or an empty string. */
export function warningOf(row: AddRow): string {
  if (row.lost !== null) {
    if (row.chip === 'rejected') return '';
    return row.decision === 'existing.elsewhere' ? 'No job was created' : `Payload discarded: ${row.lost}`;
  }
  const labels = row.facts.filter((fact) => fact.warn).map((fact) => fact.label);
  const warning = capitalized(labels.join(', '));
  if (!row.end || !hasFailed(row)) return warning;
  return `${warning && `${warning}. `}${row.end.label}${row.end.error ? `: ${row.end.error}` : ''}`;
}

/** Returns the number of lines that a row's sentence takes in `width` px. */
export function sentenceLines(row: AddRow, width: number): number {
  const text = row.fault ? `Fault: ${row.fault} .. ${sentenceOf(row)}` : sentenceOf(row);
  return Math.min(lineCount(text, Math.max(width - MARGIN_PX, 1)), LINES_MAX);
}

/** Returns the number of lines that a row's warning takes in `width` px, or 0 if it has none. */
export function warningLines(row: AddRow, width: number): number {
  const warning = warningOf(row);
  return warning ? Math.min(lineCount(warning, Math.max(width - MARGIN_PX, 1) / WARNING_SCALE), LINES_MAX) : 0;
}

/** Returns the height that a row needs beyond its first line, in px. */
export function extraHeight(row: AddRow, width: number): number {
  return (sentenceLines(row, width) - 1) * LINE_PX + warningLines(row, width) * WARNING_PX;
}

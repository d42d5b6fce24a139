// How the decision for an add is presented in its row and its drawer.
import type { AddRow } from '../bindings/AddRow';
import type { Tone } from '../lib/table';
import { decisionReason } from '../lib/decisionReason';
import { capitalized } from '../lib/format';
import { lineCount } from '../lib/textWidth';
import { CHIPS } from '../lib/words';

/** Must match `describe` in crates/inspect/src/adds/lost.rs. */
const WHOLE_ADD = 'the entire add';
/** Heights in px of a further line of the sentence, and of each line of the warning below it. */
const [LINE_PX, WARNING_PX] = [20, 18];
/** Allows for the bold first word and for errors in the estimate, in px. */
const MARGIN_PX = 6;
const LINES_MAX = 5;
/** The warning's font size relative to the sentence's. */
const WARNING_SCALE = 12 / 13;

/** Returns whether an add simply created a job, so that its row is gray. */
export function isOrdinary(row: AddRow): boolean {
  return (row.decision === 'created' || row.decision === 'created.freed') && !row.warn && !row.fault;
}

export function toneOf(row: AddRow): Tone {
  return row.chip === 'created' && row.warn ? 'warn' : (CHIPS[row.chip].color as Tone);
}

/** Returns the name of the decision that a sentence starts with, including its colon. */
export function leadingWord(sentence: string): string {
  return /^(Key transferred|\w+( again)?):?/.exec(sentence)?.[0] ?? '';
}

/** Returns the explanation of a decision without the decision's name, which the drawer's headline already shows. */
export function explanation(row: AddRow): string {
  const reason = decisionReason(row.why);
  return row.chip === 'returned' || row.chip === 'extended' ? `No job was created. ${reason}` : reason;
}

/** Returns the sentence for a row. Remote sentences repeat the key, which has a column of its own. */
export function rowSentence(row: AddRow): string {
  return row.idKind === 'key' ? row.short.replace(`held \`${row.idText}\``, 'held this key') : row.short;
}

/** Returns what an add lost or risks, or an empty string. */
export function warningOf(row: AddRow): string {
  if (row.lost === WHOLE_ADD) return row.chip === 'rejected' ? '' : 'No job was created';
  if (row.lost !== null) return `Payload discarded: ${row.lost}`;
  const labels = row.facts.filter((fact) => fact.warn).map((fact) => fact.label);
  return capitalized(labels.join(', '));
}

/** Returns the number of lines that a row's sentence takes in `width` px. */
export function sentenceLines(row: AddRow, width: number): number {
  const text = row.fault ? `Fault: ${row.fault} .. ${rowSentence(row)}` : rowSentence(row);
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

// Text for payloads and results, shared by the screen and the SVG image.
import type { LaneTotals } from '../bindings/LaneTotals';

/** Returns the label of payload version `v`. */
export const payloadLabel = (payloads: string[], v: number): string => payloads[v - 1] ?? `v${v}`;

/** Returns a payload's label for a sentence, which marks user text with backticks. */
export const payloadName = (payloads: string[], v: number): string =>
  v <= payloads.length ? `\`${payloadLabel(payloads, v)}\`` : `v${v}`;

/** Replaces a sentence's backticks with quotation marks. An odd number of them means that one is user text, so all are kept. */
export function quoted(sentence: string): string {
  return sentence.split('`').length % 2 === 1 ? sentence.replace(/`([^`]*)`/g, '“$1”') : sentence;
}

const WIDE = /[\u2e80-\ud7ff\uf900-\ufaff\uff00-\uff60\u{1f000}-\u{3ffff}]/u;

/** Returns the width of a text in columns. East Asian characters and emoji take two. */
export function columns(text: string): number {
  return Array.from(text).reduce((sum, character) => sum + (WIDE.test(character) ? 2 : 1), 0);
}

/** Shortens a text to `max` columns, including the ellipsis. */
export function shortened(text: string, max: number): string {
  if (columns(text) <= max) return text;
  const characters = Array.from(text);
  while (columns(characters.join('')) >= max) characters.pop();
  return `${characters.join('')}…`;
}

const COUNTS = ['jobs', 'runs', 'absorbed', 'removed', 'rejected', 'failed'] as const;

/** Returns the counts to display: jobs and runs always, and the others unless they are zero. */
export function countsOf(totals: LaneTotals): { id: (typeof COUNTS)[number]; name: string; count: number }[] {
  const shown = COUNTS.filter((id) => totals[id] > 0 || id === 'jobs' || id === 'runs');
  return shown.map((id) => {
    const name = id === 'absorbed' ? 'deduplicated' : id;
    if (id === 'removed') return { id, name: totals[id] === 1 ? 'job removed' : 'jobs removed', count: totals[id] };
    return { id, name: totals[id] === 1 ? name.replace(/s$/, '') : name, count: totals[id] };
  });
}

// Text for payloads, the answer and the legend, shared by the screen and the SVG image.
import type { LaneJob } from '../bindings/LaneJob';
import type { LaneSpan } from '../bindings/LaneSpan';
import type { LaneView } from '../bindings/LaneView';
import type { PlayRun } from '../bindings/PlayRun';
import { CHIPS, type Word } from '../lib/words';

/** What a timeline draws. */
export type Lane = Pick<LaneView, 'adds' | 'jobs' | 'keys'>;

export type DrawnSpan = Omit<LaneSpan, 'state'> & { state: LaneSpan['state'] | 'retry' | 'failedRun' };

/** Returns a job's spans. A run that did not complete is marked as failed, and a delay after it is the wait for a retry. */
export const spansOf = ({ spans, end }: LaneJob): DrawnSpan[] =>
  spans.map((span, index) => {
    const next = spans[index + 1];
    const hasFailed = next ? next.state !== 'gone' : end?.how === 'failed';
    if (span.state === 'active' && hasFailed && span.workerGone === null) return { ...span, state: 'failedRun' };
    return span.state === 'delayed' && spans[index - 1]?.state === 'active' ? { ...span, state: 'retry' } : span;
  });

export const SHAPE_LABELS = {
  waiting: 'waiting',
  delayed: 'delayed',
  active: 'active',
  failedRun: 'failed run',
  retry: 'waiting to retry',
  lost: 'worker crashed',
  removed: 'removed',

  key: 'key held',
  idle: 'key outlives job',
  reset: 'TTL reset',
};

/** Returns the times at which an add reset the TTL of a key. */
export function ttlResets({ adds, keys }: Lane): number[] {
  const isNewTtl = (t: number) =>
    keys.some((key, at) => key.from === t && key.until !== null && at > 0 && key.until !== keys[at - 1]?.until);
  const resets = adds.filter(
    ({ decision, t }) =>
      decision === 'extended' || decision === 'rejected.extend' || (decision === 'replaced' && isNewTtl(t)),
  );
  return resets.map(({ t }) => t);
}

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

/** Returns the scenario's explanation. A run that has none is explained by where its systems diverged, or by its options. */
export function answerOf({ explanation, differences, lanes }: PlayRun): string[] {
  if (explanation.length > 0) return explanation;
  if (differences.length > 0) return differences.map(({ text }) => text);
  const hasOneSystem = lanes.every(({ spec }) => spec.rules === lanes[0]?.spec.rules);
  return [...new Set(lanes.map(({ title, rule }) => (hasOneSystem ? rule : `${title}: ${rule}`)))];
}

/** Returns the decisions and the shapes that occur in the lanes, for a legend. Each shape has an ID and a label. */
export function legendOf(lanes: Lane[]): { words: Word[]; shapes: [id: string, label: string][] } {
  const jobs = lanes.flatMap((lane) => lane.jobs);
  const spans = jobs.flatMap(spansOf);
  const keys = lanes.flatMap((lane) => lane.keys);
  const used = new Set<unknown>([
    ...spans.flatMap(({ state, from, to, workerGone }) => [from !== to && state, workerGone !== null && 'lost']),
    ...jobs.map(({ end }) => end?.how),
    lanes.some((lane) => ttlResets(lane).length > 0) && 'reset',
    ...keys.flatMap(({ ownerEnded, to }) => ['key', ownerEnded !== null && ownerEnded !== to && 'idle']),
  ]);
  return {
    words: [...new Set(lanes.flatMap(({ adds }) => adds.map(({ chip }) => CHIPS[chip])))],
    shapes: Object.entries(SHAPE_LABELS).filter(([id]) => used.has(id)),
  };
}

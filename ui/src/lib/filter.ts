// The filter language as far as the window needs it: what can be typed next, and which part a complaint is about. What a
// filter means is the broker's.

export interface FilterField {
  name: string;
  /** What stands behind the colon, for example `<10s`. */
  hint: string;
  /** Values that can be offered. */
  values?: string[];
}

export interface Suggestion {
  /** The text to put in place of the part being typed. */
  text: string;
  hint: string;
}

interface Part {
  start: number;
  end: number;
}

/** At most so many are offered. */
const SUGGESTIONS_MAX = 8;

/** The parts of a filter: white space between them, but not inside quotes, where a quote is written `\\"`. */
function parts(text: string): Part[] {
  const found: Part[] = [];
  let start = -1;
  let quoted = false;
  for (let i = 0; i <= text.length; i += 1) {
    const character = text[i];
    if (quoted && character === '\\' && /["\\]/.test(text[i + 1] ?? '')) {
      i += 1;
      continue;
    }
    if (character === '"') quoted = !quoted;
    const ends = character === undefined || (/\s/.test(character) && !quoted);
    if (ends && start >= 0) {
      found.push({ start, end: i });
      start = -1;
    } else if (!ends && start < 0) start = i;
  }
  return found;
}

/** The part that ends at the cursor, or an empty one there. */
export function partAt(text: string, cursor: number): Part {
  return parts(text).find((part) => part.start < cursor && cursor <= part.end) ?? { start: cursor, end: cursor };
}

/** What can be typed at the cursor: names of fields, then values of the field that is named. */
export function suggest(text: string, cursor: number, fields: FilterField[]): Suggestion[] {
  const { start } = partAt(text, cursor);
  const typed = text.slice(start, cursor);
  const minus = typed.startsWith('-') ? '-' : '';
  const word = typed.slice(minus.length).toLowerCase();
  const colon = word.indexOf(':');
  if (colon < 0) {
    const named = fields.filter((field) => field.name.startsWith(word) && field.name !== word);
    return named.slice(0, SUGGESTIONS_MAX).map((field) => ({ text: `${minus}${field.name}:`, hint: field.hint }));
  }
  const field = fields.find((one) => one.name === word.slice(0, colon));
  const before = word.slice(0, word.lastIndexOf(',') > colon ? word.lastIndexOf(',') + 1 : colon + 1);
  const begun = word.slice(before.length);
  const values = (field?.values ?? []).filter((value) => value.startsWith(begun) && value !== begun);
  return values.slice(0, SUGGESTIONS_MAX).map((value) => ({ text: `${minus}${before}${value}`, hint: '' }));
}

/** The part of the filter that a complaint of the broker is about; null when it cannot be told. */
export function wrongPart(text: string, field: string | undefined): Part | null {
  if (text.replace(/"(\\.|[^"\\])*"/g, '').includes('"')) return { start: text.lastIndexOf('"'), end: text.length };
  const nameOf = (part: Part) => /^-?([a-z._]+):/i.exec(text.slice(part.start, part.end))?.[1]?.toLowerCase();
  return parts(text).find((part) => field && nameOf(part) === field) ?? null;
}

const REASONS = ['max_attempts_exceeded', 'timeout', 'stalled', 'unknown'];
const STATES = ['waiting', 'prioritized', 'delayed', 'active', 'waiting-children', 'completed', 'failed'];
const DECISIONS = [
  'created',
  'deduplicated',
  'extended',
  'replaced',
  'transferred',
  'deferred',
  'rejected*',
  'created.freed',
  'created.twin',
  'created.again',
  'created.marked',
  'existing.key',
  'existing.job_id',
  'existing.elsewhere',
  'existing.hash',
  'next.held',
];
const ATTENTION = [
  'may_be_stuck',
  'worker_gone',
  'twin',
  'no_worker',
  'data_lost',
  'paused',
  'starving',
  'lease_lost',
  'long_hold',
  'owner_ended',
  'owner_missing',
  'retained',
  'renewed',
  'blocked',
];
const QUEUE: FilterField = { name: 'queue', hint: 'queue name, * as wildcard' };

export const ADDS_FIELDS: FilterField[] = [
  QUEUE,
  { name: 'key', hint: 'deduplication key' },
  { name: 'id', hint: 'job ID or its suffix' },
  { name: 'name', hint: 'job name' },
  { name: 'decision', hint: 'result of the add', values: DECISIONS },
  { name: 'client', hint: 'client name' },
  { name: 'age', hint: '>5m' },
  { name: 'time', hint: '>=2026-12-24T03:00:00Z' },
  { name: 'size', hint: '>1000 bytes' },
  { name: 'latency', hint: '>10ms' },
  { name: 'caller', hint: 'webhook.ts:41' },
  { name: 'replay', hint: 'original add number' },
  { name: 'late', hint: 'arrived after its job started', values: ['true', 'false', 'unknown'] },
  {
    name: 'status',
    hint: 'whether the payload ran',
    values: ['completed', 'pending', 'failed', 'repeated', 'superseded', 'not-run', 'unknown'],
  },
];

export const KEYS_FIELDS: FilterField[] = [
  QUEUE,
  { name: 'key', hint: 'deduplication key' },
  { name: 'state', hint: 'owner state', values: STATES },
  { name: 'owner', hint: 'job ID or its suffix' },
  { name: 'left', hint: '<10s' },
  { name: 'deduplicated', hint: '>100' },
  { name: 'strategy', hint: 'owner strategy', values: ['default', 'extend', 'replace', 'keepLast'] },
  { name: 'alert', hint: 'alert type', values: ATTENTION },
  { name: 'age', hint: '>5m' },
  { name: 'extended', hint: '>10' },
  { name: 'replaced', hint: '>10' },
];

export const JOBS_FIELDS: FilterField[] = [
  QUEUE,
  { name: 'state', hint: 'job state', values: STATES },
  { name: 'id', hint: 'job ID or its suffix' },
  { name: 'name', hint: 'job name' },
  { name: 'key', hint: 'deduplication key' },
  { name: 'error', hint: 'timeout*' },
  { name: 'attempts', hint: '>1' },
  { name: 'priority', hint: '>0' },
  { name: 'age', hint: '>5m' },
  { name: 'reason', hint: 'failure reason', values: REASONS },
  { name: 'failed', hint: 'time since failure: >1h' },
  { name: 'added', hint: '>=2026-12-24T03:00:00Z' },
  { name: 'finished', hint: '>=2026-12-24T03:00:00Z' },
];

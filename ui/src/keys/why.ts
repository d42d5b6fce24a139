// Turns a search for one key or job ID into the question "what would an add with it do now?".
import type { Diagnosis } from '../bindings/Diagnosis';
import type { Why } from '../bindings/Why';
import { joinKey } from '../lib/route.svelte';

export interface Question {
  key: string;
  /** Null asks about every queue. */
  queue: string | null;
  /** Set for several unquoted words, which can be one key with spaces or separate search terms. */
  isPhrase?: true;
}

const JOB_ID_SUFFIX = '/id';
/** A filter term: an optional `field:` or `field:=`, then a quoted or plain value. */
const TERM = /(?:(queue|key):=?)?(?:"((?:[^"\\]|\\.)*)"|(\S+))/g;
/** `redis-cli` numbers the names that it lists. */
const LINE_NUMBER = /^(\s*\d+\))+\s+(?=")/;

/** Names a row in the URL. A key and a job ID in one queue can have the same text. */
export const rowId = (queue: string, key: string, isJobId: boolean) =>
  joinKey(queue, key) + (isJobId ? JOB_ID_SUFFIX : '');

export const isJobIdRow = (id: string) => id.split('/').length > 2;

/** Returns the diagnoses of an answer, each with the ID of its row. */
export function rowsOf(why: Why): { diagnosis: Diagnosis; id: string }[] {
  return [why, ...(why.also ? [why.also] : [])].map((diagnosis) => ({
    diagnosis,
    id: rowId(why.queue, why.key, diagnosis.kind === 'job-id'),
  }));
}

/** Returns the question that a filter asks, if it names exactly one text and at most one queue. `fields` are the filter's field names. */
export function questionOf(filter: string, fields: string[]): Question | null {
  const [keys, queues]: [string[], string[]] = [[], []];
  for (const [, field, quoted, plain = ''] of filter.replace(LINE_NUMBER, '').matchAll(TERM)) {
    const isOtherField = !field && fields.some((name) => plain.startsWith(`${name}:`));
    if (isOtherField || /^-|[*,]/.test(plain)) return null;
    (field === 'queue' ? queues : keys).push(quoted?.replace(/\\(["\\])/g, '$1') ?? plain);
  }
  const [key] = keys;
  if (keys.length > 1 && keys.join(' ') === filter.trim()) return { key: keys.join(' '), queue: null, isPhrase: true };
  return key && keys.length === 1 && queues.length <= 1 ? { key, queue: queues[0] ?? null } : null;
}

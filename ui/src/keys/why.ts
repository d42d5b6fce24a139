// Turns a search for one key or job ID into the question "what would an add with it do now?".
import type { Diagnosis } from '../bindings/Diagnosis';
import type { Why } from '../bindings/Why';
import { joinKey } from '../lib/route.svelte';

export interface Question {
  key: string;
  /** Null asks about every queue. */
  queue: string | null;
  /** Set if the text has several terms or filter syntax, so that it can be either a pasted key or a search. */
  isAmbiguous?: true;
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

/** Returns the question that a filter asks, if it can name one text and at most one queue. `fields` are the filter's field names. */
export function questionOf(filter: string, fields: string[]): Question | null {
  const [keys, queues]: [string[], string[]] = [[], []];
  let [hasField, hasPattern] = [false, false];
  for (const [, field, quoted, plain = ''] of filter.replace(LINE_NUMBER, '').matchAll(TERM)) {
    if (!field && fields.some((name) => plain.replace(/^-/, '').startsWith(`${name}:`))) return null;
    hasField ||= field !== undefined;
    hasPattern ||= /^-|[*,]/.test(plain);
    (field === 'queue' ? queues : keys).push(quoted?.replace(/\\(["\\])/g, '$1') ?? plain);
  }
  const [key] = keys;
  if (hasPattern || keys.length > 1) return hasField ? null : { key: filter.trim(), queue: null, isAmbiguous: true };
  return key && queues.length <= 1 ? { key, queue: queues[0] ?? null } : null;
}

// Converts a draft to and from JSON that has the arguments of `queue.add`, for the libraries without Onceover's `PUSH` command.
import type { BackoffOptions } from '../bindings/BackoffOptions';
import type { NewAdd } from '../bindings/NewAdd';
import { clientOptions, withPayload, type Options } from '../code/code';
import { blankAdd } from '../lib/blankAdd';
import { formatJson, jsonTokens } from './formatJson';

const TYPES = {
  'a string': (value: unknown) => typeof value === 'string',
  'true or false': (value: unknown) => typeof value === 'boolean',
  'an integer': Number.isSafeInteger,
  'an integer from 0': (value: unknown) => Number.isSafeInteger(value) && (value as number) >= 0,
};
const GROUPS = ['opts', 'opts.deduplication'];
const FIELDS = new Map<string, [keyof NewAdd, keyof typeof TYPES]>([
  ['name', ['name', 'a string']],
  ['opts.jobId', ['jobId', 'a string']],
  ['opts.delay', ['delayMs', 'an integer from 0']],
  ['opts.priority', ['priority', 'an integer']],
  ['opts.attempts', ['attempts', 'an integer from 0']],
  ['opts.lifo', ['lifo', 'true or false']],
  ['opts.removeOnComplete', ['removeOnComplete', 'true or false']],
  ['opts.removeOnFail', ['removeOnFail', 'true or false']],
  ['opts.deduplication.id', ['dedupId', 'a string']],
  ['opts.deduplication.ttl', ['ttlMs', 'an integer from 0']],
  ['opts.deduplication.extend', ['extend', 'true or false']],
  ['opts.deduplication.replace', ['replace', 'true or false']],
  ['opts.deduplication.keepLastIfActive', ['keepLastIfActive', 'true or false']],
  ['opts.deduplication.reschedule', ['reschedule', 'true or false']],
]);

export function jobText(add: NewAdd): string {
  return withPayload({ name: add.name, data: undefined, opts: clientOptions(add) }, add.dataText);
}

/** Returns the draft for the queue of `draft`. Throws an error that names the first field that cannot be sent. */
export function parseJob(text: string, draft: NewAdd): NewAdd {
  const { data, ...fields } = asObject('The job', JSON.parse(text));
  const add = { ...blankAdd(), origin: draft.origin, queue: draft.queue };
  if (data !== undefined) add.dataText = payloadText(text);
  else if (draft.dataText === null) add.dataText = null;
  readFields(add, '', fields);
  return add;
}

function asObject(path: string, value: unknown): Options {
  if (!value || typeof value !== 'object' || Array.isArray(value)) throw new Error(`${path} must be an object.`);
  return value as Options;
}

function readFields(add: NewAdd, prefix: string, fields: Options): void {
  for (const [name, value] of Object.entries(fields)) {
    // Bull and early BullMQ versions have the older name.
    const path = prefix + (name === 'debounce' ? 'deduplication' : name);
    const field = FIELDS.get(path);
    if (value === null) continue;
    if (GROUPS.includes(path)) readFields(add, `${path}.`, asObject(path, value));
    else if (path === 'opts.backoff') add.backoff = readBackoff(value);
    else if (!field) throw new Error(`${path} cannot be set here. Remove it.`);
    else if (!TYPES[field[1]](value)) throw new Error(`${path} must be ${field[1]}.`);
    else Object.assign(add, { [field[0]]: value });
  }
}

function readBackoff(value: unknown): BackoffOptions {
  const fields = typeof value === 'object' ? (value as Options) : { delay: value };
  const { type: kind = null, delay, ...others } = fields as Options;
  const isKnown = kind === null || kind === 'fixed' || kind === 'exponential';
  if (!isKnown || !TYPES['an integer from 0'](delay) || Object.keys(others).length > 0) {
    throw new Error('opts.backoff must be a delay, or have only a delay and the type "fixed" or "exponential".');
  }
  return { kind, delayMs: delay } as BackoffOptions;
}

/** Returns `data` as it was written, because parsing it would round long numbers. */
function payloadText(text: string): string | null {
  let field: string[] = [];
  const fields = [field];
  let depth = 0;
  for (const token of jsonTokens(text).slice(1, -1)) {
    if (token === '{' || token === '[') depth += 1;
    if (token === '}' || token === ']') depth -= 1;
    if (token === ',' && depth === 0) {
      field = [];
      fields.push(field);
    } else field.push(token);
  }
  const data = fields.filter(([name = '']) => JSON.parse(name) === 'data').pop() ?? [];
  return formatJson(data.slice(2).join(''));
}

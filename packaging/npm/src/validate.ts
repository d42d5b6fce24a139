// Checks the arguments that the broker cannot check: those that JSON would change, and options that it would ignore.
import { inspect, types } from 'node:util';
import { expectedDuration, parseDuration } from '../../../ui/src/lib/durations.js';
import type { ClockStart } from './control.js';
import type { AddOptions, BrokerOptions, Deduplication, Duration, IdleOptions, ResetOptions } from './types.js';

const RESET_OPTIONS: (keyof ResetOptions)[] = ['startDate', 'freezeTime'];
const BROKER_OPTIONS: (keyof BrokerOptions)[] = ['port', 'uiPort', 'args', 'env', 'binary', 'startTimeoutMs', 'shiftDate', ...RESET_OPTIONS];
const IDLE_OPTIONS: (keyof IdleOptions)[] = ['queue', 'timeout', 'quiet'];
const DEDUPLICATION_OPTIONS: (keyof Deduplication)[] = ['id', 'key', 'hash', 'ttl', 'extend', 'replace', 'keepLastIfActive'];
const ADD_OPTIONS: (keyof AddOptions)[] = [
  'deduplication',
  'dedup',
  'jobId',
  'delay',
  'priority',
  'attempts',
  'backoff',
  'timeout',
  'lifo',
  'removeOnComplete',
  'removeOnFail',
];
const BACKOFF_OPTIONS: string[] = ['type', 'delay', 'maxDelay'];
/** The longest delay that `setTimeout` supports. */
const MAX_TIMEOUT_MS = 2 ** 31 - 1;
/** Just under the 5s that Bun and Jest allow a test, so that the broker's error is shown instead of theirs. */
const IDLE_TIMEOUT = '4s';
const START_DATE_MAX_MS = Date.UTC(2100, 0);

export function check(isValid: boolean, name: string, expected: string, value: unknown): void {
  if (!isValid) throw new TypeError(`${name} must be ${expected}, but is ${inspect(value, { depth: 1, maxStringLength: 80 })}.`);
}

function checkObject(name: string, value: unknown): void {
  check(typeof value === 'object' && value !== null && !Array.isArray(value), name, 'an object', value);
}

export function checkOptions(name: string, options: object, known: string[]): void {
  checkObject(name, options);
  for (const [option, value] of Object.entries(options)) {
    if (!known.includes(option)) throw new TypeError(`Unknown option '${option}' in ${name}. Use ${known.join(', ')}.`);
    // JSON turns NaN and Infinity into null, which the broker treats as an absent option.
    check(typeof value !== 'number' || Number.isFinite(value), `${name}.${option}`, 'a finite number', value);
  }
}

export function checkInteger(name: string, value: number, min: number, max: number = Number.MAX_SAFE_INTEGER): void {
  const range = max === Number.MAX_SAFE_INTEGER ? `of ${min} or more` : `from ${min} to ${max}`;
  check(Number.isInteger(value) && value >= min && value <= max, name, `an integer ${range}`, value);
}

export function checkString(name: string, value: string): void {
  check(typeof value === 'string' && value !== '', name, 'a non-empty string', value);
}

/** Checks the name of a queue that becomes part of a URL's path, where `.` and `..` would refer to other routes. */
export function checkQueueInPath(queue: string): void {
  checkString('queue', queue);
  check(/^[\w.:-]+$/.test(queue), 'queue', 'a name with only A-Z, a-z, 0-9 and _ - . :', queue);
  if (queue === '.' || queue === '..') {
    throw new TypeError(`Cannot add to the queue '${queue}': a URL cannot contain that name. Rename the queue, or use a bunqueue client.`);
  }
}

export function checkBrokerOptions(options: BrokerOptions): void {
  checkOptions('options', options, BROKER_OPTIONS);
  const { port = 0, uiPort = 0, args = [], env = {}, binary, startTimeoutMs = 1, shiftDate = false } = options;
  checkInteger('port', port, 0, 65_535);
  checkInteger('uiPort', uiPort, 0, 65_535);
  check(Array.isArray(args) && args.every((arg) => typeof arg === 'string'), 'args', 'an array of strings', args);
  checkObject('env', env);
  if (binary !== undefined) checkString('binary', binary);
  checkInteger('startTimeoutMs', startTimeoutMs, 1, MAX_TIMEOUT_MS);
  check(typeof shiftDate === 'boolean' || shiftDate === 'now', 'shiftDate', "true or false, or 'now'", shiftDate);
}

export function checkResetOptions(options: ResetOptions): void {
  checkOptions('options', options, RESET_OPTIONS);
}

export function toClockStart({ startDate, freezeTime }: ResetOptions): ClockStart {
  check(freezeTime === undefined || typeof freezeTime === 'boolean', 'freezeTime', 'true or false', freezeTime);
  const start = freezeTime === undefined ? {} : { frozen: freezeTime };
  if (startDate === undefined) return start;
  const now = types.isDate(startDate) || typeof startDate === 'number' || isIsoDate(startDate) ? new Date(startDate).getTime() : NaN;
  check(now >= 0 && now < START_DATE_MAX_MS, 'startDate', "a date from 1970 to 2099, such as '2030-03-31T00:30:00Z'", startDate);
  return { ...start, now };
}

/** Rejects the strings that `Date` would guess at, such as '03/04/2030' and '2030-02-30'. */
function isIsoDate(value: unknown): boolean {
  const day = typeof value === 'string' && /^\d{4}-\d\d-\d\d(?=$|[T ]\d)/.exec(value)?.[0];
  return Boolean(day && new Date(day).toJSON()?.startsWith(day));
}

export function toTimeout(timeout: Duration = process.env.ONCEOVER_IDLE_TIMEOUT || IDLE_TIMEOUT): number {
  return toMilliseconds('timeout', timeout);
}

export function checkIdleOptions(options: IdleOptions): void {
  checkOptions('options', options, IDLE_OPTIONS);
  if (options.queue !== undefined) checkString('queue', options.queue);
}

export function checkAddOptions(options: AddOptions): void {
  checkObject('options', options);
  const misplaced = DEDUPLICATION_OPTIONS.find((option) => option in options);
  if (misplaced) throw new TypeError(`'${misplaced}' is a deduplication option. Pass it as { deduplication: { ${misplaced} } }.`);
  checkOptions('options', options, ADD_OPTIONS);
  if (typeof options.backoff === 'object') {
    checkOptions('backoff', options.backoff, BACKOFF_OPTIONS);
    check(['fixed', 'exponential'].includes(options.backoff.type), 'backoff.type', "'fixed' or 'exponential'", options.backoff.type);
  }
  if (options.deduplication !== undefined && options.dedup !== undefined) {
    throw new TypeError('dedup is an alias for deduplication. Set only one of them.');
  }
  for (const name of ['deduplication', 'dedup'] as const) {
    const deduplication = options[name];
    if (deduplication === undefined) continue;
    checkOptions(name, deduplication, DEDUPLICATION_OPTIONS);
    if (deduplication.id !== undefined && deduplication.key !== undefined) {
      throw new TypeError(`${name}.key is an alias for ${name}.id. Set only one of them.`);
    }
  }
}

/** Converts a duration to milliseconds, with the grammar of Onceover's flags and fields. */
export function toMilliseconds(name: string, duration: Duration): number {
  const ms = typeof duration === 'string' ? parseDuration(duration) : duration;
  if (ms !== null && Number.isSafeInteger(ms) && ms >= 0) return ms;
  const expected = typeof duration === 'string' ? expectedDuration(duration) : "a whole number of milliseconds, or a string such as '1h'";
  throw new TypeError(`Invalid ${name} ${inspect(duration)}. Expected: ${expected}.`);
}

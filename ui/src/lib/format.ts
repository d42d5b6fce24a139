// Times, numbers and texts as they stand in cells. Pure functions: the caller passes the clock.
// Payloads and sentences do not pass through here; they arrive finished from the broker.
import { HIDDEN, isJoint } from './hidden';

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const HOUR = 60 * MINUTE;
const DAY = 24 * HOUR;

const pad = (n: number, digits = 2) => String(n).padStart(digits, '0');

/**
 * Formats milliseconds with at most two units, rounded down: `850ms`, `2.4s`, `45s`, `10m`, `1h 5m`, `3d`. Never negative.
 * Must match `duration` in crates/views/src/text/words.rs.
 */
export function duration(millis: number): string {
  const ms = Math.max(0, Math.floor(millis));
  const twoUnits = (large: number, largeName: string, small: number, smallName: string) => {
    const rest = Math.floor((ms % large) / small);
    return `${Math.floor(ms / large)}${largeName}${rest === 0 ? '' : ` ${rest}${smallName}`}`;
  };
  if (ms > 0 && ms < SECOND) return `${ms}ms`;
  if (ms < 10 * SECOND) return `${Math.floor(ms / 100) / 10}s`;
  if (ms < MINUTE) return `${Math.floor(ms / SECOND)}s`;
  if (ms < HOUR) return twoUnits(MINUTE, 'm', SECOND, 's');
  if (ms < DAY) return twoUnits(HOUR, 'h', MINUTE, 'm');
  return twoUnits(DAY, 'd', HOUR, 'h');
}

/** Formats a measured time like `duration`, but rounded to the nearest millisecond and with zero as `0ms`. */
export const took = (ms: number) => (ms < 0.5 ? '0ms' : duration(Math.round(ms)));

/** Formats the time left, rounded up to whole seconds so that a new 1m TTL reads `1m` and a running one never reads `0s`. */
export function timeLeft(ms: number): string {
  return duration(Math.max(1, Math.ceil(ms / SECOND)) * SECOND);
}

/** Returns whether `age` shows no duration. */
export const isJustNow = (ms: number): boolean => ms < SECOND;

/** How long ago: `now` below a second, seconds in the first minute, then minutes and coarser. */
export function age(ms: number): string {
  if (isJustNow(ms)) return 'now';
  return duration(ms - (ms % (ms < MINUTE ? SECOND : MINUTE)));
}

/** Words a due time that passed `ms` ago: `due now` in the first seconds, then `5m overdue`. */
export function overdue(ms: number): string {
  return ms < 10 * SECOND ? 'due now' : `${age(ms)} overdue`;
}

/** Formats a setting like `duration`, but never rounds it: `500ms`, `1.5s`, `1,550ms`, `10m`, `3,601s`. */
export function span(ms: number): string {
  if (ms >= SECOND && ms < MINUTE && ms % 100 === 0) return `${ms / SECOND}s`;
  if (ms % SECOND !== 0) return `${count(ms)}ms`;
  if (ms > HOUR && ms % MINUTE !== 0) return `${count(ms / SECOND)}s`;
  if (ms > DAY && ms % HOUR !== 0) return `${count(ms / MINUTE)}m`;
  return duration(ms);
}

const PERIODS: Record<string, [long: string, short: string]> = {
  '1s': ['second', 's'],
  '1m': ['minute', 'min'],
  '1h': ['hour', 'hour'],
  '1d': ['day', 'day'],
};

/** Formats an amount per period: `97 per minute`, `100 per 5m`, or if `short`, `97/min`, `100k/5m`. */
export function perPeriod(n: number, ms: number, short = false): string {
  const period = span(ms);
  const [word, unit] = PERIODS[period] ?? [period, period];
  return short ? `${brief(n)}/${unit}` : `${count(n)} per ${word}`;
}

export type TimesMode = 'mixed' | 'relative' | 'local' | 'utc';

/** Time of day; with the date in front when it is not today, with milliseconds where rows can be that close. */
export function clock(at: number, now: number, utc: boolean, millis: boolean): string {
  const d = new Date(at);
  const n = new Date(now);
  const [y, mo, da, h, mi, s] = utc
    ? [d.getUTCFullYear(), d.getUTCMonth(), d.getUTCDate(), d.getUTCHours(), d.getUTCMinutes(), d.getUTCSeconds()]
    : [d.getFullYear(), d.getMonth(), d.getDate(), d.getHours(), d.getMinutes(), d.getSeconds()];
  const today = utc
    ? y === n.getUTCFullYear() && mo === n.getUTCMonth() && da === n.getUTCDate()
    : y === n.getFullYear() && mo === n.getMonth() && da === n.getDate();
  const time = `${pad(h)}:${pad(mi)}:${pad(s)}`;
  if (!today) return `${y === n.getFullYear() ? '' : `${y}-`}${pad(mo + 1)}-${pad(da)} ${time}`;
  return millis ? `${time}.${pad(d.getMilliseconds(), 3)}` : time;
}

/** A moment in a row. `log` marks rows that are a log (adds, timelines): they show the time of day in mixed mode. */
export function moment(at: number, now: number, mode: TimesMode, log: boolean): string {
  if (mode === 'relative' || (mode === 'mixed' && !log)) return age(now - at);
  return clock(at, now, mode === 'utc', log);
}

/** Everything about a moment, for hover: local with offset, UTC, epoch. */
export function momentTitle(at: number): string {
  return `${isoLocal(at)}\n${new Date(at).toISOString()}\n${at}ms`;
}

/** ISO 8601 with the local offset. */
export function isoLocal(at: number): string {
  const d = new Date(at);
  const offset = -d.getTimezoneOffset();
  const sign = offset < 0 ? '-' : '+';
  const abs = Math.abs(offset);
  const date = `${d.getFullYear()}-${pad(d.getMonth() + 1)}-${pad(d.getDate())}`;
  const time = `${pad(d.getHours())}:${pad(d.getMinutes())}:${pad(d.getSeconds())}.${pad(d.getMilliseconds(), 3)}`;
  return `${date}T${time}${sign}${pad(Math.floor(abs / 60))}:${pad(abs % 60)}`;
}

/** A whole number with thousands separators. */
export function count(n: number): string {
  // By hand: WebKit makes a formatter for each call of toLocaleString, which takes milliseconds.
  return String(Math.round(n)).replace(/\B(?=(\d{3})+$)/g, ',');
}

/** A count in little space: full to 9,999, then `12.4k`, `1.2M`. */
export function brief(n: number): string {
  if (n < 10_000) return count(n);
  if (n < 1_000_000) return `${trim(n / 1000)}k`;
  return `${trim(n / 1_000_000)}M`;
}

/** A rate per second: `214`, `3.4`, `0`. */
export function rate(n: number): string {
  if (n === 0) return '0';
  return n < 10 ? (Math.round(n * 10) / 10).toString() : brief(Math.round(n));
}

/** Bytes as `812 B`, `3.1 MiB`. */
export function bytes(n: number): string {
  if (n < 1024) return `${n} B`;
  if (n < 1024 * 1024) return `${(n / 1024).toFixed(1)} KiB`;
  return `${(n / 1024 / 1024).toFixed(1)} MiB`;
}

function trim(n: number): string {
  return n < 100 ? (Math.floor(n * 10) / 10).toString() : Math.floor(n).toString();
}

/** `1 key`, `2 keys`. */
export function plural(n: number, one: string, many = `${one}s`): string {
  return `${count(n)} ${n === 1 ? one : many}`;
}

const GENERATED = /^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$/i;

/** A generated id by its last six characters, a custom one in full. */
export function shortId(id: string): string {
  return GENERATED.test(id) ? `…${id.slice(-6)}` : visible(id);
}

/** Converts the first letter to uppercase. */
export const capitalized = (text: string): string => text.charAt(0).toUpperCase() + text.slice(1);

/** Cuts a long text in the middle, since ids differ at both ends. */
export function middle(text: string, max: number): string {
  const chars = Array.from(text);
  if (chars.length <= max) return text;
  const tail = Math.floor((max - 1) * 0.4);
  const head = max - 1 - tail;
  return `${chars.slice(0, head).join('')}…${chars.slice(chars.length - tail).join('')}`;
}

/** Letters of an id's end that are never cut: a long id often ends in a number behind a longer common part. */
const END = { from: 12, letters: 10, longFrom: 31, long: 13 };
/** Letters that are as wide as two: those of East Asia, and emoji. */
const WIDE = /[\u1100-\u115f\u2e80-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\u{1f000}-\u{3ffff}]/u;
/** What belongs to the letter in front of it. */
const JOINED = /[\p{M}\u200d]/u;

/** Where the end of an id begins, and how wide it is, in letters of a monospaced font. */
export function ending(text: string): { at: number; width: number } {
  const letters = Array.from(text);
  const wanted = letters.length < END.from ? letters.length : letters.length < END.longFrom ? END.letters : END.long;
  let from = letters.length - wanted;
  while (from > 0 && (JOINED.test(letters[from]!) || letters[from - 1] === '\u200d')) from -= 1;
  const end = letters.slice(from);
  const width = end.reduce((sum, letter) => sum + (WIDE.test(letter) ? 2 : 1), 0);
  return { at: text.length - end.join('').length, width };
}

/** Shows control characters as symbols, and hidden ones as a box, so that a key cannot disguise itself. */
export function visible(text: string): string {
  return text
    .replace(/[\u0000-\u001f]/g, (c) => String.fromCharCode(0x2400 + c.charCodeAt(0)))
    .replace(/\u007f/g, '\u2421')
    .replace(HIDDEN, (c, at: number) => (isJoint(text, at) ? c : '\u25a1'));
}

/** The same for a text of several lines. */
export const visibleLines = (text: string) =>
  text
    .split(/([\n\t])/)
    .map((part, i) => (i % 2 === 1 ? part : visible(part)))
    .join('');

/** The last rows of their days in a list, newest first: by number, the day that follows above them. */
export function daysOf(rows: { seq: number; at: number }[], utc: boolean): Map<number, string> {
  const days = new Map<number, string>();
  const zone = utc ? { timeZone: 'UTC' } : {};
  const dayOf = (at: number) => Math.floor((at - (utc ? 0 : new Date(at).getTimezoneOffset()) * MINUTE) / DAY);
  const name = (at: number) =>
    new Date(at).toLocaleDateString('en-US', { day: 'numeric', month: 'long', year: 'numeric', ...zone });
  rows.forEach((row, i) => {
    const older = rows[i + 1];
    if (older && dayOf(older.at) !== dayOf(row.at)) days.set(row.seq, name(row.at));
  });
  return days;
}

// Formats timestamps by calendar day, in the local time zone or in UTC.
const MONTHS = ['Jan', 'Feb', 'Mar', 'Apr', 'May', 'Jun', 'Jul', 'Aug', 'Sep', 'Oct', 'Nov', 'Dec'];
const DAY_MS = 86_400_000;

/** Returns a date whose UTC fields show the wall clock time. */
const wallClock = (at: number, utc: boolean): Date =>
  new Date(utc ? at : at - new Date(at).getTimezoneOffset() * 60_000);

const dayNumber = (at: number, utc: boolean): number => Math.floor(wallClock(at, utc).getTime() / DAY_MS);

/** Formats a time of day as `09:18`. */
export const timeOfDay = (at: number, utc: boolean): string => wallClock(at, utc).toISOString().slice(11, 16);

/** Formats a date as `Dec 22`. */
export function shortDate(at: number, utc: boolean): string {
  const date = wallClock(at, utc);
  return `${MONTHS[date.getUTCMonth()]} ${date.getUTCDate()}`;
}

/** Formats a date as `Today`, `Yesterday`, `Tomorrow` or `Dec 22`, with the year if it is not the current one. */
export function dayName(at: number, now: number, utc: boolean, inSentence = false): string {
  const nearby = ['Yesterday', 'Today', 'Tomorrow'][dayNumber(at, utc) - dayNumber(now, utc) + 1];
  if (nearby) return inSentence ? nearby.toLowerCase() : nearby;
  const year = wallClock(at, utc).getUTCFullYear();
  return year === wallClock(now, utc).getUTCFullYear() ? shortDate(at, utc) : `${shortDate(at, utc)}, ${year}`;
}

/** Formats a timestamp as `Yesterday at 22:04`. */
export const dayAndTime = (at: number, now: number, utc: boolean, inSentence = false): string =>
  `${dayName(at, now, utc, inSentence)} at ${timeOfDay(at, utc)}${utc ? ' UTC' : ''}`;

/** Formats a range as `14:02–14:20` for today, and with dates otherwise. */
export function timeRange(from: number, to: number, now: number, utc: boolean): string {
  const isOneDay = dayNumber(from, utc) === dayNumber(to - 1, utc);
  const dated = (at: number): string => `${shortDate(at, utc)}, ${timeOfDay(at, utc)}`;
  const start = isOneDay && dayNumber(from, utc) === dayNumber(now, utc) ? timeOfDay(from, utc) : dated(from);
  return `${start}${isOneDay ? `–${timeOfDay(to, utc)}` : ` – ${dated(to)}`}${utc ? ' UTC' : ''}`;
}

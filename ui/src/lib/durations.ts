// Parses durations in fields: `500`, `60 s`, `1h 30m`, `600,000`. A bare number is milliseconds. Flags and filters use the same
// grammar (crates/views/src/text/duration.rs), and both run tests/durations.json.
import { count, span } from './format';
import { ungrouped } from './numbers';

const UNITS: [RegExp, number][] = [
  [/^(ms|msecs?|milliseconds?)$/, 1],
  [/^(s|secs?|seconds?)$/, 1000],
  [/^(m|mins?|minutes?)$/, 60_000],
  [/^(h|hrs?|hours?)$/, 3_600_000],
  [/^(d|days?)$/, 86_400_000],
];

/** What a field must contain instead, for each reason that a text is rejected. */
const EXPECTED = {
  Syntax: 'a duration such as 500ms, 45s or 1h 30m',
  Ambiguous: 'a separator before three digits can mean thousands or decimals; use a form such as 1500s or 1.5s',
  Fraction: 'a whole number of milliseconds; add a unit such as s if you meant seconds',
};
type DurationError = keyof typeof EXPECTED;

/** Returns the duration in milliseconds, or the reason that the text is rejected. */
export function readDuration(text: string): number | DurationError {
  const lower = text.trim().toLowerCase();
  const parts = (/[a-z]/.test(lower) ? lower : `${lower}ms`).split(/([a-z]+)/);
  if (parts.pop() !== '') return 'Syntax';
  let total = 0;
  for (let i = 0; i < parts.length; i += 2) {
    const factor = UNITS.find(([names]) => names.test(parts[i + 1] ?? ''))?.[1];
    const ms = factor ? scaled(parts[i]?.trim() ?? '', factor) : 'Syntax';
    if (typeof ms === 'string') return ms;
    total += ms;
  }
  return Number.isSafeInteger(total) ? total : 'Syntax';
}

/** Multiplies a number, which may have thousands separators and a decimal point or comma, by `factor`. */
function scaled(number: string, factor: number): number | DurationError {
  const [, before = '', mark = '', after = ''] = /^(.*)([.,])(\d+)$/.exec(number) ?? [];
  const mayBeGroup = after.length === 3 && /^[1-9]\d{0,2}$/.test(before);
  if (mayBeGroup && (mark === '.' || factor > 1)) return 'Ambiguous';
  // A separator that appears twice cannot be a decimal point.
  const [whole, fraction] = mayBeGroup || before.includes(mark) ? [number, ''] : [before || '0', after];
  const digits = ungrouped(whole);
  if (digits === null) return 'Syntax';
  const [product, divisor] = [BigInt(digits + fraction) * BigInt(factor), 10n ** BigInt(fraction.length)];
  return product % divisor === 0n ? Number(product / divisor) : 'Fraction';
}

/** Returns the duration in milliseconds, or null if the text is rejected. */
export function parseDuration(text: string): number | null {
  const read = readDuration(text);
  return typeof read === 'number' ? read : null;
}

/** Explains what a field needs instead of a rejected text. */
export function expectedDuration(text: string): string {
  const read = readDuration(text);
  return EXPECTED[typeof read === 'number' ? 'Syntax' : read];
}

/** Shows how a text was understood: `= 10m` for `600,000`, `= 90,000ms` for `1m 30s`. Empty if it is rejected. */
export function parsedDuration(text: string): string {
  const ms = parseDuration(text);
  if (ms === null) return '';
  const isInMs = /^[^a-z]*(ms)?$/i.test(text.trim());
  return `= ${isInMs && ms % 1000 === 0 ? formatDuration(ms) : `${count(ms)}ms`}`;
}

/** Formats a duration for a field, exactly. Omits thousands separators, because the parser rejects `3,601s` as ambiguous. */
export function formatDuration(ms: number): string {
  return span(ms).replace(/,/g, '');
}

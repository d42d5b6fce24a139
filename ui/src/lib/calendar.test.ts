import { afterEach, expect, it, vi } from 'vitest';
import { dayAndTime, timeRange } from './calendar';

const at = (text: string) => Date.parse(text);
afterEach(() => vi.unstubAllEnvs());

it('names days by the calendar of the chosen time zone', () => {
  vi.stubEnv('TZ', 'Asia/Kathmandu');
  const now = at('2027-01-01T00:10:00+05:45');
  expect(dayAndTime(now - 3_600_000, now, false)).toBe('Yesterday at 23:10');
  expect(dayAndTime(now - 3_600_000, now, true)).toBe('Today at 17:25 UTC');
  expect(dayAndTime(now + 86_400_000, now, false)).toBe('Tomorrow at 00:10');
  expect(dayAndTime(at('2026-12-22T16:40:00+05:45'), now, false)).toBe('Dec 22, 2026 at 16:40');
});

it('dates a range unless it is within today', () => {
  const now = at('2026-12-26T23:59:00Z');
  const range = (from: string, to: string) => timeRange(at(`2026-12-${from}Z`), at(`2026-12-${to}Z`), now, true);
  expect(range('26T23:45', '27T00:00')).toBe('23:45–00:00 UTC');
  expect(range('25T22:00', '25T22:15')).toBe('Dec 25, 22:00–22:15 UTC');
  expect(range('25T22:00', '26T01:00')).toBe('Dec 25, 22:00 – Dec 26, 01:00 UTC');
});

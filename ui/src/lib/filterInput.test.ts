import { afterEach, expect, test, vi } from 'vitest';
import { JOBS_FIELDS } from './filter';
import { noMatchHint, withUtcOffsets } from './filterInput';

const NOW = Date.parse('2026-12-24T23:30:00Z');
afterEach(() => void vi.unstubAllEnvs());

test('times get the offset that applies on their date', () => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  const local = (filter: string) => withUtcOffsets(filter, false, NOW);
  expect(local('added:>=2026-07-01 -finished:<2026-12-24 03:00 mail')).toBe(
    'added:>=2026-07-01+02:00 -finished:<2026-12-24T03:00+01:00 mail',
  );
  expect(local('time:>0:15')).toBe('time:>2026-12-25T00:15+01:00');
  expect(withUtcOffsets('time:>9:15:30', true, NOW)).toBe('time:>2026-12-24T09:15:30+00:00');
  for (const kept of ['added:2026-12-24T03:00:00Z', '"a added:2026-12-24 b"', 'key:2026-12-24', 'added:2026-13-45'])
    expect(local(kept)).toBe(kept);
});

test('today and yesterday are the dates in the time zone that the UI shows', () => {
  vi.stubEnv('TZ', 'Europe/Berlin');
  const local = (filter: string) => withUtcOffsets(filter, false, NOW);
  expect(local('added:today mail ')).toBe('added:2026-12-25+01:00 mail ');
  expect(local('-finished:>=Yesterday 14:30')).toBe('-finished:>=2026-12-24T14:30+01:00');
  expect(local('time:yesterday,2026-07-01')).toBe('time:2026-12-24+01:00,2026-07-01+02:00');
  expect(withUtcOffsets('added:today', true, NOW)).toBe('added:2026-12-24+00:00');
  for (const kept of ['today', 'key:today', '"added:today"', 'added:todays', 'added:']) expect(local(kept)).toBe(kept);
});

test.each([
  ['queue=mails age>5m', 'queue:mails age:>5m'],
  ['age > 1m', 'age:>1m'],
  ['quue:mails -staet:failed', 'queue:mails -state:failed'],
  ['user:2 receipt:ord_8847', undefined],
  ['id:7', '"id:7"'],
  ['failed mail', 'state:failed mail'],
  ['key:order-42', 'order-42'],
  ['key:order:42', '"order:42"'],
  ['state:failed OR state:waiting', 'state:failed,waiting'],
  ['error:timeout name:"Send welcome"', 'error:*timeout* name:*"Send welcome"*'],
  ['queue:mail* key:=a "queue=a"', undefined],
])('%s is corrected to %s', (filter, expected) => {
  expect(noMatchHint(filter, JOBS_FIELDS)?.filter).toBe(expected);
});

import { expect, it } from 'vitest';
import cases from '../../../tests/durations.json';
import { formatDuration, parsedDuration, parseDuration, readDuration } from './durations';
import { parseInteger } from './numbers';

it.each(Object.entries(cases))('parses "%s" as flags and filters do', (text, expected) =>
  expect(readDuration(text)).toBe(expected),
);

it('reads a bare number as milliseconds and shows the result', () => {
  const texts = ['600,000', '1m 30s', '1,500', '1.500', '1,5'];
  expect(texts.map(parsedDuration)).toEqual(['= 10m', '= 90,000ms', '= 1,500ms', '', '']);
});

it('parses integers without guessing', () => {
  expect(['10,000', ' -5 ', '1 000'].map(parseInteger)).toEqual([10_000, -5, 1000]);
  for (const text of ['1.000', '1,5', '0x10', '', '-']) expect(parseInteger(text), text).toBeNull();
});

it.each([
  ['500', 500],
  ['0', 0],
  ['60 s', 60_000],
  ['1h', 3_600_000],
  ['1.5 h', 5_400_000],
  ['0,5s', 500],
  ['1 m 30 s', 90_000],
  ['1m30s', 90_000],
  ['2 D', 172_800_000],
  [' 250 ms ', 250],
])('reads %s', (text, ms) => expect(parseDuration(text)).toBe(ms));

it.each(['', 'soon', '-5', '5 years', '1 2', '1h 30', '99999999999 d', 's'])('refuses %s', (text) =>
  expect(parseDuration(text)).toBeNull(),
);

it.each([
  0, 1, 500, 1000, 1500, 60_000, 90_000, 120_000, 3_600_000, 7_200_000, 3_601_000, 86_400_000, 90_060_000, 172_800_000,
])('writes %s so that it reads the same', (ms) => expect(parseDuration(formatDuration(ms))).toBe(ms));

it('writes what people write', () => {
  expect([60_000, 120_000, 3_600_000, 1500].map(formatDuration)).toEqual(['1m', '2m', '1h', '1.5s']);
});

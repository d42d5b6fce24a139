import { describe, expect, it } from 'vitest';
import {
  age,
  brief,
  bytes,
  clock,
  count,
  duration,
  ending,
  middle,
  moment,
  rate,
  shortId,
  span,
  timeLeft,
  visible,
} from './format';

describe('durations', () => {
  it.each([
    [400, '400ms'],
    [2449, '2.4s'],
    [41_000, '41s'],
    [59_999, '59s'],
    [188_000, '3m 8s'],
    [7_500_000, '2h 5m'],
    [446_400_000, '5d 4h'],
    [-5, '0s'],
  ])('%i ms reads %s', (ms, text) => expect(duration(ms)).toBe(text));

  it.each([
    [1, '1s'],
    [9_999, '10s'],
    [40_001, '41s'],
    [59_001, '1m'],
    [3_580_000, '59m 40s'],
  ])('%i ms left reads %s', (ms, text) => expect(timeLeft(ms)).toBe(text));

  it.each([
    [0, 'now'],
    [999, 'now'],
    [1000, '1s'],
    [61_000, '1m'],
    [7_500_000, '2h 5m'],
  ])('%i ms ago reads %s', (ms, text) => expect(age(ms)).toBe(text));

  it.each([
    [500, '500ms'],
    [1_500, '1.5s'],
    [1_550, '1,550ms'],
    [60_000, '1m'],
    [300_000, '5m'],
    [3_600_000, '1h'],
    [90_000, '1m 30s'],
    [3_601_000, '3,601s'],
  ])('a setting of %i ms reads %s', (ms, text) => expect(span(ms)).toBe(text));
});

describe('moments', () => {
  const at = Date.UTC(2026, 10, 30, 14, 31, 29, 104);

  it('shows milliseconds in a log and the date when it is not today', () => {
    expect(clock(at, at, true, true)).toBe('14:31:29.104');
    expect(clock(at, at, true, false)).toBe('14:31:29');
    expect(clock(at, at + 86_400_000, true, true)).toBe('11-30 14:31:29');
    expect(clock(at, at + 400 * 86_400_000, true, true)).toBe('2026-11-30 14:31:29');
  });

  it('follows the mode everywhere', () => {
    expect(moment(at, at + 5000, 'relative', true)).toBe('5s');
    expect(moment(at, at + 5000, 'mixed', false)).toBe('5s');
    expect(moment(at, at + 5000, 'utc', false)).toBe('14:31:29');
    expect(moment(at, at + 5000, 'utc', true)).toBe('14:31:29.104');
  });
});

describe('numbers', () => {
  it.each([
    [9_999, '9,999'],
    [12_431, '12.4k'],
    [999_999, '999k'],
    [1_250_000, '1.2M'],
  ])('%i reads %s', (n, text) => expect(brief(n)).toBe(text));

  it('keeps small rates exact enough', () => {
    expect([0, 0.24, 3.44, 214.4].map(rate)).toEqual(['0', '0.2', '3.4', '214']);
  });

  it('says sizes in KiB and MiB', () => {
    expect([812, 2048, 3_250_585].map(bytes)).toEqual(['812 B', '2.0 KiB', '3.1 MiB']);
  });
});

describe('texts of users', () => {
  it('shortens generated ids only', () => {
    expect(shortId('0199aa00-0000-7000-8000-000000968a07')).toBe('…968a07');
    expect(shortId('order-123')).toBe('order-123');
  });

  it('cuts in the middle and keeps both ends', () => {
    expect(middle('abcdefghij', 10)).toBe('abcdefghij');
    expect(middle('abcdefghijk', 10)).toBe('abcdef…ijk');
    expect(Array.from(middle('👍'.repeat(20), 10))).toHaveLength(10);
  });

  it('keeps the end of an id, more of a long one, and no half letters', () => {
    const end = (text: string) => text.slice(ending(text).at);
    expect(end('order-10559')).toBe('order-10559');
    expect(end('welcome-mail-user-000067')).toBe('ser-000067');
    expect(end('product:7f3a1c22-90de-4f11:reindex')).toBe('-4f11:reindex');
    expect(end(`welcome-mail-${'👩\u200d💻'.repeat(4)}`).startsWith('👩')).toBe(true);
    expect(end(`Mu\u0308nchen-${'o\u0308'.repeat(8)}s`).startsWith('o')).toBe(true);
    expect(ending('注文-2026-東京都-123').width).toBe(13);
  });

  it('shows control and bidirectional characters as symbols', () => {
    expect(visible('a\nb\u0000')).toBe('a␊b␀');
    expect(visible('user\u202e42')).toBe('user□42');
    expect(visible('ad\u200dmin\u00ad\u{e0041}')).toBe('ad□min□□');
  });

  it('leaves joined letters and emoji as they are written', () => {
    for (const text of [
      'می\u200cخواهم',
      'क्\u200dष',
      '👩\u200d💻 team',
      '❤\ufe0f\u200d🔥',
      '🏴\u{e0067}\u{e0062}\u{e007f}',
    ])
      expect(visible(text)).toBe(text);
  });
});

it.each([
  [0, '0'],
  [999, '999'],
  [1000, '1,000'],
  [9999.6, '10,000'],
  [1234567, '1,234,567'],
  [-12345, '-12,345'],
])('groups the digits of %s', (n, text) => expect(count(n)).toBe(text));

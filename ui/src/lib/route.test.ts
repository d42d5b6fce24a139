import { expect, it } from 'vitest';
import { exactlyOf, formatPlace, joinKey, parsePlace, splitKey, term } from './route.svelte';

it('a place survives the address', () => {
  const place = { screen: 'keys', params: { q: 'queue:sync key:a&b', open: joinKey('a/b', 'käse?#%') } } as const;
  expect(parsePlace(formatPlace(place))).toEqual(place);
  expect(splitKey(place.params.open)).toEqual({ queue: 'a/b', key: 'käse?#%' });
});

it('a place elsewhere is part of the address', () => {
  const place = { at: 'rediss://ada@shop:6380/1', screen: 'keys', params: { chip: 'attention' } } as const;
  expect(formatPlace(place)).toBe('#/at/rediss%3A%2F%2Fada%40shop%3A6380%2F1/keys?chip=attention');
  expect(parsePlace(formatPlace(place))).toEqual(place);
  expect(parsePlace('#/at/shop/nowhere')).toBeNull();
});

it('unknown places and tokens are no places', () => {
  expect(parsePlace('#token=abc')).toBeNull();
  expect(parsePlace('#/nowhere')).toBeNull();
  expect(parsePlace('')).toBeNull();
});

it('empty parameters leave the address', () => {
  expect(formatPlace({ screen: 'adds', params: { q: '', chip: '' } })).toBe('#/adds');
});

it('a list is narrowed to exactly one key or job', () => {
  const key = joinKey('q/1', '{"user":42}');
  expect(exactlyOf({ key })).toEqual({ by: 'key', queue: 'q/1', key: '{"user":42}' });
  expect(exactlyOf({ job: 'order-1' })).toEqual({ by: 'job', id: 'order-1' });
  expect(exactlyOf({ q: 'x' })).toBeNull();
});

// `crates/views/src/query/filter_tests.rs` reads the same terms.
it.each([
  ['user-42', 'key:user-42'],
  ['{"user":42}', String.raw`key:"{\"user\":42}"`],
  ['say "hi"', String.raw`key:"say \"hi\""`],
  ['order 5" pipe', String.raw`key:"order 5\" pipe"`],
  [String.raw`C:\my files\a.txt`, String.raw`key:"C:\\my files\\a.txt"`],
  [String.raw`C:\a.txt`, String.raw`key:C:\a.txt`],
  ['user*', 'key:"user*"'],
  ['=abc', 'key:"=abc"'],
  ['a,b', 'key:"a,b"'],
])('the filter term for %s', (key, text) => expect(term('key', key)).toBe(text));

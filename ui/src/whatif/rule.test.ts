import { expect, test } from 'vitest';
import type { RuleOptions } from '../bindings/RuleOptions';
import { chosenParts, readRule, withPart, withTtl } from './rule';

const part = (name: string, tellsTime = false) => ({
  name,
  values: 2,
  proposed: !tellsTime,
  alwaysAnother: tellsTime,
  tellsTime,
});
const PARTS = [part('invoice'), part('customer.id'), part('sentAt', true)];
const ALL: RuleOptions = { same: null, ttlMs: 600_000, extend: true, replace: false };

test('while all data counts, a press on a part begins with all but the time of the add', () => {
  expect(chosenParts(ALL, PARTS)).toEqual(['invoice', 'customer.id']);
  expect(withPart(ALL, PARTS, 'invoice', false).same).toEqual(['customer.id']);
  expect(withPart(ALL, PARTS, 'sentAt', true).same).toEqual(['invoice', 'customer.id', 'sentAt']);
});

test('a rule keeps its last part, and without a time nothing starts anew', () => {
  const one = { ...ALL, same: ['invoice'] };
  expect(withPart(one, PARTS, 'invoice', false)).toBe(one);
  expect(withTtl(ALL, null)).toEqual({ ...ALL, ttlMs: null, extend: false });
});

test('an address holds a whole rule; one that is cut holds none', () => {
  expect(readRule(JSON.stringify(ALL))).toEqual(ALL);
  expect(readRule('{"same": ["a"]}')).toEqual({ same: ['a'], ttlMs: null, extend: false, replace: false });
  expect([readRule(undefined), readRule('{"same'), readRule('null')]).toEqual([null, null, null]);
});

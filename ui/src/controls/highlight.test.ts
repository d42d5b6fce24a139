import { expect, test } from 'vitest';
import { highlight, TOKENS_MAX, type Language } from './highlight';

const colored = (source: string, language: Language) =>
  highlight(source, language)
    .filter((token) => token.kind !== 'plain')
    .map((token) => `${token.kind} ${token.text}`);

test('JSON distinguishes names from values', () => {
  expect(colored('{"a\\":": "true 1", "b": [-1.5e+3, null]}', 'json')).toEqual([
    'property "a\\":"',
    'string "true 1"',
    'property "b"',
    'number -1.5e+3',
    'keyword null',
  ]);
});

test('a comment marker inside a string starts no comment', () => {
  expect(colored("await get('http://a'); // done", 'typescript')).toEqual([
    'keyword await',
    'call get',
    "string 'http://a'",
    'comment // done',
  ]);
  expect(colored('# Run this.\ncurl http://a/#b', 'shell')).toEqual(['comment # Run this.']);
});

test('tokens reproduce truncated and very long text', () => {
  for (const source of ['{"a": "cut of', '"\\', `[${'1, '.repeat(50_000)}]`, '']) {
    const tokens = highlight(source, 'json');
    expect(tokens.map((token) => token.text).join('')).toBe(source);
    expect(tokens.length).toBeLessThanOrEqual(TOKENS_MAX + 2);
  }
});

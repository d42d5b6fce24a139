import { readFileSync } from 'node:fs';
import { expect, it } from 'vitest';
import { CHIPS } from '../lib/words';
import { playLane, playRun } from '../test/playground';
import { COLORS, slideOf } from './slide';
import { wrapped } from './svg';

it('writes user text as text, without characters that XML forbids', () => {
  const text = '"/><script>&\u0001\ud800\uffff';
  const lane = playLane();
  const lanes = [{ ...lane, figures: { ...lane.figures, ran: text } }];
  const svg = slideOf(playRun({ lanes, explanation: [text] }, { title: text, text: [text], payloads: [text] }), 0);
  expect(svg).not.toContain('<script');
  expect(svg).toContain('&#34;/&#62;&#60;script&#62;&#38;\u2401\ufffd\ufffd');
});

it('uses the colors of the light theme, and has one for every decision', () => {
  const [, light = ''] = readFileSync('src/styles/tokens.css', 'utf8').split("[data-theme='light']");
  for (const [name, color] of Object.entries(COLORS)) expect(light).toContain(`--${name}: ${color};`);
  for (const { color } of Object.values(CHIPS)) expect(COLORS).toHaveProperty(color);
});

it('grows beyond 16:9 instead of cutting long text', () => {
  const height = (explanation: string[]) => Number(/height="(\d+)"/.exec(slideOf(playRun({ explanation }), 0))?.[1]);
  expect(height(['Short.'])).toBe(720);
  expect(height(Array.from({ length: 5 }, () => '語'.repeat(400)))).toBeGreaterThan(720);
});

it('wraps at spaces, and inside words that are longer than a line', () => {
  expect(wrapped('one two three', 7)).toEqual(['one two', 'three']);
  expect(wrapped('a 日本語日本語', 8)).toEqual(['a', '日本語日', '本語']);
});

import { expect, it } from 'vitest';
import { collapse, DIFF_LINES_MAX, diffLines } from './diff';

const show = (left: string, right: string) =>
  diffLines(left, right)?.map((line) => `${{ same: ' ', left: '-', right: '+' }[line.kind]}${line.text}`);

it('shows what only one side has', () => {
  expect(show('{\n"plan": "free"\n}', '{\n"plan": "pro"\n}')).toEqual([
    ' {',
    '-"plan": "free"',
    '+"plan": "pro"',
    ' }',
  ]);
  expect(show('a\nb\nc', 'a\nc\nd')).toEqual([' a', '-b', ' c', '+d']);
  expect(show('"i": 1,\n"x": 2', '"i": 1')).toEqual([' "i": 1,', '-"x": 2']);
  expect(show('same', 'same')).toEqual([' same']);
});

it('refuses texts past its bound', () => {
  expect(diffLines('x\n'.repeat(DIFF_LINES_MAX - 1), 'x')).not.toBeNull();
  expect(diffLines('x\n'.repeat(DIFF_LINES_MAX), 'x')).toBeNull();
});

it('collapses equal lines that are far from a difference', () => {
  const text = (middle: string) => [...'abcdefgh', middle, ...'ijklm'].join('\n');
  const shown = collapse(diffLines(text('1'), text('2')) ?? []);
  expect(shown.map((line) => (typeof line === 'number' ? `(${line})` : line.text)).join('')).toBe('(5)fgh12ijklm');
});

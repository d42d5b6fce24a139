import { expect, test } from 'vitest';
import { leavesOf, shorten, type Row } from './events';
import { sentencesOf } from './sentences';

test('a period in the text of a user ends no sentence', () => {
  expect(sentencesOf('Job `a. b` held `k`. `replace` needs BullMQ 5.59. Done.')).toEqual([
    'Job `a. b` held `k`.',
    '`replace` needs BullMQ 5.59.',
    'Done.',
  ]);
  expect(sentencesOf('')).toEqual([]);
});

test('a long history keeps its first, selected and newest events and its newest failures, and loses none', () => {
  const rows: Row[] = Array.from({ length: 40 }, (_, seq) => ({
    at: seq,
    seq,
    kind: [3, 21, 22, 23].includes(seq) ? 'failed' : 'duplicate',
    text: `${seq}`,
  }));
  const shown = shorten(rows, 20);
  expect(shown.map(({ text }) => text)).toEqual([
    '0',
    '19 more events',
    '20',
    '21',
    '22',
    '23',
    '12 more events',
    '36',
    '37',
    '38',
    '39',
  ]);
  expect(shown[1]).toMatchObject({ kind: 'failed', detail: '18 duplicates, 1 failure' });
  expect(leavesOf(shown)).toEqual(rows);
});

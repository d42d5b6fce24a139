import { describe, expect, it } from 'vitest';
import { groupRows } from './sections';
import { layoutColumns, measureContent, moveTo, rowOffsets, visibleSlice, type Column } from './table';
import { cutToWidth, lineCount, monoWidth } from './textWidth';

describe('rows', () => {
  const even = (rows: number) => rowOffsets(rows, () => 32);

  it('draws what is visible and four more on each side', () => {
    expect(visibleSlice(3200, 640, even(1000))).toEqual({ start: 96, end: 124, first: 100, last: 119 });
    expect(visibleSlice(0, 640, even(5))).toEqual({ start: 0, end: 5, first: 0, last: 4 });
    expect(visibleSlice(0, 640, even(0))).toMatchObject({ start: 0, end: 0 });
  });

  it('can have different heights', () => {
    const offsets = rowOffsets(100, (index) => (index % 2 === 0 ? 30 : 70));
    expect(visibleSlice(130, 100, offsets)).toMatchObject({ first: 3, last: 4 });
  });

  it('never draws a whole long list, however tall the viewport seems', () => {
    const { start, end } = visibleSlice(0, 3_200_000, even(100_000));
    expect(end - start).toBeLessThan(150);
  });

  it('stays in the list when it got shorter than the scroll position', () => {
    expect(visibleSlice(32_000, 640, even(10))).toMatchObject({ first: 9, last: 9, end: 10 });
  });

  it('have headings whose counts are shown only when they are known', () => {
    const [stuck, held] = [
      { rank: 0, title: 'Stuck', hint: '' },
      { rank: 1, title: 'Held', hint: '', isRest: true },
    ];
    const other = { rank: 0.5, title: 'Other', hint: '' };
    const sectionOf = (row: string) => (row === 's' ? stuck : row === 'o' ? other : held);
    const counts = (rows: string, total: number) =>
      [...groupRows([...rows], sectionOf, total).headings].map(([at, { title, count }]) => `${at} ${title} ${count}`);
    expect(counts('sosh', 50)).toEqual(['0 Stuck 2', '2 Other 1', '3 Held 47']);
    expect(counts('sos', 50)).toEqual(['0 Stuck ', '2 Other ']);
    expect(counts('hh', 2)).toEqual([]);
    const withoutOther = groupRows([...'sosh'], sectionOf, 49, (row) => row === 'o').headings;
    expect([...withoutOther].map(([at, { count }]) => `${at} ${count}`)).toEqual(['0 2', '2 0', '3 47']);
  });
});

describe('columns', () => {
  const columns: Column<number>[] = [
    { id: 'key', label: 'Key', width: 100, grow: 1, fit: (width) => width, max: 250 },
    { id: 'queue', label: 'Queue', width: 100, drop: 2 },
    { id: 'last', label: 'Last', width: 100, drop: 1 },
    { id: 'error', label: 'Error', width: 100, fit: () => 0, sparse: true },
  ];
  const layout = (width: number, rows: number[] = [], of = columns) =>
    layoutColumns(of, measureContent(of, rows, {}), width)
      .map(({ id, size }) => `${id} ${size}`)
      .join(', ');

  it('leave in their order of importance, and empty ones take no space', () => {
    expect(layout(320)).toBe('key 120, queue 100, last 100');
    expect(layout(299)).toBe('key 199, last 100');
    expect(layout(10)).toBe('key 100');
    expect(layout(0)).toBe('key 100, queue 100, last 100');
  });

  it('are dropped before content is cut, but not for content that is very long', () => {
    expect(layout(320, [50, 188])).toBe('key 220, last 100');
    expect(layout(460, [5000])).toBe('key 260, queue 100, last 100');
    expect(layout(180, [5000])).toBe('key 180');
  });

  it('can stay at the expense of long content', () => {
    const firm = columns.map((column) => (column.id === 'last' ? { ...column, cutsOthersTo: 150 } : column));
    expect(layout(300, [5000], firm)).toBe('key 200, last 100');
    expect(layout(249, [5000], firm)).toBe('key 249');
  });

  it('set by hand have that width and do not push others out', () => {
    const wide = columns.map((column) => (column.id === 'key' ? { ...column, by: 400 } : column));
    expect(layout(300, [], wide)).toBe('key 400, queue 100, last 100');
  });
});

describe('text', () => {
  it('is cut in the middle and keeps its end', () => {
    const cut = cutToWidth('welcome-mail-user-000067', 14, 120);
    expect(cut).toBe('welco…ser-000067');
    expect(monoWidth(cut)).toBeLessThanOrEqual(120);
  });

  it('wraps between words', () => {
    const sentence = 'Job `order-1` holds this key for another 10m.';
    expect([400, 200, 110].map((width) => lineCount(sentence, width))).toEqual([1, 2, 3]);
  });
});

it.each([
  ['ArrowDown', 3, 4],
  ['ArrowUp', 0, 0],
  ['j', 8, 9],
  ['j', 9, 9],
  ['K', 5, 4],
  ['PageDown', 3, 8],
  ['Home', 7, 0],
  ['End', 0, 9],
  ['x', 3, null],
])('%s from row %i goes to %s', (key, from, to) => {
  expect(moveTo(key, from, 10, 5, true)).toBe(to);
});

it('letters can be switched off', () => {
  expect(moveTo('j', 3, 10, 5, false)).toBeNull();
});

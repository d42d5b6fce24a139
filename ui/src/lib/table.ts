// The arithmetic of a virtual table: which rows are drawn, and which columns fit. Pure, so that tests need no layout.

export interface Column<Row = unknown> {
  id: string;
  /** Heading; empty for a column of icons, which then needs `title`. */
  label: string;
  title?: string;
  /** Least width, in px. */
  width: number;
  /** Returns the width of a row's content in px, or 0 if the cell is empty. The column widens to fit its rows. */
  fit?: (row: Row) => number;
  /** The largest width that other columns are dropped for, in px. Longer content only gets space that is left over. */
  max?: number;
  /** Whether the cells wrap. Such a column gives up its space before others are cut. */
  wraps?: boolean;
  /** Hides the column while `fit` finds no content. */
  sparse?: boolean;
  /** Share of the space that is left; 0 or absent for a fixed width. */
  grow?: number;
  /** Columns with the highest number go first when space is short; absent for a column that always stays. */
  drop?: number;
  /** Before this column is dropped, other columns that do not wrap are cut to this width, in px. */
  cutsOthersTo?: number;
  align?: 'right';
  /** Name of the order this heading switches to. */
  sort?: string;
  /** Not shown until it is switched on. */
  off?: boolean;
  /** Cannot be hidden or resized: marks and check boxes. */
  fixed?: boolean;
  /** Width set by hand, in px. */
  by?: number;
}

/** A column with its final width, in px. */
export type SizedColumn = Column<never> & { size: number };

/** The title of a group of rows. */
export interface Heading {
  title: string;
  /** Empty if the number of rows is not known yet. */
  count: string;
  hint: string;
}

/** The name of a class that sets the color of an icon, a badge or a note. */
export type Tone = 'gray' | 'accent' | 'ok' | 'warn' | 'danger' | 'dedup';

/** A quick filter of a list. */
export interface QuickFilter {
  /** Value in the address; empty for the one that is on by itself. */
  id: string;
  label: string;
  n?: number | undefined;
  /** The count without the filter text, shown as "200 of 212". */
  of?: number | undefined;
  /** Whether `n` is only a lower bound. */
  isMinimum?: boolean;
  warn?: boolean;
}

/** How much somebody is busy with a table: the pointer is among its rows, moves there or rests on a button, or rows are
 * selected or a menu is open. */
export type Hold = 'no' | 'inside' | 'pointing' | 'choosing';

/** Bounds of a width set by hand, in px. */
export const WIDTH_MIN = 44;
export const WIDTH_MAX = 800;

/** The `max` of a key beside other columns, so that a long key is shortened instead of displacing them. */
export const KEY_WIDTH_MAX = 170;

/** Rows drawn above and below the visible ones. */
const MARGIN_ROWS = 4;

/** Sizes in px: a cell's and a row's horizontal padding, and the height of a heading. */
export const [CELL_PADDING, ROW_PADDING, HEADING_HEIGHT] = [12, 20, 30];

/** A viewport is never taken for taller than this, in px. Before its style sheet applies it can be as tall as its content,
 * and every row of a long list would be drawn. */
const VIEWPORT_MAX = 4000;

export interface Slice {
  /** First row drawn, and one past the last. */
  start: number;
  end: number;
  /** First and last row the reader sees. */
  first: number;
  last: number;
}

/** Returns the top of each row in px, followed by the bottom of the last one. */
export function rowOffsets(rows: number, heightOf: (index: number) => number): number[] {
  const offsets = [0];
  for (let index = 0; index < rows; index += 1) offsets.push(offsets[index]! + heightOf(index));
  return offsets;
}

/** Returns the index of the row at `y` px, or of the nearest row. */
function rowAt(offsets: number[], y: number): number {
  let [low, high] = [0, offsets.length - 2];
  while (low < high) {
    const middle = Math.ceil((low + high) / 2);
    if (offsets[middle]! <= y) low = middle;
    else high = middle - 1;
  }
  return low;
}

export function visibleSlice(scrollTop: number, height: number, offsets: number[]): Slice {
  const first = rowAt(offsets, scrollTop);
  const last = rowAt(offsets, scrollTop + Math.min(Math.max(height, 1), VIEWPORT_MAX) - 1);
  const end = Math.min(offsets.length - 1, last + 1 + MARGIN_ROWS);
  return { start: Math.max(0, first - MARGIN_ROWS), end, first, last };
}

/** The widest content of each column that has `fit`, in px, by column ID. */
export type ContentWidths = Readonly<Record<string, number>>;

/** Adds the content of `rows` to `known`. Widths only grow, so columns stay put while rows change. Returns `known` if none grew. */
export function measureContent<Row>(columns: Column<Row>[], rows: Row[], known: ContentWidths): ContentWidths {
  let widths = known;
  for (const { id, fit } of columns) {
    const widest = fit ? rows.reduce((most, row) => Math.max(most, fit(row)), 0) : 0;
    if (widest > (widths[id] ?? 0)) widths = { ...widths, [id]: widest };
  }
  return widths;
}

/**
 * Chooses the columns for `width` px and sizes them. Columns are dropped before content is cut. A width of 0 means that the table
 * has not been measured, and keeps all columns.
 */
export function layoutColumns(columns: Column<never>[], content: ContentWidths, width: number): SizedColumn[] {
  const whole = (c: Column<never>) => Math.max(c.width, (content[c.id] ?? 0) + CELL_PADDING);
  const wanted = (c: Column<never>) => Math.min(whole(c), c.max ?? Infinity);
  const total = (of: Column<never>[], cutTo = Infinity) =>
    of.reduce((sum, c) => sum + Math.min(wanted(c), c.by ?? (c.wraps ? Infinity : cutTo)), 0);
  const all = columns.filter((c) => !c.sparse || content[c.id]);
  let kept = all;
  const optional = all.filter((c) => c.drop !== undefined).sort((a, b) => b.drop! - a.drop!);
  for (const column of optional) {
    if (width === 0 || total(kept, column.cutsOthersTo) <= width) break;
    kept = kept.filter((c) => c !== column);
  }

  const sized = kept.map((c) => ({ ...c, size: c.by ?? wanted(c) }));
  if (width === 0) return sized;
  const flexible = sized.filter((c) => c.by === undefined);
  const spare = () => width - sized.reduce((sum, c) => sum + c.size, 0);
  /** Divides up to `px` in proportion to `weightOf`. With `bounded`, a weight is also the most that a column changes by. */
  const share = (px: number, weightOf: (c: SizedColumn) => number, bounded: boolean) => {
    const weights = flexible.reduce((sum, c) => sum + weightOf(c), 0);
    const factor = bounded ? Math.sign(px) * Math.min(1, Math.abs(px) / weights) : px / weights;
    if (weights > 0) for (const c of flexible) c.size = Math.floor(c.size + weightOf(c) * factor);
  };
  if (spare() < 0) {
    share(spare(), (c) => (c.wraps ? c.size - c.width : 0), true);
    share(Math.min(0, spare()), (c) => c.size - c.width, true);
  } else {
    share(spare(), (c) => Math.min(whole(c), WIDTH_MAX) - c.size, true);
    share(spare(), (c) => c.grow ?? 0, false);
  }
  return sized;
}

/** Where a key press moves the focus in a table, or null when the key is not one of movement. */
export function moveTo(key: string, from: number, rows: number, page: number, letters: boolean): number | null {
  const last = rows - 1;
  const clamp = (n: number) => Math.max(0, Math.min(n, last));
  switch (key) {
    case 'ArrowDown':
      return clamp(from + 1);
    case 'ArrowUp':
      return clamp(from - 1);
    case 'PageDown':
      return clamp(from + page);
    case 'PageUp':
      return clamp(from - page);
    case 'Home':
      return 0;
    case 'End':
      return clamp(last);
    case 'j':
    case 'J':
      return letters ? clamp(from + 1) : null;
    case 'k':
    case 'K':
      return letters ? clamp(from - 1) : null;
    default:
      return null;
  }
}

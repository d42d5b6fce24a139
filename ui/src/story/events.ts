// Shortens a long history to the rows that fit in a drawer.
import type { StoryEvent } from '../bindings/StoryEvent';
import type { StoryEventKind } from '../bindings/StoryEventKind';
import { count, plural } from '../lib/format';

export interface Row extends StoryEvent {
  stack?: string | null;
  /** The JSON that a run of an edited job received. */
  payload?: string | undefined;
  /** Whether `at` only orders the row, because its time is unknown. */
  isUntimed?: boolean;
}

const ROWS_MAX = 7;
/** The newest rows, which are never folded. */
const LATEST_ROWS = 4;
/** The newest failures, which are never folded either. */
const LATEST_FAILURES = 3;
const COUNTED: [StoryEventKind, string][] = [
  ['created', 'new job'],
  ['replaced', 'replacement'],
  ['started', 'run'],
  ['duplicate', 'duplicate'],
  ['deferred', 'deferred add'],
  ['rejected', 'rejected add'],
  ['failed', 'failure'],
  ['interrupted', 'interrupted run'],
  ['unknown', 'unknown period'],
];

export const leavesOf = (rows: Row[]): Row[] => rows.flatMap((row) => (row.events ? leavesOf(row.events) : [row]));

function folded(rows: Row[]): Row[] {
  if (rows.length < 3) return rows;
  const leaves = leavesOf(rows);
  const total = (kind: StoryEventKind) => leaves.filter((leaf) => leaf.kind === kind).length;
  const detail = COUNTED.filter(([kind]) => total(kind) > 0).map(([kind, noun]) => plural(total(kind), noun));
  const kind = total('failed') > 0 ? 'failed' : 'other';
  return [
    {
      ...rows[0],
      seq: undefined,
      stack: null,
      payload: undefined,
      kind,
      text: `${count(leaves.length)} more events`,
      detail: detail.join(', '),
      events: rows,
    },
  ];
}

/** Folds the rows that are neither the first, nor the `selected` add, nor among the newest rows or failures. */
export function shorten(rows: Row[], selected: number | null): Row[] {
  if (rows.length <= ROWS_MAX) return rows;
  const failures = rows.filter((row) => row.kind === 'failed').slice(-LATEST_FAILURES);
  const shown: Row[] = [];
  let stretch: Row[] = [];
  for (const [index, row] of rows.entries()) {
    if (index === 0 || index >= rows.length - LATEST_ROWS || row.seq === selected || failures.includes(row)) {
      shown.push(...folded(stretch), row);
      stretch = [];
    } else stretch.push(row);
  }
  return shown;
}

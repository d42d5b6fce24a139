// The row that shortcuts and the palette act on. While a drawer is open, the table's cursor is on the drawer's item, so the two
// never differ. The drawer supplies the row only if the list does not have it, for example because a filter hides it.
import {
  available,
  bulkLabel,
  canRunBulk,
  exists,
  forMany,
  pressOn,
  unavailable,
  type RowAction,
} from './rowActions.svelte';
import type { Selection } from './selection.svelte';
import { singleKey } from './shortcuts';

export interface RowSubject<Row> {
  /** The row's name in the palette, such as `key user:42`. */
  name: string;
  row: Row;
  actions: RowAction<Row>[];
}

export interface RowCommand {
  id: string;
  label: string;
  key: string;
  run: () => void;
  /** Why the action is unavailable, if it is. */
  reason?: string;
}

interface CurrentRow {
  name: string;
  commands: () => RowCommand[];
  press: (event: KeyboardEvent) => boolean;
}

const rows = $state<Record<'table' | 'drawer', CurrentRow | null>>({ table: null, drawer: null });

export const currentRow = (): CurrentRow | null => rows.table ?? rows.drawer;

/** Supplies the current row for as long as the calling component is mounted. */
export function provideCurrentRow<Row>(source: keyof typeof rows, subject: () => RowSubject<Row> | null): void {
  $effect(() => {
    const provided = subject();
    if (!provided) return;
    const { name, row, actions } = provided;
    rows[source] = { name, commands: () => commandsOf(provided), press: (event) => pressOn(actions, event, row) };
    return () => (rows[source] = null);
  });
}

export interface SelectionSubject<Row> {
  selection: Selection<Row>;
  actions: RowAction<Row>[];
  /** The number of rows in the list. */
  total: number;
}

interface SelectedRows {
  commands: () => RowCommand[];
  /** The shortcuts that apply to the selected rows instead of the current row. */
  keys: (string | undefined)[];
}

let selected = $state.raw<SelectedRows | null>(null);

export const selectedRows = (): SelectedRows | null => selected;

/** Supplies the selected rows for as long as the calling component is mounted. */
export function provideSelectedRows<Row>(subject: () => SelectionSubject<Row> | null): void {
  $effect(() => {
    const provided = subject();
    if (!provided) return;
    const keys = provided.actions.filter((action) => action.bulk).map((action) => action.key);
    selected = { commands: () => bulkCommandsOf(provided), keys };
    return () => (selected = null);
  });
}

function bulkCommandsOf<Row>({ selection, actions, total }: SelectionSubject<Row>): RowCommand[] {
  return forMany(actions, selection, total)
    .filter(canRunBulk)
    .map((action) => ({
      id: action.id,
      label: bulkLabel(action, selection, total) ?? action.label,
      key: action.key ?? '',
      run: () => action.bulk?.run(selection),
    }));
}

export const isRowShortcut = (event: KeyboardEvent): boolean => singleKey(event) || event.key === 'Delete';

/** Runs the current row's action for a key press. Returns whether the key is one of the row's shortcuts. */
export function pressOnCurrentRow(event: KeyboardEvent): boolean {
  return isRowShortcut(event) && (currentRow()?.press(event) ?? false);
}

function commandsOf<Row>({ row, actions }: RowSubject<Row>): RowCommand[] {
  const command = ({ id, label, key = '', run }: RowAction<Row>) => ({ id, label, key, run: () => run?.(row) });
  return [
    ...available(actions, row).map(command),
    ...unavailable(actions, row)
      .filter(({ action }) => !exists(action))
      .map(({ action, reason }) => ({ ...command(action), reason })),
  ];
}

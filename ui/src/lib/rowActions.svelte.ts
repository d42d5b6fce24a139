// What can be done with a row. One list per screen feeds its keys, its context menu, the buttons of its drawer, the bar
// over a selection and the palette, so that no action is called differently in two places.
import type { Action } from '../bindings/Action';
import type { ActionStatus } from '../bindings/ActionStatus';
import { supports, type Capability } from './capabilities';
import type { IconName } from './icons';
import { count } from './format';
import { live } from './live.svelte';
import { route } from './route.svelte';
import type { Selection } from './selection.svelte';

export interface RowAction<Row> {
  /** End of its test ids: `keys.menu.release`. */
  id: string;
  label: string;
  icon?: IconName;
  /** The key that runs it: `R`, `Shift R`, `Delete`. */
  key?: string;
  danger?: boolean;
  /** Whether it changes something: absent in a window that may only look, off without a broker. */
  changes?: boolean;
  /** Its name in what the broker says is possible. */
  can?: Action;
  /** Whether the action is offered only if the broker lists `can` for the row. */
  onlyIfListed?: boolean;
  /** Asks the broker what is possible for a row, and optionally for its current form. A menu waits for the first action that has this. */
  statuses?: (row: Row) => Promise<{ can: ActionStatus[]; current?: Row }>;
  /** The capability that the connection and the row's queue must have. */
  needs?: Capability;
  /** Menus draw a separator between actions of different groups. */
  group?: number;
  /** Whether it makes no sense for this row. */
  hidden?: (row: Row) => boolean;
  /** Why it is not possible for this row now, as far as the row shows; null when it is. */
  blocked?: (row: Row) => string | null;
  run?: (row: Row) => void;
  /** For many rows; absent when it is for one only. */
  bulk?: { label: (count: string) => string; run: (selection: Selection<Row>) => void };
}

/** Why an action is off for a row: null when it is not. */
export function offBecause<Row>(action: RowAction<Row>, row: Row, can?: ActionStatus[]): string | null {
  if (action.changes && !live.canAct) return 'Not connected to the broker.';
  const said = (can ?? live.overview?.place?.can)?.find((one) => one.action === action.can);
  if (said && !said.allowed) return said.reason ?? 'This action is not available right now.';
  return action.blocked?.(row) ?? null;
}

/** Returns whether the user's access, the connection and the row's queue have an action at all. */
export function exists<Row>(action: RowAction<Row>, row?: Row): boolean {
  // A queue's own row has its ID in `name`.
  const { name, queue = name } = (row ?? {}) as { name?: string; queue?: string };
  if (action.changes && live.readOnly) return false;
  if (action.needs) return supports(action.needs, queue);
  return !(action.changes || action.can) || live.offers(action.can);
}

/** The actions that exist for a row in this window. */
export function forRow<Row>(actions: RowAction<Row>[], row: Row, can?: ActionStatus[]): RowAction<Row>[] {
  const isListed = (action: RowAction<Row>) => !action.onlyIfListed || can?.some((one) => one.action === action.can);
  return actions.filter((action) => action.run && isListed(action) && exists(action, row) && !action.hidden?.(row));
}

/** Returns the actions that can run on a row now. */
export function available<Row>(actions: RowAction<Row>[], row: Row, can?: ActionStatus[]): RowAction<Row>[] {
  return forRow(actions, row, can).filter((action) => offBecause(action, row, can) === null);
}

/** Returns the actions that exist for a row but cannot run now, each with the reason. */
export function unavailable<Row>(
  actions: RowAction<Row>[],
  row: Row,
  can?: ActionStatus[],
): { action: RowAction<Row>; reason: string }[] {
  return forRow(actions, row, can).flatMap((action) => {
    const reason = offBecause(action, row, can);
    return reason ? [{ action, reason }] : [];
  });
}

/** Returns the bulk actions that may apply to at least one selected row. `total` is the number of rows in the list. */
export function forMany<Row>(actions: RowAction<Row>[], selection: Selection<Row>, total: number): RowAction<Row>[] {
  const { all, counted, rows } = selection;
  // In the tab of one state, the loaded rows stand for the others.
  const hasUnseen = all && (!counted || total > rows.length) && !route.place.params.state;
  return actions.filter(
    (action) => action.bulk && exists(action) && (hasUnseen || rows.some((row) => allows(action, row))),
  );
}

export function canRunBulk<Row>(action: RowAction<Row>): boolean {
  return live.canAct || !action.changes;
}

/** Returns a bulk action's label, which counts only the selected rows that allow the action. */
export function bulkLabel<Row>(action: RowAction<Row>, selection: Selection<Row>, total: number): string | undefined {
  const allowed = selection.rows.filter((row) => allows(action, row));
  return action.bulk?.label(selection.all ? selection.count(total) : count(allowed.length));
}

function allows<Row>(action: RowAction<Row>, row: Row): boolean {
  return !action.hidden?.(row) && !action.blocked?.(row);
}

/** Whether a key press, already known to be a single key, is the action's. */
export function isKeyOf(key: string | undefined, event: KeyboardEvent): boolean {
  if (key === undefined || event.ctrlKey || event.metaKey || event.altKey) return false;
  const shifted = key.startsWith('Shift ');
  const letter = shifted ? key.slice(6) : key;
  return event.shiftKey === shifted && event.key.toLowerCase() === letter.toLowerCase();
}

/** Runs the action of a key press on a row. Answers whether the key means something here. */
export function pressOn<Row>(actions: RowAction<Row>[], event: KeyboardEvent, row: Row): boolean {
  const action = forRow(actions, row).find((one) => isKeyOf(one.key, event));
  if (!action) return false;
  if (offBecause(action, row) === null) action.run?.(row);
  return true;
}

/** Runs the bulk action of a key press. Returns whether the key has one, even if it does not apply to the selected rows. */
export function pressOnSelection<Row>(
  actions: RowAction<Row>[],
  event: KeyboardEvent,
  selection: Selection<Row>,
  total: number,
): boolean {
  const matching = actions.filter((action) => action.bulk && isKeyOf(action.key, event));
  const [action] = forMany(matching, selection, total);
  if (action && canRunBulk(action)) action.bulk?.run(selection);
  return matching.length > 0;
}

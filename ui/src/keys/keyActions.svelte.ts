// What can be done with keys: one list for the keys of the keyboard, the menu, the drawer, the bar over a selection and the
// palette. Custom job ids are listed like keys; what is done with them is done with their jobs.
import type { KeyDetail } from '../bindings/KeyDetail';
import type { KeyRef } from '../bindings/KeyRef';
import type { KeyRow } from '../bindings/KeyRow';
import type { KeysChip } from '../bindings/KeysChip';
import type { KeysPage } from '../bindings/KeysPage';
import type { KeySelection } from '../bindings/KeySelection';
import { replayAdd } from '../composer/replay';
import { askForMany, byIds } from '../jobs/jobActions.svelte';
import { jobChangeAction, previewJobChange, type JobChangeId } from '../jobs/jobChanges';
import { copyText } from '../lib/actions';
import { supports } from '../lib/capabilities';
import { count } from '../lib/format';
import { listFilter } from '../lib/listFilter';
import { ask } from '../lib/live.svelte';
import { connectionState, go, route } from '../lib/route.svelte';
import type { RowAction } from '../lib/rowActions.svelte';
import type { Selection } from '../lib/selection.svelte';
import { connectedSystem } from '../lib/system';
import { toasts } from '../lib/toasts.svelte';
import { STATES } from '../lib/words';
import { rowId } from './why';

/** What the drawer of a key has open besides itself, and for which key. */
export type Asking = 'release' | 'window' | null;
export const asking = connectionState<{ what: Asking; id: string }>({ what: null, id: '' });

/** A key's details, with the `open` parameter that they were loaded for. */
export type LoadedKey = KeyDetail & { id: string };

/** Opens a dialog for the key whose drawer is open. */
export function askAboutOpenKey(what: Asking): void {
  Object.assign(asking, { what, id: route.place.params.open ?? '' });
}

/** The question before many keys are released. */
export const bulk = connectionState<{ keys: KeySelection | null }>({ keys: null });

const isJobId = (row: KeyRow) => row.kind === 'jobId';

export const idOf = (row: KeyRow) => rowId(row.queue, row.key, isJobId(row));

export const keyName = (row: KeyRow): string => `key ${row.key}`;

export function refOf(row: KeyRow): KeyRef {
  return { queue: row.queue, key: row.key, ownerId: row.ownerId, generation: row.generation };
}

const has = (row: KeyRow, code: string) => row.attention.some((item) => item.code === code);

/** Opens the drawer of a key with a question in it. */
export function openWith(row: KeyRow, what: Asking): void {
  go('keys', { ...(route.place.screen === 'keys' ? route.place.params : {}), open: idOf(row) });
  askAboutOpenKey(what);
}

/** Returns the action that changes a key's owner. */
export function ownerAction(change: JobChangeId): RowAction<KeyRow> {
  return jobChangeAction(change, (row) => {
    openWith(row, null);
    previewJobChange(change, row.ownerId, row);
  });
}

async function replayLast(row: KeyRow) {
  const key = await ask({ type: 'key', queue: row.queue, key: row.key, jobId: isJobId(row) }).catch(() => null);
  const last = key?.lastAdds[0];
  if (last) replayAdd(last);
  else toasts.error('Cannot replay: the add log no longer has any adds with this key.');
}

function chosen(selection: Selection<KeyRow>): KeySelection {
  if (!selection.all) return { by: 'refs', keys: selection.rows.filter((row) => !isJobId(row)).map(refOf) };
  return { by: 'matching', filter: listFilter(), chip: (route.place.params.chip || 'all') as KeysChip };
}

/** Most jobs that one action on many takes. */
const JOBS_MAX = 10_000;
const PAGE_ROWS = 200;

/** Jobs are not found by whether their id is a custom one, so all that match are read first. */
async function jobIdRows(selection: Selection<KeyRow>): Promise<{ rows: KeyRow[]; more: boolean }> {
  if (!selection.all) return { rows: selection.rows, more: false };
  const filter = listFilter();
  const rows: KeyRow[] = [];
  let after: string | null = null;
  do {
    const query = { filter, chip: 'jobIds', sort: 'attention', reverse: false, after, limit: PAGE_ROWS } as const;
    const page: KeysPage = await ask({ type: 'keys', ...query });
    rows.push(...page.rows);
    after = page.next;
  } while (after !== null && rows.length < JOBS_MAX);
  return { rows: rows.slice(0, JOBS_MAX), more: after !== null || rows.length > JOBS_MAX };
}

async function removeMany(selection: Selection<KeyRow>) {
  try {
    const { rows, more } = await jobIdRows(selection);
    const note = more ? `Too many jobs match. Only the first ${count(JOBS_MAX)} are included.` : null;
    const jobs = rows.map((row) => ({ id: row.ownerId, createdAt: isJobId(row) ? row.registeredAt : null }));
    askForMany('remove', byIds(jobs), note);
  } catch (reason) {
    toasts.error(reason instanceof Error ? reason.message : String(reason));
  }
}

const statuses = (row: KeyRow) => ask({ type: 'key', queue: row.queue, key: row.key, jobId: isJobId(row) });

export const RELEASE: RowAction<KeyRow> = {
  id: 'release',
  label: 'Release key…',
  icon: 'unlock',
  key: 'X',
  danger: true,
  changes: true,
  can: 'release',
  hidden: isJobId,
  run: (row) => openWith(row, 'release'),
  bulk: { label: (n) => `Release ${n}…`, run: (selection) => (bulk.keys = chosen(selection)) },
};

/** A job id cannot be released without its job. */
const REMOVE_JOB: RowAction<KeyRow> = {
  ...ownerAction('remove'),
  id: 'removeJob',
  key: 'X',
  hidden: (row) => !isJobId(row),
  blocked: (row) => (row.ownerState === 'active' ? 'Cannot remove an active job.' : null),
};

const COMMON: RowAction<KeyRow>[] = [
  {
    id: 'window',
    label: 'Set TTL…',
    icon: 'stateDelayed',
    key: 'T',
    changes: true,
    can: 'window',
    needs: 'keyTtl',
    hidden: isJobId,
    run: (row) => openWith(row, 'window'),
  },
  {
    ...ownerAction('return'),
    // The job's own drawer knows more about a BullMQ or Bull worker.
    hidden: (row) =>
      row.ownerState !== 'active' || (connectedSystem(row.queue) === 'bullmq' && !has(row, 'worker_gone')),
    blocked: (row) => (isJobId(row) || has(row, 'worker_gone') ? null : 'The worker is still connected.'),
  },
  {
    ...ownerAction('retry'),
    id: 'retryOwner',
    // A completed job's key is there to prevent a second run. A job ID cannot be released, so a retry is one of its fixes.
    hidden: (row) => row.ownerState !== 'failed' && !(isJobId(row) && row.ownerState === 'completed'),
  },
  {
    id: 'replay',
    label: 'Replay last add…',
    icon: 'plus',
    key: 'R',
    changes: true,
    can: 'replay',
    statuses,
    hidden: () => !supports('addLog'),
    run: (row) => void replayLast(row),
  },
  {
    id: 'owner',
    group: 1,
    label: 'Show owner',
    icon: 'jobs',
    key: 'O',
    hidden: (row) => row.ownerState === 'gone',
    run: (row) => go('jobs', { open: row.ownerId }),
  },
  {
    id: 'adds',
    group: 1,
    label: 'Show adds',
    icon: 'adds',
    run: (row) => go('adds', isJobId(row) ? { job: row.ownerId } : { key: idOf(row) }),
  },
  { id: 'copy', group: 1, label: 'Copy key', icon: 'copy', run: (row) => void copyText(row.key, 'the key') },
  {
    ...ownerAction('remove'),
    id: 'removeOwner',
    group: 2,
    hidden: (row) => isJobId(row) || row.ownerState === 'gone',
    blocked: (row) => (row.ownerState === 'active' ? 'Cannot remove an active job.' : null),
  },
];

/** The actions of a list of keys, which can include job IDs, and of a list of only job IDs. Only the latter removes jobs in bulk. */
export const KEY_ACTIONS: RowAction<KeyRow>[] = [RELEASE, REMOVE_JOB, ...COMMON];
export const JOB_ID_ACTIONS: RowAction<KeyRow>[] = [
  { ...REMOVE_JOB, bulk: { label: (n) => `Remove ${n} jobs…`, run: (selection) => void removeMany(selection) } },
  ...COMMON,
];
export const actionsFor = (jobIds: boolean) => (jobIds ? JOB_ID_ACTIONS : KEY_ACTIONS);

/** "job states: 18 waiting, 3 delayed, 1 active". */
export function byOwnerState(rows: KeyRow[]): string {
  const counts = new Map<string, number>();
  for (const row of rows) {
    const state = STATES[row.ownerState].text;
    counts.set(state, (counts.get(state) ?? 0) + 1);
  }
  if (counts.size === 1) return `job state: ${[...counts.keys()].join()}`;
  return `job states: ${[...counts].map(([state, n]) => `${n} ${state}`).join(', ')}`;
}

// What can be done with jobs: one list for the keys, the menu, the drawer, the bar over a selection and the palette.
import type { Action } from '../bindings/Action';
import type { JobRow } from '../bindings/JobRow';
import type { JobSelection } from '../bindings/JobSelection';
import type { JobState } from '../bindings/JobState';
import { showJobAsCode } from '../code/remoteAdd.svelte';
import { said } from '../lib/actions';
import { openReplay } from '../lib/composer.svelte';
import { listFilter } from '../lib/listFilter';
import { ask, live } from '../lib/live.svelte';
import { isBullMq } from '../lib/queueId';
import { connectionState, exactlyOf, go, joinKey, plainId, route, setParams } from '../lib/route.svelte';
import type { RowAction } from '../lib/rowActions.svelte';
import { bringBack, replayLocally } from '../lib/savedJobs';
import { connectedSystem } from '../lib/system';
import { toasts } from '../lib/toasts.svelte';
import { STATES } from '../lib/words';
import { removeFlowAction, replayFlowAction } from './flowActions';
import { jobChangeAction, previewJobChange, type JobChangeId } from './jobChanges';
import { jobKey, readJob } from './removed';

/** The job whose drawer shows the payload editor. */
export const editing = connectionState<{ id: string | null }>({ id: null });

/** The question before an action on many jobs; `note` says what was left out when they were chosen. */
export const bulk = connectionState<{ action: Action; jobs: JobSelection | null; note: string | null }>({
  action: 'retry',
  jobs: null,
  note: null,
});

export function askForMany(action: Action, jobs: JobSelection, note: string | null = null): void {
  Object.assign(bulk, { action, jobs, note });
}

export const jobName = (row: JobRow): string => `job ${plainId(row.id)}`;

const isOneOf = (row: JobRow, states: JobState[]) => states.includes(row.state);

function preview(row: JobRow, change: JobChangeId): void {
  setParams({ open: row.id }, true);
  previewJobChange(change, row.id);
}

function edit(row: JobRow): void {
  setParams({ open: row.id, tab: '' }, true);
  editing.id = row.id;
}

/** Selects all jobs of the current list. */
export function matching(): JobSelection {
  const { queue, state } = route.place.params;
  const exactly = exactlyOf(route.place.params);
  return {
    by: 'matching',
    queue: queue || null,
    state: (state || null) as JobState | null,
    filter: listFilter(),
    exactly,
  };
}

/** Selects these jobs, and no later job that reuses one of their IDs. */
export function byIds(rows: Pick<JobRow, 'id' | 'createdAt'>[]): JobSelection {
  const times = rows.flatMap(({ id, createdAt }) => (createdAt === null ? [] : [[id, createdAt] as const]));
  return { by: 'ids', ids: rows.map((row) => row.id), createdAt: Object.fromEntries(times) };
}

function many(action: Action, label: (count: string) => string): NonNullable<RowAction<JobRow>['bulk']> {
  return {
    label,
    run: (selection) => {
      if (selection.all) return askForMany(action, matching());
      // A job that exists can have the ID of a removed one.
      const rows = selection.rows.filter((row) => !row.removed);
      if (rows.length === 0) return void toasts.error('The selected jobs have already been removed.');
      askForMany(action, byIds(rows), rows.length < selection.rows.length ? 'Removed jobs are left out.' : null);
    },
  };
}

const addOf = ({ id, removed }: JobRow) => (removed ? { seq: removed.seq } : { id });

/** The actions that need only a job's record in the add log. */
const ON_REMOVED = ['replay', 'replayFlow', 'code', 'adds'];

const ACTIONS: RowAction<JobRow>[] = [
  {
    ...jobChangeAction('retry', preview),
    key: 'R',
    statuses: (row) => readJob(jobKey(row)),
    hidden: (row) => !isOneOf(row, ['failed', 'completed']),
    bulk: many('retry', (n) => `Retry ${n}…`),
  },
  {
    ...jobChangeAction('promote', preview),
    key: 'P',
    hidden: (row) => !isOneOf(row, ['delayed']),
    bulk: many('promote', (n) => `Run ${n} now…`),
  },
  {
    id: 'edit',
    label: 'Edit payload…',
    icon: 'edit',
    key: 'E',
    changes: true,
    can: 'edit',
    needs: 'editData',
    hidden: (row) => isOneOf(row, ['active', 'completed']),
    run: edit,
  },
  {
    ...jobChangeAction('return', preview),
    hidden: (row) => row.state !== 'active',
    blocked: (row) => (row.holder?.goneSince === null ? 'The worker is still connected.' : null),
  },
  {
    id: 'replay',
    label: 'Replay…',
    icon: 'plus',
    changes: true,
    can: 'replay',
    needs: 'replay',
    run: (row) => void said(openReplay(addOf(row), { ready: !!row.removed })),
  },
  replayFlowAction(async (row) => row.removed?.seq ?? (await ask({ type: 'job', id: row.id })).addSeq),
  {
    id: 'code',
    label: 'Copy as code…',
    icon: 'code',
    run: (row) =>
      void (connectedSystem(row.queue) === 'bullmq'
        ? showJobAsCode(row)
        : said(openReplay(addOf(row), { tab: 'code' }))),
  },
  {
    id: 'key',
    group: 1,
    label: 'Show key',
    icon: 'keys',
    key: 'O',
    hidden: (row) => row.key === null,
    run: (row) => row.key && go('keys', { open: joinKey(row.queue, row.key.key) }),
  },
  {
    id: 'adds',
    group: 1,
    label: 'Show adds',
    icon: 'adds',
    run: (row) => go('adds', { job: row.id }),
  },
  {
    ...jobChangeAction('fail', preview),
    group: 2,
    hidden: (row) => !isOneOf(row, ['waiting', 'prioritized', 'delayed', 'active']),
  },
  {
    ...jobChangeAction('remove', preview),
    group: 2,
    key: 'Delete',
    // For a remote or BullMQ job, the drawer knows whether a worker still holds the job's lock.
    blocked: (row) =>
      row.state === 'active' && !live.overview?.place && !isBullMq(row.queue) ? 'Cannot remove an active job.' : null,
    bulk: many('remove', (n) => `Remove ${n}…`),
  },
  removeFlowAction((row) => row.id),
];

/** The only actions that a saved copy has. */
const COPY_ACTIONS: RowAction<JobRow>[] = [
  {
    id: 'bringBack',
    label: 'Bring back…',
    icon: 'redo',
    changes: true,
    can: 'replay',
    needs: 'replay',
    hidden: (row) => !row.removed?.copy,
    run: (row) => bringBack(jobKey(row)),
  },
  {
    id: 'bringBackAll',
    label: 'Bring back all removed with it…',
    icon: 'redo',
    changes: true,
    needs: 'replay',
    hidden: (row) => !row.removed?.change,
    run: (row) => row.removed?.change && bringBack(row.removed.change),
  },
  {
    id: 'replayLocally',
    label: 'Replay locally…',
    icon: 'download',
    hidden: (row) => !route.place.at || live.readOnly || (row.state === 'gone' && !row.removed),
    run: (row) => replayLocally(jobKey(row)),
  },
];

export const JOB_ACTIONS: RowAction<JobRow>[] = ACTIONS.flatMap((action) => {
  const isMissing = ({ removed }: JobRow) => !!(ON_REMOVED.includes(action.id) ? removed?.copy : removed);
  const limited = { ...action, hidden: (row: JobRow) => isMissing(row) || !!action.hidden?.(row) };
  return action.id === 'code' ? [...COPY_ACTIONS, limited] : [limited];
});

/** "18 waiting, 3 delayed, 1 active". */
export function byState(rows: JobRow[]): string {
  const counts: Partial<Record<JobState, number>> = {};
  for (const row of rows) counts[row.state] = (counts[row.state] ?? 0) + 1;
  return Object.entries(counts)
    .map(([state, n]) => `${n > 1 && n === rows.length ? 'all' : n} ${STATES[state as JobState].text}`)
    .join(', ');
}

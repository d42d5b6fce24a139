// What can be done with jobs: one list for the keys, the menu, the drawer, the bar over a selection and the palette.
import type { Action } from '../bindings/Action';
import type { JobRow } from '../bindings/JobRow';
import type { JobSelection } from '../bindings/JobSelection';
import type { JobState } from '../bindings/JobState';
import { showJobAsCode } from '../code/remoteAdd.svelte';
import { perform, replay } from '../lib/actions';
import { supports } from '../lib/capabilities';
import { listFilter } from '../lib/listFilter';
import { ask, live } from '../lib/live.svelte';
import { connectionState, exactlyOf, go, joinKey, plainId, route, setParams } from '../lib/route.svelte';
import type { RowAction } from '../lib/rowActions.svelte';
import { connectedSystem } from '../lib/system';
import { toasts } from '../lib/toasts.svelte';
import { STATES, stateVerb } from '../lib/words';
import { replayJob } from './remoteReplay';

/** What the drawer of a job has open besides itself, and of which job. */
export type Asking = 'retry' | 'promote' | 'remove' | 'fail' | 'edit' | 'retryChild' | null;
export const asking = connectionState<{ what: Asking; id: string }>({ what: null, id: '' });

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

/** Why an action is not possible in the row's state; the broker says it at length. */
function only(states: JobState[], what: string): (row: JobRow) => string | null {
  return (row) => (isOneOf(row, states) ? null : `The job ${stateVerb(row.state)}. Only ${what}.`);
}

const whyNotEditable = only(
  ['waiting', 'prioritized', 'delayed', 'waiting-children'],
  'jobs that have not started can be edited',
);

/** Opens the drawer of a job with a question or the editor in it. */
export function openWith(row: JobRow, what: Asking) {
  setParams(what === 'edit' ? { open: row.id, tab: '' } : { open: row.id }, true);
  Object.assign(asking, { what, id: row.id });
}

async function replayOf(row: JobRow) {
  const job = await ask({ type: 'job', id: row.id }).catch(() => null);
  const seq = job?.addSeq;
  if (seq != null) await replay(seq);
  else toasts.error('Cannot replay: the add that created this job is no longer in the add log.');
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

function many(action: Action, label: (count: string) => string): NonNullable<RowAction<JobRow>['bulk']> {
  return {
    label,
    run: (selection) =>
      askForMany(action, selection.all ? matching() : { by: 'ids', ids: selection.rows.map((row) => row.id) }),
  };
}

export const JOB_ACTIONS: RowAction<JobRow>[] = [
  {
    id: 'retry',
    label: 'Retry job…',
    icon: 'redo',
    key: 'R',
    changes: true,
    can: 'retry',
    blocked: only(['failed', 'completed'], 'failed and completed jobs can be retried'),
    run: (row) => openWith(row, 'retry'),
    bulk: many('retry', (n) => `Retry ${n}…`),
  },
  {
    id: 'promote',
    label: 'Run now…',
    icon: 'stateActive',
    key: 'P',
    changes: true,
    can: 'promote',
    blocked: only(['delayed'], 'delayed jobs can be run early'),
    run: (row) => openWith(row, 'promote'),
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
    // Servers differ in which states can be edited, and say so in the job's details.
    blocked: (row) => (live.overview?.place ? null : whyNotEditable(row)),
    run: (row) => openWith(row, 'edit'),
  },
  {
    id: 'return',
    label: 'Return to waiting',
    icon: 'return',
    changes: true,
    can: 'return',
    needs: 'failJobs',
    hidden: (row) => row.state !== 'active',
    blocked: (row) => (row.holder?.goneSince === null ? 'The worker is still connected.' : null),
    run: (row) => void perform({ type: 'returnJob', id: row.id }),
  },
  {
    id: 'replay',
    label: 'Edit and replay…',
    icon: 'plus',
    changes: true,
    can: 'replay',
    hidden: () => !supports('addLog'),
    run: (row) => void replayOf(row),
  },
  {
    id: 'remoteReplay',
    label: 'Edit and replay…',
    icon: 'plus',
    changes: true,
    can: 'replay',
    needs: 'replay',
    hidden: () => supports('addLog'),
    run: (row) => void replayJob(row.id),
  },
  {
    id: 'code',
    label: 'Copy as code…',
    icon: 'code',
    hidden: () => connectedSystem() !== 'bullmq',
    run: (row) => void showJobAsCode(row.id),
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
    id: 'fail',
    group: 2,
    label: 'Fail permanently…',
    icon: 'cross',
    danger: true,
    changes: true,
    can: 'fail',
    needs: 'failJobs',
    blocked: only(['waiting', 'prioritized', 'delayed', 'active'], 'waiting and active jobs can be marked as failed'),
    run: (row) => openWith(row, 'fail'),
  },
  {
    id: 'remove',
    group: 2,
    label: 'Remove job…',
    icon: 'trash',
    key: 'Delete',
    danger: true,
    changes: true,
    can: 'remove',
    // On a remote connection, the drawer knows whether a worker still holds the job's lock.
    blocked: (row) => (row.state === 'active' && !live.overview?.place ? 'Cannot remove an active job.' : null),
    run: (row) => openWith(row, 'remove'),
    bulk: many('remove', (n) => `Remove ${n}…`),
  },
];

/** "18 waiting, 3 delayed, 1 active". */
export function byState(rows: JobRow[]): string {
  const counts: Partial<Record<JobState, number>> = {};
  for (const row of rows) counts[row.state] = (counts[row.state] ?? 0) + 1;
  return Object.entries(counts)
    .map(([state, n]) => `${n > 1 && n === rows.length ? 'all' : n} ${STATES[state as JobState].text}`)
    .join(', ');
}

// The changes to one job, each with its confirmation. The Jobs and Keys screens build their actions from these definitions.
import type { JobRow } from '../bindings/JobRow';
import type { KeyRow } from '../bindings/KeyRow';
import type { Replay } from '../keys/unblock.svelte';
import { connectionState, route } from '../lib/route.svelte';
import type { RowAction } from '../lib/rowActions.svelte';
import { jobInState } from '../lib/words';

export type JobChangeId = 'retry' | 'retryChild' | 'promote' | 'return' | 'fail' | 'remove';

interface JobChange extends Pick<RowAction<JobRow>, 'label' | 'icon' | 'danger' | 'needs'> {
  can: Exclude<JobChangeId, 'retryChild'>;
  title: (id: string) => string;
  effect: (job: JobRow) => string;
  /** Describes the work that may run twice or be lost. */
  warning?: (job: JobRow) => string | null;
}

const RETRY: JobChange = {
  label: 'Retry job…',
  icon: 'redo',
  can: 'retry',
  title: (id) => `Retry job ${id}?`,
  effect: () => 'The job returns to waiting with the same ID and payload. Deduplication is skipped.',
  warning: ({ state }) =>
    state === 'completed' ? 'This job has already completed, so its work will run twice.' : null,
};

export const JOB_CHANGES: Record<JobChangeId, JobChange> = {
  retry: RETRY,
  retryChild: { ...RETRY, label: 'Retry child…', title: (id) => `Retry child ${id}?` },
  promote: {
    label: 'Run now…',
    icon: 'stateActive',
    can: 'promote',
    title: (id) => `Run job ${id} now?`,
    effect: () => 'The job skips its remaining delay and runs as soon as a worker is available.',
  },
  return: {
    label: 'Requeue job…',
    icon: 'return',
    can: 'return',
    needs: 'requeue',
    title: (id) => `Requeue job ${id}?`,
    effect: () => 'The job returns to waiting, and the next available worker starts it again.',
    warning: () => 'Any work that the disconnected worker has already done will run twice.',
  },
  fail: {
    label: 'Fail permanently…',
    icon: 'cross',
    danger: true,
    can: 'fail',
    needs: 'failJobs',
    title: (id) => `Fail job ${id} permanently?`,
    effect: () => 'The job gets no more attempts. Unless it is deleted, it moves to the dead-letter queue.',
    warning: ({ state }) =>
      state === 'active'
        ? 'The worker keeps running the job, but its result will be rejected. If you retry the job or bring it back meanwhile, two copies run at once.'
        : null,
  },
  remove: {
    label: 'Remove job…',
    icon: 'trash',
    danger: true,
    can: 'remove',
    title: (id) => `Remove job ${id}?`,
    effect: ({ state }) => `The ${jobInState(state)} and its payload, result and logs will be deleted.`,
  },
};

export interface PendingJobChange {
  change: JobChangeId;
  jobId: string;
  /** The key or job ID whose drawer offered the change. */
  keyRow: KeyRow | undefined;
  /** The `open` parameter of the drawer. The dialog closes with that drawer. */
  drawer: string | undefined;
  /** Runs once the change has been made. */
  replay: Replay | undefined;
}

export const jobChange = connectionState<{ pending: PendingJobChange | null }>({ pending: null });

/** Opens the confirmation of a change, over the current drawer. */
export function previewJobChange(change: JobChangeId, jobId: string, keyRow?: KeyRow, replay?: Replay): void {
  jobChange.pending = { change, jobId, keyRow, replay, drawer: route.place.params.open };
}

/** Returns a change as a row's action. `preview` finds the row's job and calls `previewJobChange`. */
export function jobChangeAction<Row>(
  id: JobChangeId,
  preview: (row: Row, change: JobChangeId) => void,
): RowAction<Row> {
  return { ...JOB_CHANGES[id], id, changes: true, run: (row) => preview(row, id) };
}

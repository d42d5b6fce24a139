// The actions on a logged add, for its shortcuts, its menus, its drawer and the palette.
import type { AddDetail } from '../bindings/AddDetail';
import type { AddRow } from '../bindings/AddRow';
import { showAddAsCode } from '../code/remoteAdd.svelte';
import { replayAdd } from '../composer/replay';
import { replayFlowAction } from '../jobs/flowActions';
import { removedId } from '../jobs/removed';
import { askAboutOpenKey } from '../keys/keyActions.svelte';
import { copyAsCode, replayMany } from '../lib/actions';
import { supports } from '../lib/capabilities';
import { ask } from '../lib/live.svelte';
import { go, joinKey, watchPlace } from '../lib/route.svelte';
import type { RowAction } from '../lib/rowActions.svelte';
import { connectedSystem } from '../lib/system';
import { toasts } from '../lib/toasts.svelte';
import { addsQuery, listedAdds, recovery } from './recovery.svelte';

export const addName = (row: AddRow): string => `add #${row.seq}`;

export const hasKey = (row: AddRow): boolean => row.idKind === 'key' || row.idKind === 'hash';

/** Returns the row with its key and job ID in full. Lists shorten long ones. */
export async function uncut(row: AddRow): Promise<AddRow> {
  return row.cut ? (await ask({ type: 'add', seq: row.seq })).row : row;
}

async function showKey(row: AddRow): Promise<void> {
  const isStillHere = watchPlace();
  const { queue, idText } = await uncut(row);
  if (isStillHere()) go('keys', { open: joinKey(queue, idText) });
}

/** Only the local broker keeps the record of a removed job. */
export const hasJobRecord = (row: AddRow): boolean => !!row.end?.isRemoved && supports('addLog');

/** Returns an add's row, without its job if there is none to show. */
export const linkedRow = ({ row, isJobGone }: AddDetail): AddRow =>
  isJobGone && !hasJobRecord(row) ? { ...row, jobId: null } : row;

/** Asks first, because a newer job may have reused the ID. */
async function showJob({ seq }: AddRow): Promise<void> {
  const isStillHere = watchPlace();
  try {
    const { row, isJobGone } = await ask({ type: 'add', seq });
    if (!isStillHere()) return;
    if (hasJobRecord(row)) go('jobs', { open: removedId(seq) });
    else if (isJobGone || row.jobId === null) toasts.error('The job of this add no longer exists.');
    else go('jobs', { open: row.jobId });
  } catch (reason) {
    toasts.error(`Cannot show the job. ${reason instanceof Error ? reason.message : String(reason)}`);
  }
}

export const ADD_ACTIONS: RowAction<AddRow>[] = [
  {
    id: 'replay',
    label: 'Replay…',
    icon: 'redo',
    key: 'R',
    changes: true,
    can: 'replay',
    needs: 'replay',
    blocked: ({ chip, dataPreview }) =>
      supports('duplicatePayloads') || dataPreview || chip === 'created' || chip === 'replaced'
        ? null
        : 'The payload of this add is not available.',
    statuses: async ({ seq }) => {
      const add = await ask({ type: 'add', seq });
      return { can: add.can, current: linkedRow(add) };
    },
    run: replayAdd,
    bulk: {
      label: (count) => `Replay ${count}…`,
      run: (selection) => {
        const adds = selection.all ? listedAdds() : addsQuery({ seqs: selection.rows.map((row) => row.seq) });
        recovery.pending = { adds, ondone: () => selection.clear() };
      },
    },
  },
  replayFlowAction((row) => row.seq),
  {
    id: 'replayMany',
    can: 'replay',
    hidden: () => !supports('addLog'),
    label: 'Replay multiple times…',
    icon: 'redo',
    key: 'Shift R',
    needs: 'loadRuns',
    changes: true,
    run: (row) => void replayMany(row.seq),
  },
  {
    id: 'code',
    label: 'Copy as code…',
    icon: 'code',
    key: 'C',
    run: (row) => void (connectedSystem(row.queue) === 'bullmq' ? showAddAsCode(row) : copyAsCode(row.seq)),
  },
  {
    id: 'whatif',
    label: 'Test a rule on this queue',
    icon: 'rules',
    needs: 'rules',
    hidden: (row) => row.queue === '',
    run: (row) => go('whatif', { queue: row.queue }),
  },
  {
    id: 'showJob',
    label: 'Show job',
    icon: 'jobs',
    group: 1,
    hidden: (row) => row.jobId === null,
    run: (row) => void showJob(row),
  },
  {
    id: 'showKey',
    label: 'Show key',
    icon: 'keys',
    key: 'O',
    group: 1,
    hidden: (row) => !hasKey(row),
    run: (row) => void showKey(row),
  },
  {
    id: 'release',
    label: 'Release key…',
    icon: 'unlock',
    group: 1,
    changes: true,
    needs: 'release',
    hidden: (row) => !hasKey(row) || row.chip === 'created',
    run: (row) => void showKey(row).then(() => askAboutOpenKey('release')),
  },
];

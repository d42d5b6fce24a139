// What can be done with a queue: one list for its row, its menu, its strip above the jobs and the palette.
import type { QueueRow } from '../bindings/QueueRow';
import { hasScreen } from '../lib/capabilities';
import { openComposer } from '../lib/composer.svelte';
import { queueTerm } from '../lib/libraries.svelte';
import { connectionState, go } from '../lib/route.svelte';
import type { RowAction } from '../lib/rowActions.svelte';
import { isKnown } from './status';

type Asked = 'pause' | 'resume' | 'settings' | 'drain' | 'clean' | 'obliterate' | 'limits';

/** The question that is open, and about which queue. */
export const queueAsking = connectionState<{ what: Asked | null; queue: string }>({
  what: null,
  queue: '',
});

function asks(what: Asked) {
  return (row: QueueRow) => {
    queueAsking.queue = row.name;
    queueAsking.what = what;
  };
}

/** Why the broker says that an action is not possible; a queue's row carries that itself. */
function said(action: 'pause' | 'resume' | 'drain' | 'clean' | 'obliterate') {
  return (row: QueueRow) => {
    const can = row.can.find((one) => one.action === action);
    return can && !can.allowed ? (can.reason ?? 'This action is not available right now.') : null;
  };
}

/** Returns the action that resumes the queue of a row. The screen must contain `QueueDialogs`. */
export function resumeAction<Row>(queueOf: (row: Row) => string): RowAction<Row> {
  const run = (row: Row) => Object.assign(queueAsking, { what: 'resume', queue: queueOf(row) });
  return { id: 'resume', label: 'Resume queue…', icon: 'live', changes: true, needs: 'pause', run };
}

const CONTROL: RowAction<QueueRow>[] = [
  {
    id: 'add',
    label: 'Add job…',
    icon: 'plus',
    key: 'N',
    needs: 'addJobs',
    run: (row) => openComposer({ queue: row.name }),
  },
  {
    id: 'pause',
    label: 'Pause queue…',
    icon: 'pause',
    needs: 'pause',
    hidden: (row) => row.paused,
    blocked: said('pause'),
    run: asks('pause'),
  },
  {
    ...resumeAction((row: QueueRow) => row.name),
    hidden: (row) => !row.paused && isKnown(row, 'paused'),
    blocked: said('resume'),
  },
];

const VIEW: RowAction<QueueRow>[] = [
  { id: 'jobs', label: 'View jobs', icon: 'jobs', run: (row) => go('jobs', { queue: row.name }) },
  {
    id: 'adds',
    label: 'View adds',
    icon: 'adds',
    hidden: () => !hasScreen('adds'),
    run: (row) => go('adds', { q: queueTerm(row.name) }),
  },
  {
    id: 'keys',
    label: 'View keys',
    icon: 'keys',
    needs: 'keys',
    run: (row) => go('keys', { q: queueTerm(row.name) }),
  },
  { id: 'history', label: 'View history', icon: 'history', run: (row) => go('history', { queue: row.name }) },
  {
    id: 'whatif',
    label: 'Test a deduplication rule',
    icon: 'rules',
    needs: 'rules',
    run: (row) => go('whatif', { queue: row.name }),
  },
];

const CONFIGURE: RowAction<QueueRow>[] = [
  { id: 'limits', label: 'Limits and groups…', icon: 'stateDelayed', needs: 'limits', run: asks('limits') },
  {
    id: 'settings',
    label: 'Stalls and dead letters…',
    icon: 'settings',
    needs: 'queueSettings',
    run: asks('settings'),
  },
];

const DELETE: RowAction<QueueRow>[] = [
  { id: 'clean', label: 'Clean queue…', icon: 'trash', needs: 'clean', blocked: said('clean'), run: asks('clean') },
  { id: 'drain', label: 'Drain queue…', icon: 'download', needs: 'drain', blocked: said('drain'), run: asks('drain') },
  { id: 'obliterate', label: 'Obliterate queue…', icon: 'cross', needs: 'obliterate', run: asks('obliterate') },
];

export const QUEUE_ACTIONS: RowAction<QueueRow>[] = [CONTROL, VIEW, CONFIGURE, DELETE].flatMap((actions, group) =>
  actions.map((action) => Object.assign(action, { group, changes: actions !== VIEW, danger: actions === DELETE })),
);

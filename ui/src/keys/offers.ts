// What can be done about each thing that deserves a look, for the drawer of a key.
import type { KeyAlertCode } from '../bindings/KeyAlertCode';
import type { KeyRow } from '../bindings/KeyRow';
import { replayAdd } from '../composer/replay';
import { previewJobChange } from '../jobs/jobChanges';
import { copyText } from '../lib/actions';
import { ask } from '../lib/live.svelte';
import { go, watchPlace } from '../lib/route.svelte';
import type { RowAction } from '../lib/rowActions.svelte';
import { toasts } from '../lib/toasts.svelte';
import { resumeAction } from '../queues/queueActions.svelte';
import { idOf, KEY_ACTIONS, ownerAction } from './keyActions.svelte';

type Offer = RowAction<KeyRow>;

function known(id: string, label?: string): Offer {
  const action = KEY_ACTIONS.find((one) => one.id === id);
  if (!action) throw new Error(`unknown key action: ${id}`);
  return label ? { ...action, label } : action;
}

const NONE_FOUND = {
  dataDiffers: 'The add with the discarded payload is no longer in the add log.',
  blocked: 'The add log shows no missing work for this key.',
};
type LostChip = keyof typeof NONE_FOUND;

/** Calls `use` with the number of the key's newest add whose payload was discarded. */
async function withLost(row: KeyRow, chip: LostChip, use: (seq: number) => unknown) {
  const isStillHere = watchPlace();
  const lost = await newestLost(row, chip);
  if (!isStillHere()) return;
  if (lost === null) toasts.error(NONE_FOUND[chip]);
  else use(lost);
}

const exactlyThis = (row: KeyRow) => ({ by: 'key', queue: row.queue, key: row.key }) as const;

async function newestLost(row: KeyRow, chip: LostChip): Promise<number | null> {
  const query = {
    filter: '',
    exactly: exactlyThis(row),
    chip,
    after: null,
    limit: 1,
    since: null,
    grouped: false,
    within: null,
  } as const;
  const page = await ask({ type: 'adds', ...query });
  return page.rows[0]?.seq ?? null;
}

/** Asks about one of the live jobs with the key: one without the key where there is such a one. */
async function removeTwin(row: KeyRow) {
  const isStillHere = watchPlace();
  const exactly = exactlyThis(row);
  const query = { type: 'jobs', queue: null, state: null, filter: '', exactly, after: null, limit: 100 } as const;
  const live = ['waiting', 'prioritized', 'delayed', 'waiting-children'];
  const jobs = (await ask(query)).rows.filter((job) => live.includes(job.state));
  if (!isStillHere()) return;
  const job = jobs.find((one) => !one.key?.held) ?? jobs[0];
  if (!job) return toasts.error('Cannot remove any of these jobs while they are active.');
  go('jobs', { key: idOf(row), open: job.id });
  previewJobChange('remove', job.id);
}

const RELEASE = known('release');
const SHOW_BOTH: Offer = {
  id: 'twins',
  label: 'Show jobs',
  run: (row) => go('jobs', { key: idOf(row) }),
};
const REMOVE_ONE: Offer = {
  id: 'removeTwin',
  label: 'Remove one job…',
  changes: true,
  run: (row) => void removeTwin(row),
};
const SHOW_QUEUE: Offer = { id: 'queue', label: 'Show queue', run: (row) => go('jobs', { queue: row.queue }) };
const RESUME: Offer = resumeAction((row) => row.queue);
const RUN_NOW: Offer = { ...ownerAction('promote'), hidden: (row) => row.ownerState !== 'delayed' };
const COMPARE: Offer = {
  id: 'compare',
  label: 'Show discarded payload',
  run: (row) =>
    void withLost(row, 'dataDiffers', (seq) => go('adds', { key: idOf(row), chip: 'dataDiffers', open: String(seq) })),
};
const REPLAY_LOST: Offer = {
  id: 'replayLost',
  label: 'Replay…',
  changes: true,
  run: (row) => void withLost(row, 'blocked', (seq) => replayAdd({ seq })),
};
const DIAGNOSTICS: Offer = {
  id: 'diagnostics',
  label: 'Copy diagnostics',
  run: (row) => void copyText(JSON.stringify(row, null, 2), 'the diagnostics'),
};

export const OFFERS: Record<KeyAlertCode, Offer[]> = {
  owner_missing: [RELEASE, DIAGNOSTICS],
  owner_ended: [RELEASE, known('retryOwner')],
  retained: [known('owner', 'Show job')],
  renewed: [RELEASE],
  blocked: [known('owner', 'Show job'), RELEASE],
  may_be_stuck: [known('adds')],
  worker_gone: [known('return'), RELEASE],
  lease_lost: [known('owner', 'Show job')],
  twin: [SHOW_BOTH, REMOVE_ONE],
  no_worker: [SHOW_QUEUE],
  paused: [RESUME],
  starving: [known('adds'), RUN_NOW],
  long_hold: [RELEASE, known('window')],
  data_lost: [COMPARE, REPLAY_LOST],
};

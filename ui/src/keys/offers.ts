// What can be done about each thing that deserves a look, for the drawer of a key.
import type { KeyAlertCode } from '../bindings/KeyAlertCode';
import type { KeyRow } from '../bindings/KeyRow';
import { asking as askingOfJob } from '../jobs/jobActions.svelte';
import { copyText, perform } from '../lib/actions';
import { openComposer } from '../lib/composer.svelte';
import { ask } from '../lib/live.svelte';
import { go } from '../lib/route.svelte';
import type { RowAction } from '../lib/rowActions.svelte';
import { toasts } from '../lib/toasts.svelte';
import { idOf, KEY_ACTIONS } from './keyActions.svelte';

type Offer = RowAction<KeyRow>;

function known(id: string, label?: string): Offer {
  const action = KEY_ACTIONS.find((one) => one.id === id);
  if (!action) throw new Error(`unknown key action: ${id}`);
  return label ? { ...action, label } : action;
}

async function replayWithReplace(row: KeyRow) {
  const lost = await newestLost(row);
  if (lost === null) return toasts.error('The add with the discarded payload is no longer in the add log.');
  const draft = await ask({ type: 'draft', seq: lost });
  openComposer({ ...draft.add, replace: true, extend: false }, lost);
}

async function showLost(row: KeyRow) {
  const lost = await newestLost(row);
  if (lost === null) return toasts.error('The add with the discarded payload is no longer in the add log.');
  go('adds', { key: idOf(row), chip: 'dataDiffers', open: String(lost) });
}

const exactlyThis = (row: KeyRow) => ({ by: 'key', queue: row.queue, key: row.key }) as const;

async function newestLost(row: KeyRow): Promise<number | null> {
  const query = {
    filter: '',
    exactly: exactlyThis(row),
    chip: 'dataDiffers',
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
  const exactly = exactlyThis(row);
  const query = { type: 'jobs', queue: null, state: null, filter: '', exactly, after: null, limit: 100 } as const;
  const live = ['waiting', 'prioritized', 'delayed', 'waiting-children'];
  const jobs = (await ask(query)).rows.filter((job) => live.includes(job.state));
  const job = jobs.find((one) => !one.key?.held) ?? jobs[0];
  if (!job) return toasts.error('Cannot remove any of these jobs while they are active.');
  go('jobs', { key: idOf(row), open: job.id });
  Object.assign(askingOfJob, { what: 'remove', id: job.id });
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
const RESUME: Offer = {
  id: 'resume',
  label: 'Resume queue',
  changes: true,
  can: 'resume',
  run: (row) => void perform({ type: 'resumeQueue', queue: row.queue }),
};
const RUN_NOW: Offer = {
  id: 'promote',
  label: 'Run now',
  changes: true,
  hidden: (row) => row.ownerState !== 'delayed',
  run: (row) => void perform({ type: 'promoteJob', id: row.ownerId }),
};
const COMPARE: Offer = { id: 'compare', label: 'Show discarded payload', run: (row) => void showLost(row) };
const REPLAY_REPLACE: Offer = {
  id: 'replayReplace',
  label: 'Replay and replace job…',
  changes: true,
  run: (row) => void replayWithReplace(row),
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
  worker_gone: [known('return'), RELEASE],
  lease_lost: [known('owner', 'Show job')],
  twin: [SHOW_BOTH, REMOVE_ONE],
  no_worker: [SHOW_QUEUE],
  paused: [RESUME],
  starving: [known('adds'), RUN_NOW],
  long_hold: [RELEASE, known('window')],
  data_lost: [COMPARE, REPLAY_REPLACE],
};

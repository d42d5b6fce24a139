// Releasing a key: what is sent is what was seen, a changed key is left alone, and an undo puts it back.
import { cleanup, render, screen, waitFor, within } from '@testing-library/svelte';
import { afterEach, beforeEach, expect, it } from 'vitest';
import App from '../App.svelte';
import { bulk } from '../keys/keyActions.svelte';
import { live } from '../lib/live.svelte';
import { eraseCopies } from '../lib/savedJobs';
import { toasts } from '../lib/toasts.svelte';
import { HostError } from '../platform';
import { FakeHost } from './fakeHost';
import { NOW, done, draftView, dryRun, jobId, keyDetail, keyRow, keysPage, releasePreview, text } from './fixtures';
import { setupUser } from './user';

const waiting = keyRow({ ownerState: 'waiting' });
const seen = { queue: 'sync', key: 'sync-task', ownerId: waiting.ownerId, generation: 7 };
const NO_JOBS = {
  all: 0,
  waiting: 0,
  prioritized: 0,
  delayed: 0,
  active: 0,
  waitingChildren: 0,
  completed: 0,
  failed: 0,
};
let host: FakeHost;

beforeEach(() => {
  localStorage.clear();
  location.hash = '#/keys';
  host = new FakeHost({
    keys: () => keysPage([waiting, keyRow({ key: 'other', ownerState: 'delayed' })]),
    key: () => keyDetail(waiting),
    releasePreview: () => releasePreview(waiting),
    releaseKey: () => done('Released `sync-task`.', { undo: { type: 'restoreKeys', keys: [seen] } }),
    restoreKeys: () => done('Restored `sync-task`.'),
    draft: (request) => draftView(request.seq ?? 0),
    addData: () => text('{}'),
    dryRun: () => dryRun,
    queues: () => ({ revision: 1, now: 0, rows: [] }),
    sendAdd: () => done('Replayed #812.', { seq: 813 }),
  });
});
afterEach(cleanup);

async function openRelease() {
  const user = setupUser();
  render(App);
  await waitFor(() => expect(live.canAct).toBe(true));
  await user.click((await screen.findAllByTestId('keys.row'))[0]!);
  await user.click(await screen.findByTestId('keys.release'));
  await screen.findByTestId('keys.release.preview');
  return user;
}

it('sends owner and generation as they were on the screen, and offers an undo', async () => {
  const user = await openRelease();
  await waitFor(() => expect(document.activeElement).toBe(screen.getByTestId('keys.release.confirm')));
  await user.click(screen.getByTestId('keys.release.confirm'));
  expect(host.sent('releaseKey')).toEqual([{ type: 'releaseKey', ...seen, ownerState: 'waiting' }]);
  await user.click(await screen.findByTestId('toast.offer'));
  await waitFor(() => expect(host.sent('restoreKeys')).toEqual([{ type: 'restoreKeys', keys: [seen] }]));
});

it('says so when the key changed, and releases it only after another look', async () => {
  const changed = { ...waiting, generation: 8, ownerId: jobId(0xd4e5f6) };
  const user = await openRelease();
  host.handlers.releaseKey = (request) => {
    host.handlers.releasePreview = () => releasePreview(changed);
    return request.generation === 8
      ? done('Released `sync-task`.')
      : done('This key changed while you looked.', { ok: false, code: 'changed' });
  };
  await user.click(screen.getByTestId('keys.release.confirm'));
  const notice = await screen.findByTestId('keys.release.changed');
  expect(notice.textContent).toContain('changed while you looked');
  await user.click(screen.getByTestId('keys.release.confirm'));
  expect(host.sent('releaseKey')).toHaveLength(1);
  await user.click(screen.getByTestId('keys.release.again'));
  await user.click(await screen.findByTestId('keys.release.confirm'));
  await waitFor(() => expect(host.sent('releaseKey').map((r) => r.generation)).toEqual([7, 8]));
});

it('the result of a slow release waits until a later dialog has closed', async () => {
  let finish = () => {};
  host.handlers.releaseKey = () => new Promise((resolve) => (finish = () => resolve(done('Released late.')))) as never;
  const user = await openRelease();
  await user.click(screen.getByTestId('keys.release.confirm'));
  await user.click(screen.getByTestId('keys.release.cancel'));
  eraseCopies(null, null);
  const cancel = await screen.findByTestId('saved.erase.cancel');
  const before = toasts.shown;
  finish();
  await waitFor(() => expect(toasts.shown).toBe(before + 1));
  expect(screen.queryByText('Released late.')).toBeNull();
  await user.click(cancel);
  await screen.findByText('Released late.');
});

it('a release still expects the copy that an earlier preview promised', async () => {
  host.handlers.key = () => ({ ...keyDetail(waiting), release: { ...releasePreview(waiting), wasSaving: true } });
  host.handlers.releasePreview = () => ({ ...releasePreview(waiting), wasSaving: false, text: 'Turned off.' });
  const user = await openRelease();
  await screen.findByText('Turned off.');
  await user.click(screen.getByTestId('keys.release.confirm'));
  expect(host.sent('releaseKey')[0]?.wasSaving).toBe(true);
});

it.each(['refs', 'matching'] as const)(
  'a bulk release by %s keeps the note and keys of its first preview',
  async (by) => {
    const keys = [{ ...seen, wasSaving: true }];
    const preview = { revision: 1, now: NOW, keys, changed: 0, groups: [], active: 0, sample: [], undoable: false };
    let previews = 0;
    host.handlers.keysPreview = () =>
      ++previews === 1
        ? { ...preview, note: 'First note.', outlook: null }
        : { ...preview, note: null, outlook: 'Refreshed.' };
    render(App);
    await screen.findAllByTestId('keys.row');
    bulk.keys = by === 'refs' ? { by, keys: [seen] } : { by, filter: '', chip: 'all' };
    await screen.findByText('First note.');
    host.hint();
    await screen.findByText('Refreshed.');
    await waitFor(() => expect(host.sent('keysPreview').at(-1)?.keys).toEqual({ by: 'refs', keys }));
    expect(screen.queryByText('First note.')).not.toBeNull();
    bulk.keys = null;
  },
);

it('a bulk release that fails clears the selection, so that the list is live again', async () => {
  const preview = { revision: 1, now: NOW, keys: [seen], changed: 0, groups: [], active: 0, sample: [] };
  host.handlers.keysPreview = () => ({ ...preview, undoable: false, note: null, outlook: null });
  host.handlers.releaseKeys = () => done('Stopped after an error.', { ok: false, code: 'notPossible' });
  const user = setupUser();
  render(App);
  await screen.findAllByTestId('keys.row');
  screen.getByTestId('keys.table').focus();
  await user.keyboard('{Control>}a{/Control}');
  await user.click(await screen.findByTestId('keys.bulk.release'));
  await screen.findByTestId('keys.bulk.copy');
  await user.click(screen.getByTestId('keys.bulk.dialog.confirm'));
  await waitFor(() => expect(screen.queryByTestId('keys.bulk')).toBeNull());
  bulk.keys = null;
});

it('puts the focus on Cancel when two jobs could run at once', async () => {
  host.handlers.key = () => keyDetail(keyRow());
  host.handlers.releasePreview = () => releasePreview(keyRow());
  await openRelease();
  await waitFor(() => expect(document.activeElement).toBe(screen.getByTestId('keys.release.cancel')));
});

it('says that a key ended while it was open', async () => {
  const user = setupUser();
  render(App);
  await user.click((await screen.findAllByTestId('keys.row'))[0]!);
  await screen.findByTestId('keys.release');
  host.handlers.key = () => {
    throw new HostError('notFound', 'No such key.');
  };
  host.hint();
  await screen.findByTestId('keys.gone');
  expect(screen.queryByTestId('keys.release')).toBeNull();
});

it('a word typed at the table releases nothing', async () => {
  const user = setupUser();
  render(App);
  await waitFor(() => expect(live.canAct).toBe(true));
  await screen.findAllByTestId('keys.row');
  screen.getByTestId('keys.table').focus();
  await user.keyboard('x');
  await waitFor(() => expect(document.activeElement).toBe(screen.getByTestId('keys.release.confirm')));
  await user.keyboard('ray 42{Enter}');
  expect(host.sent('releaseKey')).toEqual([]);
});

it('replays the last add after another look', async () => {
  const user = setupUser();
  render(App);
  await waitFor(() => expect(live.canAct).toBe(true));
  await user.click((await screen.findAllByTestId('keys.row'))[0]!);
  await user.click(await screen.findByTestId('keys.actions'));
  await user.click(await screen.findByTestId('keys.replay'));
  await user.click(await screen.findByTestId('composer.send'));
  await waitFor(() => expect(host.sent('sendAdd')[0]).toMatchObject({ origin: 812 }));
});

it('says that more job ids match than one removal takes', async () => {
  location.hash = '#/keys?chip=jobIds';
  const rows = Array.from({ length: 200 }, (_, i) => keyRow({ key: `order-${i}`, kind: 'jobId' }));
  host.handlers.keys = (request) => keysPage(rows, { total: 10_001, next: String(Number(request.after ?? 0) + 1) });
  host.handlers.jobsPreview = () => ({
    ...{ revision: 1, now: NOW, total: 10_000, possible: 10_000, keys: 0, sample: [], note: null, plan: 'p1' },
    counts: { ...NO_JOBS, all: 10_000, waiting: 10_000 },
  });
  const user = setupUser();
  render(App);
  await waitFor(() => expect(live.canAct).toBe(true));
  await screen.findAllByTestId('keys.row');
  screen.getByTestId('keys.table').focus();
  await user.keyboard('{Control>}aa{/Control}');
  await user.click(await screen.findByTestId('keys.bulk.removeJob'));
  const dialog = await screen.findByTestId('jobs.bulk.dialog');
  await waitFor(() => expect(dialog.textContent).toContain('Only the first 10,000 are included'));
  expect(host.sent('jobsPreview')[0]!.jobs).toMatchObject({ by: 'ids', ids: { length: 10_000 } });
});

it('offers no action while the broker is away', async () => {
  render(App);
  await screen.findAllByTestId('keys.row');
  host.link({ state: 'lost', since: Date.now(), attempts: 2 });
  const banner = await screen.findByTestId('banner.lost');
  expect(within(banner).getByText(/Reconnecting \(2\)/)).toBeTruthy();
  expect(live.canAct).toBe(false);
});

it('shows the time left as a minimum if the server does not report extensions', async () => {
  const rows = [
    keyRow({ key: 'running', ttlMs: 7_200_000, expiresAt: NOW + 3_590_000, ttlIsMinimum: true }),
    keyRow({ key: 'passed', expiresAt: NOW - 60_000, ttlIsMinimum: true }),
    keyRow({ key: 'exact', expiresAt: NOW - 60_000 }),
  ];
  host = new FakeHost({ keys: () => keysPage(rows) });
  render(App);
  const [running, passed, exact] = await screen.findAllByTestId('keys.row');
  await waitFor(() => expect(running!.textContent).toContain('≥ 59m'));
  expect(passed!.textContent).toContain('Unknown');
  expect(exact!.textContent).toContain('Expiring…');
});

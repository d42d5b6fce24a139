// Jobs: what is not possible says why, many at once are asked about first, an edit is compared before it is saved.
import { cleanup, render, screen, waitFor, within } from '@testing-library/svelte';
import { afterEach, beforeEach, expect, it } from 'vitest';
import App from '../App.svelte';
import { live } from '../lib/live.svelte';
import { eraseCopies } from '../lib/savedJobs';
import { toasts } from '../lib/toasts.svelte';
import { FakeHost } from './fakeHost';
import { NOW, done, jobDetail, jobId, jobRow, jobsPage, jobsPreview } from './fixtures';
import { setupUser } from './user';

const waiting = jobRow();
const active = jobRow({
  id: jobId(0xac7173),
  state: 'active',
  stalls: 2,
  holder: {
    name: 'mailer-1',
    client: 'node #3',
    pid: 4123,
    goneSince: null,
    leaseEndsAt: NOW + 18_000,
    leaseMs: 30_000,
    renewals: 4,
  },
});
let host: FakeHost;

beforeEach(() => {
  localStorage.clear();
  location.hash = '#/jobs';
  host = new FakeHost({
    jobs: () => jobsPage([active, waiting]),
    job: (request) => jobDetail(request.id === active.id ? active : waiting),
    jobsPreview: () =>
      jobsPreview([active, waiting], { possible: 1, keys: 1, note: '1 job will be skipped: The job is active.' }),
    bulkJobs: () =>
      done('Removed 1 job. 1 was left alone.', {
        leftAlone: [{ id: active.id, queue: '', reason: 'It is active: a worker has it.' }],
      }),
  });
});
afterEach(cleanup);

async function open() {
  const user = setupUser();
  render(App);
  await waitFor(() => expect(live.canAct).toBe(true));
  const rows = await screen.findAllByTestId('jobs.row');
  return { user, rows };
}

it('says who has an active job, and how often it lost its worker', async () => {
  const { user, rows } = await open();
  await user.click(rows[0]!);
  const holder = await screen.findByTestId('jobs.holder');
  expect(holder.textContent).toContain('mailer-1');
  expect(holder.textContent).toContain('node #3');
  expect(holder.textContent).toContain('PID 4123');
  expect(holder.textContent).toMatch(/of 30s, renewed 4 times/);
  expect(screen.getByTestId('jobs.stalls').textContent).toContain('2 times');
});

it('leaves out an action that is not possible, and gives the reason unless the state explains it', async () => {
  const { user, rows } = await open();
  await user.click(rows[0]!);
  await user.click(await screen.findByTestId('jobs.actions'));
  await user.click(await screen.findByTestId('jobs.unavailable'));
  expect(screen.queryByTestId('jobs.retry')).toBeNull();
  expect(screen.queryByTestId('jobs.unavailable.retry')).toBeNull();
  expect(screen.getByTestId('jobs.unavailable.return').textContent).toContain('The worker is still connected.');
});

it('a letter asks whether to retry, Enter does it, and the focus is back in the table', async () => {
  const failed = jobRow({ state: 'failed', finishedAt: NOW - 5000 });
  host.handlers.jobs = () => jobsPage([failed]);
  host.handlers.job = () => jobDetail(failed);
  host.handlers.jobsPreview = () => jobsPreview([failed]);
  host.handlers.retryJob = () => done('It waits again.');
  const { user } = await open();
  const table = screen.getByTestId('jobs.table');
  table.focus();
  // The list remembers the current row of an earlier test.
  await user.keyboard('{ArrowDown}');
  // An item that was opened by keyboard takes the focus; one that is opened for a question does not.
  await user.keyboard('{Enter}');
  await waitFor(() => expect(screen.getByTestId('jobs.drawer').contains(document.activeElement)).toBe(true));
  await user.keyboard('{Escape}');
  await waitFor(() => expect(document.activeElement).toBe(table));
  await user.keyboard('r');
  await waitFor(() => expect(document.activeElement).toBe(screen.getByTestId('jobs.retry.confirm')));
  await user.keyboard('{Enter}');
  await waitFor(() => expect(host.sent('retryJob')).toEqual([{ type: 'retryJob', id: failed.id, plan: 'p1' }]));
  await waitFor(() => expect(document.activeElement).toBe(table));
});

it('does not offer a retry that its plan would skip', async () => {
  const failed = jobRow({ state: 'failed', finishedAt: NOW - 5000 });
  const note = '1 job will be skipped: A deferred add has its ID.';
  host.handlers.jobs = () => jobsPage([failed]);
  host.handlers.job = () => jobDetail(failed);
  host.handlers.jobsPreview = () => jobsPreview([failed], { possible: 0, note });
  const { user } = await open();
  screen.getByTestId('jobs.table').focus();
  await user.keyboard('{Home}r');
  expect((await screen.findByTestId('jobs.retry.refusal')).textContent).toBe(note);
  await user.click(screen.getByTestId('jobs.retry.confirm'));
  expect(host.sent('retryJob')).toEqual([]);
});

it('counts the matches of a filter on the selected tab only', async () => {
  location.hash = '#/jobs?state=failed&q=timeout';
  const page = jobsPage([waiting], { total: 200 });
  host.handlers.jobs = () => ({ ...page, counts: { ...page.counts, all: 900, failed: 212 } });
  await open();
  expect(screen.getByTestId('jobs.chip.failed').textContent).toMatch(/Failed\s+200 of 212/);
  expect(screen.getByTestId('jobs.chip.all').textContent?.trim()).toBe('All');
});

it('many matches that nobody counted are offered without a number', async () => {
  host.handlers.jobs = () => jobsPage([active, waiting], { total: 2, counted: false, next: '2' });
  const { user, rows } = await open();
  await user.click(within(rows[0]!).getByTestId('jobs.check'));
  const all = await screen.findByTestId('jobs.bulk.all');
  expect(all.textContent?.trim()).toBe('Select all matches');
  await user.click(all);
  expect(screen.getByTestId('jobs.bulk.remove').textContent?.trim()).toBe('Remove all…');
});

it('many jobs are removed only after a question, and those left alone are listed', async () => {
  const { user, rows } = await open();
  for (const row of rows) await user.click(within(row).getByTestId('jobs.check'));
  await user.click(await screen.findByTestId('jobs.bulk.remove'));
  const dialog = await screen.findByTestId('jobs.bulk.dialog');
  await waitFor(() => expect(dialog.textContent).toContain('1 job will be skipped'));
  expect(document.activeElement).toBe(screen.getByTestId('jobs.bulk.dialog.cancel'));
  expect(host.sent('bulkJobs')).toEqual([]);
  const verb = screen.getByTestId('jobs.bulk.dialog.confirm');
  expect(verb.textContent).toBe('Remove 1 job');
  await user.click(verb);
  const createdAt = { [active.id]: active.createdAt, [waiting.id]: waiting.createdAt };
  expect(host.sent('bulkJobs')).toEqual([
    { type: 'bulkJobs', action: 'remove', jobs: { by: 'ids', ids: [active.id, waiting.id], createdAt }, plan: 'p1' },
  ]);
  const offer = await screen.findByTestId('toast.offer');
  await user.click(offer);
  const list = await screen.findByTestId('leftAlone');
  expect(within(list).getByTestId('leftAlone.item').textContent).toContain('It is active');
});

it('a change that fails halfway clears the selection, so that the list is live again', async () => {
  host.handlers.bulkJobs = () => done('Removed 1 job. Stopped after an error.', { ok: false, code: 'notPossible' });
  const { user, rows } = await open();
  for (const row of rows) await user.click(within(row).getByTestId('jobs.check'));
  await user.click(await screen.findByTestId('jobs.bulk.remove'));
  await waitFor(() => expect(screen.getByTestId('jobs.bulk.dialog.confirm').textContent).toBe('Remove 1 job'));
  await user.click(screen.getByTestId('jobs.bulk.dialog.confirm'));
  await screen.findByTestId('jobs.bulk.dialog.refresh');
  expect(screen.queryByTestId('jobs.bulk.remove')).toBeNull();
});

it('a shortcut applies to the selected rows, and not to the active row', async () => {
  const { user, rows } = await open();
  await user.click(within(rows[1]!).getByTestId('jobs.check'));
  screen.getByTestId('jobs.table').focus();
  await user.keyboard('{Home}{Delete}');
  await screen.findByTestId('jobs.bulk.dialog');
  expect(host.sent('jobsPreview')).toMatchObject([
    { type: 'jobsPreview', action: 'remove', jobs: { by: 'ids', ids: [waiting.id] } },
  ]);
});

it.each([[[waiting]], [[active, waiting]]])(
  'a shortcut works from the box that selects all rows (%#)',
  async (rows) => {
    host.handlers.jobs = () => jobsPage(rows);
    const { user } = await open();
    await user.click(screen.getByTestId('table.checkAll'));
    await user.keyboard('{Delete}');
    await waitFor(() => expect(host.sent('jobsPreview')).toMatchObject([{ action: 'remove' }]));
  },
);

it('a result about jobs without copies stays until it is closed', async () => {
  host.handlers.bulkJobs = () => done('Removed 1 job.', { detail: 'No copy was saved.', isWarning: true });
  await confirmRemoval();
  await waitFor(() =>
    expect(toasts.list.at(-1)).toMatchObject({ stayMs: 0, text: 'Removed 1 job. No copy was saved.' }),
  );
});

it('Z opens the preview that brings back the last removal', async () => {
  host.handlers.bulkJobs = () => done('Removed 1 job.', { savedChange: 'c1' });
  const user = await confirmRemoval();
  await screen.findByTestId('toast.offer');
  await user.keyboard('z');
  await waitFor(() => expect(host.sent('bringBackPreview')).toEqual([{ type: 'bringBackPreview', id: 'c1' }]));
});

it('the list takes the focus when the selection bar disappears', async () => {
  await confirmRemoval();
  await waitFor(() => expect(document.activeElement).toBe(screen.getByTestId('jobs.table')));
});

it('removed jobs cannot be selected, because no action applies to several', async () => {
  location.hash = '#/jobs?state=removed';
  await open();
  expect(screen.queryByTestId('jobs.check')).toBeNull();
});

async function confirmRemoval() {
  const { user, rows } = await open();
  for (const row of rows) await user.click(within(row).getByTestId('jobs.check'));
  await user.click(await screen.findByTestId('jobs.bulk.remove'));
  await user.click(await screen.findByRole('button', { name: 'Remove 1 job' }));
  return user;
}

it('a removal that skips jobs offers to bring back the others', async () => {
  const leftAlone = [{ id: active.id, queue: '', reason: 'The job is active.' }];
  host.handlers.bulkJobs = () => done('Removed 1 job.', { leftAlone, savedChange: 'c1' });
  const user = await confirmRemoval();
  await user.click(await screen.findByTestId('toast.offer'));
  await user.click(await screen.findByTestId('leftAlone.offer'));
  await waitFor(() => expect(host.sent('bringBackPreview')).toEqual([{ type: 'bringBackPreview', id: 'c1' }]));
});

it('a result with both an add and saved jobs offers to bring those back', async () => {
  host.handlers.bulkJobs = () => done('Replaced 1 job.', { seq: 7, savedChange: 'c1' });
  const user = await confirmRemoval();
  await user.click(await screen.findByTestId('toast.offer'));
  await waitFor(() => expect(host.sent('bringBackPreview')).toEqual([{ type: 'bringBackPreview', id: 'c1' }]));
});

it.each(['dialog', 'toast'])('a slow removal can be stopped from its %s', async (where) => {
  let finish = () => {};
  host.handlers.bulkJobs = () => new Promise((resolve) => (finish = () => resolve(done('Removed 7 jobs.')))) as never;
  host.handlers.changeProgress = () => ({ text: '7 done so far.', bytes: 14, complete: true });
  const user = await confirmRemoval();
  if (where === 'toast') await user.click(screen.getByTestId('jobs.bulk.dialog.cancel'));
  await screen.findByText(/7 done so far/);
  expect(host.sent('stopChange')).toEqual([]);
  await user.click(await screen.findByText('Stop'));
  expect(host.sent('stopChange')[0]).toEqual({ type: 'stopChange', of: 'p1' });
  await screen.findByText(/Stopping after the current step/);
  finish();
  await waitFor(() => expect(screen.queryByText(/Stopping/)).toBeNull());
});

it('a stopped removal closes its dialog, and is not an error', async () => {
  host.handlers.bulkJobs = () => done('Removed 7 jobs.', { ok: false, code: 'stopped', savedChange: 'c1' });
  await confirmRemoval();
  await waitFor(() => expect(screen.queryByTestId('jobs.bulk.dialog')).toBeNull());
  await waitFor(() =>
    expect(toasts.list.at(-1)).toMatchObject({
      kind: 'done',
      text: 'Removed 7 jobs.',
      offer: { label: 'Bring back…' },
    }),
  );
});

it('a job from the add log offers to bring back its whole removal', async () => {
  host.handlers.jobs = () => jobsPage([jobRow({ state: 'gone', removed: { at: NOW, seq: 3, change: 'c1' } })]);
  location.hash = '#/jobs?state=removed';
  const { user, rows } = await open();
  await user.pointer({ keys: '[MouseRight]', target: rows[0]! });
  await user.click(await screen.findByText('Bring back all removed with it…'));
  await waitFor(() => expect(host.sent('bringBackPreview')).toEqual([{ type: 'bringBackPreview', id: 'c1' }]));
});

it.each([true, false])('the list says if a copy may come from another server (same: %s)', async (isSameServer) => {
  const copy = { id: 'saved:1', isConfirmed: true, isSameServer };
  host.handlers.jobs = () => jobsPage([jobRow({ removed: { at: NOW, seq: 0, copy } })]);
  location.hash = '#/jobs?state=removed';
  await open();
  expect(screen.queryByText(/Cannot confirm that all of these copies/) === null).toBe(isSameServer);
});

it('the empty list of one change says why it has no copies', async () => {
  host.handlers.jobs = () => ({ ...jobsPage([]), missingCopies: 'The change has no saved copies.' });
  location.hash = '#/jobs?state=removed&change=c1';
  render(App);
  await screen.findByText('The change has no saved copies.');
  expect(screen.queryByText('The add log has no removed jobs.')).toBeNull();
});

it('the list menu has the actions on copies while a drawer hides their buttons', async () => {
  host.handlers.jobs = () => ({ ...jobsPage([waiting]), savedChange: 'c1', canBringBack: true });
  location.hash = `#/jobs?state=removed&open=${waiting.id}`;
  const { user } = await open();
  await user.click(screen.getByTestId('jobs.more'));
  await screen.findByTestId('jobs.more.eraseCopies');
  await user.click(screen.getByTestId('jobs.more.bringBackLast'));
  await waitFor(() => expect(host.sent('bringBackPreview')).toEqual([{ type: 'bringBackPreview', id: 'c1' }]));
});

it('the result of a slow removal waits until a later dialog has closed', async () => {
  let finish = () => {};
  host.handlers.bulkJobs = () => new Promise((resolve) => (finish = () => resolve(done('Removed 7 jobs.')))) as never;
  const user = await confirmRemoval();
  await user.click(screen.getByTestId('jobs.bulk.dialog.cancel'));
  await screen.findByText(/Still running: Remove 1 job/);
  eraseCopies(null, null);
  const cancel = await screen.findByTestId('saved.erase.cancel');
  const before = toasts.shown;
  finish();
  await waitFor(() => expect(toasts.shown).toBe(before + 1));
  expect(screen.queryByText('Removed 7 jobs.')).toBeNull();
  await user.click(cancel);
  await screen.findByText('Removed 7 jobs.');
});

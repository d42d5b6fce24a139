// The log of adds by keyboard, filter and pause.
import { cleanup, render, screen, waitFor } from '@testing-library/svelte';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import App from '../App.svelte';
import { live } from '../lib/live.svelte';
import { HostError } from '../platform';
import { FakeHost } from './fakeHost';
import { addDetail, addRow, addsPage, done, draftView, dryRun, overview, text } from './fixtures';
import { setupUser } from './user';

let rows = [3, 2, 1].map((seq) => addRow({ seq, idText: `user-${seq}` }));
let host: FakeHost;

beforeEach(() => {
  localStorage.clear();
  location.hash = '#/adds';
  rows = [3, 2, 1].map((seq) => addRow({ seq, idText: `user-${seq}` }));
  host = new FakeHost({
    adds: (request) => {
      if (request.filter === 'queue:') throw new HostError('badFilter', 'A value is missing after "queue:".');
      return addsPage(request.limit === 0 ? [] : rows.filter((row) => row.idText.includes(request.filter)));
    },
    add: (request) => addDetail(rows.find((row) => row.seq === request.seq)!),
    draft: (request) => draftView(request.seq ?? 0),
    addData: () => text('{}'),
    dryRun: () => dryRun,
    queues: () => ({ revision: 1, now: 0, rows: [] }),
    sendAdd: () => done('Replayed #2: returned.', { seq: 4 }),
  });
});
afterEach(cleanup);

const shown = () => screen.getAllByTestId('adds.row').map((row) => row.dataset.seq);

it('arrows and letters move, Enter opens, Esc closes and gives the focus back', async () => {
  const user = setupUser();
  render(App);
  await screen.findAllByTestId('adds.row');
  await waitFor(() => expect(live.canAct).toBe(true));
  const table = screen.getByTestId('adds.table');
  expect(document.activeElement).toBe(table);
  await user.keyboard('{ArrowDown}{ArrowDown}');
  expect(screen.queryByTestId('adds.drawer')).toBeNull();
  await user.keyboard('jk{Enter}');
  const drawer = await screen.findByTestId('adds.drawer');
  await waitFor(() => expect(drawer.contains(document.activeElement)).toBe(true));
  expect(location.hash).toContain('open=2');
  await screen.findByTestId('adds.why');
  await user.keyboard('{Escape}');
  await waitFor(() => expect(screen.queryByTestId('adds.drawer')).toBeNull());
  expect(document.activeElement).toBe(table);
});

it('a letter sends nothing, a typed word neither: R, then Enter replays', async () => {
  const user = setupUser();
  render(App);
  await screen.findAllByTestId('adds.row');
  await waitFor(() => expect(live.canAct).toBe(true));
  await user.keyboard('{ArrowDown}{ArrowDown}r');
  await waitFor(() => expect(document.activeElement).toBe(screen.getByTestId('composer.send')));
  await user.keyboard('efund 42{Enter}');
  expect(host.sent('sendAdd')).toEqual([]);
  await user.keyboard('{Escape}');
  await waitFor(() => expect(screen.queryByTestId('composer')).toBeNull());
  screen.getByTestId('adds.table').focus();
  await user.keyboard('r');
  await waitFor(() => expect(document.activeElement).toBe(screen.getByTestId('composer.send')));
  await user.keyboard('{Enter}');
  await waitFor(() => expect(host.sent('sendAdd')).toHaveLength(1));
  expect(host.sent('sendAdd')[0]).toMatchObject({ origin: 2, queue: 'sync' });
});

it('an empty log beside existing jobs does not ask to connect a client', async () => {
  host.handlers.adds = () => addsPage([]);
  host.handlers.overview = () => overview({ counts: { ...overview().counts, adds: 0, logged: 0 } });
  render(App);
  await waitFor(() => expect(screen.getByTestId('adds.empty').textContent).toMatch(/The add log is empty/));
});

it('the filter is asked of the broker; a mistake is marked and shows no rows', async () => {
  const user = setupUser();
  render(App);
  await screen.findAllByTestId('adds.row');
  const box = screen.getByTestId('adds.filter');
  await user.type(box, 'user-2');
  await waitFor(() => expect(shown()).toEqual(['2']));
  await user.clear(box);
  await user.type(box, 'queue:');
  await waitFor(() => expect(box.getAttribute('aria-invalid')).toBe('true'));
  expect(screen.queryAllByTestId('adds.row')).toEqual([]);
  expect(location.hash).toContain('q=queue');
});

it('paused means that no row changes', async () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'], shouldAdvanceTime: true });
  render(App);
  await screen.findAllByTestId('adds.row');
  const user = setupUser();
  await user.keyboard('l');
  expect(live.paused).toBe(true);
  rows = [addRow({ seq: 4 }), ...rows];
  host.hint();
  await vi.advanceTimersByTimeAsync(2_000);
  expect(shown()).toEqual(['3', '2', '1']);
  await user.keyboard('l');
  await waitFor(() => expect(shown()).toEqual(['4', '3', '2', '1']));
});

it('letters typed into the filter are text', async () => {
  const user = setupUser();
  render(App);
  await screen.findAllByTestId('adds.row');
  await user.keyboard('/');
  await user.keyboard('all');
  expect((screen.getByTestId('adds.filter') as HTMLInputElement).value).toBe('all');
  expect(live.paused).toBe(false);
});

it('an empty log says how to fill it, a filtered one how to see it again', async () => {
  host.handlers.adds = () => addsPage([]);
  host.handlers.overview = () =>
    overview({ counts: { adds: 0, logged: 0, keys: 0, jobs: 0, queues: 0, schedules: 0, clients: 0, attention: 0 } });
  render(App);
  await waitFor(() =>
    expect(screen.getByTestId('adds.empty').textContent).toContain('Connect a client to 127.0.0.1:6789'),
  );
  host.handlers.adds = () => addsPage([], { total: 0, hidden: 12_400 });
  await setupUser().type(screen.getByTestId('adds.filter'), 'nothing');
  await waitFor(() =>
    expect(screen.getByTestId('adds.empty').textContent).toContain('The filter is hiding 12,400 adds'),
  );
  host.handlers.adds = () =>
    addsPage([], { total: 0, hidden: 12_400, next: '1', note: 'Searched 10,000 of 12,400 adds.' });
  await setupUser().type(screen.getByTestId('adds.filter'), '2');
  await waitFor(() => expect(screen.getByTestId('adds.empty').textContent).toContain('in the data that was scanned'));
  expect(screen.getByTestId('adds.empty').textContent).not.toContain('The filter is hiding');
});

it('the drawer of a duplicate shows both source lines as text, and a click copies one', async () => {
  const user = setupUser();
  const lines = { callers: [{ file: '<b>webhook.ts', line: 41 }], firstCallers: [{ file: 'checkout.ts', line: 88 }] };
  host = new FakeHost({ adds: () => addsPage(rows), add: () => ({ ...addDetail(rows[0]!), ...lines }) });
  location.hash = '#/adds?open=3';
  render(App);
  expect((await screen.findByTestId('adds.callers')).textContent).toContain('<b>webhook.ts:41');
  await user.click(screen.getByText('checkout.ts:88'));
  expect(await navigator.clipboard.readText()).toBe('checkout.ts:88');
});

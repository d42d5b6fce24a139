// Looking elsewhere: one address leads there, a password stays nowhere, nothing is changed without leave, and trouble is told.
import { cleanup, render, screen, waitFor } from '@testing-library/svelte';
import userEvent from '@testing-library/user-event';
import { afterEach, beforeEach, expect, it } from 'vitest';
import App from '../App.svelte';
import { live } from '../lib/live.svelte';
import { places, redactSaved } from '../lib/places.svelte';
import { route } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';
import { HostError } from '../platform';
import { FakeHost } from './fakeHost';
import { done, keyDetail, keyRow, keysPage, overview, placeView, releasePreview } from './fixtures';

const ADDRESS = 'redis://shop:6380';
const stuck = keyRow({
  key: 'nightly',
  queue: 'reports',
  ownerId: 'reports/8123',
  ownerState: 'gone',
  ttlMs: null,
  expiresAt: null,
  holder: 'Stuck: job 8123 is gone.',
  lastDecision: null,
  attention: [{ code: 'owner_missing', severity: 'error', title: 'Stuck', text: '', since: null, healsAt: null }],
});
let host: FakeHost;
/** What the place says of itself. */
let there = placeView();
/** Whether a request is for the place. */
const isThere = (request: object) => 'at' in request && request.at === ADDRESS;

beforeEach(() => {
  localStorage.clear();
  places.recent = [];
  location.hash = '#/keys';
  there = placeView({ stuck: { keys: 1, releasable: 1, title: '1 key is stuck.', text: '' } });
  host = new FakeHost({
    overview: (request) => overview(isThere(request) ? { place: there, staleAt: there.idle ? 0 : null } : {}),
    places: () => ({ asked: null, allowed: true }),
    parseAddress: ({ address }) => ({ address: ADDRESS, hasSecret: address.includes('s3cret'), link: null }),
    openPlace: () => ({ address: ADDRESS, title: there.title }),
    look: () => ({ revision: 2, now: 0, againMs: 60_000 }),
    keys: (request) => keysPage(isThere(request) ? [stuck] : [keyRow()]),
    key: () => keyDetail(stuck, { release: releasePreview(stuck, { undoable: false }), lastAdds: [] }),
    releasePreview: () => releasePreview(stuck, { undoable: false }),
    allowChanges: ({ allowed }) => {
      there = { ...there, mayChange: allowed };
      return done('Changes are allowed.');
    },
    releaseKey: () => done('Released `nightly`.'),
  });
});
afterEach(() => {
  cleanup();
  for (const toast of [...toasts.list]) toasts.close(toast.id);
});

async function connect() {
  const user = userEvent.setup();
  render(App);
  await waitFor(() => expect(places.allowed).toBe(true));
  await user.keyboard('{Control>}o{/Control}');
  await user.click(await screen.findByTestId('connect.address'));
  await user.paste('redis://:s3cret@shop:6380');
  await user.click(screen.getByTestId('connect.look'));
  await waitFor(() => expect(live.overview?.place).toBeTruthy());
  return user;
}

it('removes a password from a saved address and keeps its other settings', async () => {
  places.recent = [{ address: `${ADDRESS}?password=s3cret`, title: '', production: false }];
  await redactSaved();
  expect(JSON.parse(localStorage.getItem('onceover.places') ?? '')).toMatchObject([
    { address: ADDRESS, production: false },
  ]);
});

it('removes a password from a bookmarked address', async () => {
  route.place = { at: `${ADDRESS}?password=s3cret`, screen: 'keys', params: {} };
  await redactSaved();
  expect(location.hash).toBe(`#/at/${encodeURIComponent(ADDRESS)}/keys`);
});

it('goes there, says so everywhere, and keeps no password', async () => {
  await connect();
  expect(host.sent('openPlace')).toEqual([{ type: 'openPlace', address: 'redis://:s3cret@shop:6380', password: null }]);
  expect(location.hash).toBe(`#/at/${encodeURIComponent(ADDRESS)}/keys`);
  expect(document.title).toBe('Production · Onceover');
  expect(screen.getByTestId('header.place').textContent).toBe(ADDRESS);
  expect(JSON.stringify(localStorage) + location.href).not.toContain('s3cret');
  expect((await screen.findByTestId('keys.stuck')).textContent).toContain('1 key is stuck.');
  expect(screen.queryByTestId('nav.clients')).toBeNull();
});

it('does not present an incomplete list as complete', async () => {
  there = placeView({ stuck: null, incomplete: [{ list: 'keys', text: 'The key list is incomplete.' }] });
  await connect();
  expect((await screen.findByTestId('banner.incomplete')).textContent).toContain('The key list is incomplete.');
  expect(screen.queryByTestId('keys.pass')).toBeNull();
  expect(screen.getByTestId('nav.keys').textContent).toMatch(/[?+]/);
});

it('asks before the first change, in the same question, and leads back', async () => {
  const user = await connect();
  await user.click((await screen.findAllByTestId('keys.row'))[0]!);
  await user.click(await screen.findByTestId('keys.release'));
  expect((await screen.findByTestId('allow.note')).textContent).toContain('This connection is read-only');
  await user.click(screen.getByTestId('keys.release.confirm'));
  await waitFor(() => expect(host.sent('releaseKey')).toHaveLength(1));
  expect(host.sent('allowChanges')[0]).toMatchObject({ at: ADDRESS, allowed: true, forMs: 900_000 });
  expect(host.sent('releaseKey')[0]).toMatchObject({ at: ADDRESS, key: 'nightly' });
  await user.click(screen.getByTestId('footer.home'));
  await waitFor(() => expect(screen.getByTestId('header.address').textContent).toBe('127.0.0.1:6789'));
  expect(host.sent('allowChanges').at(-1)).toMatchObject({ at: ADDRESS, allowed: false });
});

it('keeps what was seen while nobody answers there', async () => {
  await connect();
  await screen.findByTestId('keys.row');
  there = { ...there, trouble: { since: 0, text: 'Nothing listens there.', away: true, password: false } };
  live.refreshAll();
  expect((await screen.findByTestId('banner.away')).textContent).toContain('Not connected to Production');
  expect(live.canAct).toBe(false);
  expect(screen.getAllByTestId('keys.row')).toHaveLength(1);
  there = { ...there, trouble: null };
  live.refreshAll();
  await waitFor(() => expect(screen.queryByTestId('banner.away')).toBeNull());
});

it('asks for a password where one is wanted', async () => {
  host.handlers.openPlace = ({ password }) => {
    if (password !== 'right') throw new HostError('password', 'The server wants a password.');
    return { address: ADDRESS, title: there.title };
  };
  await connectTo('shop:6380');
  expect((await screen.findByTestId('connect.error')).textContent).toContain('wants a password');
  const user = userEvent.setup();
  await user.type(await screen.findByTestId('connect.password'), 'right');
  await user.click(screen.getByTestId('connect.look'));
  await waitFor(() => expect(live.overview?.place).toBeTruthy());
});

async function connectTo(address: string) {
  const user = userEvent.setup();
  location.hash = '#/connect';
  render(App);
  await user.click(await screen.findByTestId('connect.address'));
  await user.paste(address);
  await user.click(screen.getByTestId('connect.look'));
}

it('does not refresh the screen of an idle connection until asked to', async () => {
  there = { ...there, idle: true };
  await connect();
  const count = (type: string) => host.requests.filter((request) => request.type === type && isThere(request)).length;
  await screen.findByTestId('keys.row');
  live.refreshAll();
  const [pulse, overviews] = [live.pulse, count('overview')];
  await waitFor(() => expect(count('overview')).toBeGreaterThan(overviews), { timeout: 30_000 });
  expect(live.pulse).toBe(pulse);
  live.refreshAll();
  expect(live.pulse).toBe(pulse + 1);
});

it('treats a place as production until somebody says No', async () => {
  const user = await connect();
  await user.click(await screen.findByTestId('production.no'));
  expect(document.title).toBe(`${ADDRESS} · Onceover`);
  expect(screen.queryByTestId('banner.production')).toBeNull();
  expect(JSON.parse(localStorage.getItem('onceover.places') ?? '')).toMatchObject([{ production: false }]);
});

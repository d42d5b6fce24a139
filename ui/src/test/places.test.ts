// Looking elsewhere: one address leads there, a password stays nowhere, nothing is changed without leave, and trouble is told.
import { cleanup, render, screen, waitFor } from '@testing-library/svelte';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import App from '../App.svelte';
import type { SavedConnection } from '../bindings/SavedConnection';
import type { ServerFields } from '../bindings/ServerFields';
import { connectionDialogs } from '../connections/dialog.svelte';
import { startConnections } from '../connections/open.svelte';
import { live } from '../lib/live.svelte';
import { allowChanges, isLookingOnly, lookOnly, places } from '../lib/places.svelte';
import { route } from '../lib/route.svelte';
import { HostError } from '../platform';
import { FakeHost } from './fakeHost';
import { done, keyDetail, keyRow, keysPage, overview, placeView, releasePreview } from './fixtures';
import { setupUser } from './user';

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
const SERVER: ServerFields = {
  url: ADDRESS,
  serverType: 'bullmq',
  tls: false,
  caFile: null,
  certFile: null,
  keyFile: null,
  serverName: null,
  insecure: false,
  fingerprint: null,
};
const SHOP: SavedConnection = {
  id: 'shop',
  name: 'Shop',
  environment: 'production',
  readOnly: true,
  address: ADDRESS,
  location: 'shop:6380',
  label: 'BullMQ',
  server: SERVER,
  inKeychain: false,
};
let saved: SavedConnection[];
let host: FakeHost;
/** What the place says of itself. */
let there = placeView();
/** Whether a request is for the place. */
const isThere = (request: object) => 'at' in request && request.at === ADDRESS;

const opened = () => ({ address: ADDRESS, title: there.title, server: SERVER, mayChange: false });

beforeEach(() => {
  localStorage.clear();
  saved = [SHOP];
  location.hash = '#/keys';
  there = placeView({ stuck: { keys: 1, releasable: 1, title: '1 key is stuck.', text: '' } });
  host = new FakeHost({
    overview: (request) => overview(isThere(request) ? { place: there, staleAt: there.idle ? 0 : null } : {}),
    places: () => ({ asked: null, allowed: true }),
    savedConnections: () => ({ connections: saved, warning: null, persistent: true }),
    parseAddress: ({ address }) => ({
      address: ADDRESS,
      hasSecret: address.includes('s3cret'),
      link: null,
      server: SERVER,
    }),
    buildAddress: ({ server }) => ({ address: ADDRESS, hasSecret: false, link: null, server }),
    openPlace: opened,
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
afterEach(cleanup);

async function start() {
  const user = setupUser();
  render(App);
  await waitFor(() => expect(places.loaded).toBe(true));
  return user;
}

async function connect() {
  const user = await start();
  await user.keyboard('{Control>}k{/Control}');
  await user.click(await screen.findByText('Connect to Shop'));
  await waitFor(() => expect(live.overview?.place).toBeTruthy());
  return user;
}

async function paste(address: string) {
  const user = await start();
  await user.keyboard('{Control>}o{/Control}');
  await user.click(await screen.findByTestId('connect.address'));
  await user.paste(address);
  await screen.findByTestId('connect.concealed');
  return user;
}

/** Starts the app, and presses Ctrl+O before any request has returned. */
function startWithShortcut() {
  Object.assign(places, { allowed: false, loaded: false });
  render(App);
  dispatchEvent(new KeyboardEvent('keydown', { key: 'o', ctrlKey: true }));
}

it.each([null, ADDRESS])('opens the dialog for a Ctrl+O during startup, with the startup server %s', async (asked) => {
  location.hash = '';
  host.handlers.places = () => ({ asked, allowed: true });
  startWithShortcut();
  await waitFor(() => expect(route.place.at ?? null).toBe(asked));
  expect(await screen.findByTestId('connect.address')).toBeTruthy();
});

it('ignores a Ctrl+O during startup if connecting is not allowed', async () => {
  host.handlers.places = () => ({ asked: null, allowed: false });
  startWithShortcut();
  await waitFor(() => expect(places.loaded).toBe(true));
  expect(connectionDialogs.editor).toBeNull();
});

it('keeps the old list in the browser until the host has stored it', async () => {
  localStorage.setItem('onceover.places', JSON.stringify([{ address: ADDRESS, title: '', production: false }, null]));
  host.handlers.importConnections = () => ({ connections: saved, warning: null, persistent: false });
  await startConnections(true);
  expect(host.sent('importConnections')[0]?.connections).toEqual([{ address: ADDRESS, title: '', production: false }]);
  expect(localStorage.getItem('onceover.places')).toContain(ADDRESS);
});

it('removes a password from a bookmarked address', async () => {
  route.place = { at: `${ADDRESS}?password=s3cret`, screen: 'keys', params: {} };
  await startConnections(true);
  expect(location.hash).toBe(`#/at/${encodeURIComponent(ADDRESS)}/keys`);
});

it('goes there, says so everywhere, and keeps no password', async () => {
  saved = [];
  host.handlers.saveConnection = () => {
    saved = [SHOP];
    return { connection: SHOP, opened: opened(), problem: null, warning: null };
  };
  const user = await paste('redis://:s3cret@shop:6380');
  expect(screen.getByTestId<HTMLInputElement>('connect.address').value).toBe(ADDRESS);
  await user.click(screen.getByTestId('connect.look'));
  await waitFor(() => expect(live.overview?.place).toBeTruthy());
  expect(host.sent('saveConnection')).toMatchObject([
    { connect: true, draft: { pasted: 'redis://:s3cret@shop:6380', environment: 'production', readOnly: true } },
  ]);
  expect(location.hash).toBe(`#/at/${encodeURIComponent(ADDRESS)}/keys`);
  expect(document.title).toBe('Shop · Onceover');
  expect(screen.getByTestId('header.place').textContent).toBe('Shop');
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

it('ignores an overview that was read before a change of permission and arrives after it', async () => {
  await connect();
  const rpc = host.rpc.bind(host);
  const held: (() => void)[] = [];
  host.rpc = (request) => {
    const response = rpc(request);
    return request.type === 'overview' ? new Promise((resolve) => held.push(() => resolve(response))) : response;
  };
  const deliver = async () => {
    held.shift()!();
    await new Promise((resolve) => setTimeout(resolve));
  };
  for (const change of [allowChanges, lookOnly]) {
    await waitFor(() => {
      live.refreshAll();
      expect(held).toHaveLength(1);
    });
    await change();
    await deliver();
    expect(isLookingOnly()).toBe(change === lookOnly);
    // The outdated overview is requested again.
    await deliver();
    expect(isLookingOnly()).toBe(change === lookOnly);
  }
  host.rpc = rpc;
});

it('keeps what was seen while nobody answers there', async () => {
  await connect();
  await screen.findByTestId('keys.row');
  const footer = screen.getByTestId('footer.place');
  expect(footer.outerHTML).toContain('tone-ok');
  expect(footer.outerHTML).not.toContain('tone-danger');
  there = { ...there, trouble: { since: 0, text: 'Nothing listens there.', away: true, password: false } };
  live.refreshAll();
  expect((await screen.findByTestId('banner.away')).textContent).toContain('Not connected to Shop');
  expect(footer.textContent).toContain('Not connected');
  expect(footer.outerHTML).toContain('tone-danger');
  expect(live.canAct).toBe(false);
  expect(screen.getAllByTestId('keys.row')).toHaveLength(1);
  there = { ...there, trouble: null };
  live.refreshAll();
  await waitFor(() => expect(screen.queryByTestId('banner.away')).toBeNull());
});

it('offers a password prompt instead of command-line advice when a login fails', async () => {
  await connect();
  await screen.findByTestId('keys.row');
  there = { ...there, trouble: { since: 0, text: 'Set REDISCLI_AUTH', away: true, password: true } };
  live.refreshAll();
  await screen.findByTestId('banner.away.password');
  expect(screen.getByTestId('banner.away').textContent).toContain('The password or token is missing or was rejected.');
  expect(screen.getByTestId('banner.away').textContent).not.toContain('REDISCLI_AUTH');
});

it('resumes a paused remote queue from the alert on its key', async () => {
  const row = keyRow({
    attention: [{ code: 'paused', severity: 'info', title: 'Queue paused', text: '', since: null, healsAt: null }],
  });
  there = { ...there, mayChange: true, capabilities: { ...there.capabilities, pause: there.capabilities.keys } };
  host.handlers.keys = () => keysPage([row]);
  host.handlers.key = () => keyDetail(row);
  host.handlers.resumeQueue = () => done('Resumed.');
  const user = await connect();
  await user.click(await screen.findByTestId('keys.row'));
  await user.click(await screen.findByTestId('attention.resume'));
  const confirm = await screen.findByTestId('queues.resume.dialog.confirm');
  expect(host.sent('resumeQueue')).toEqual([]);
  await user.click(confirm);
  await waitFor(() => expect(host.sent('resumeQueue')).toMatchObject([{ at: ADDRESS, queue: row.queue }]));
});

it('asks only for the password of a saved connection, and stays where it is until then', async () => {
  host.handlers.openPlace = ({ password }) => {
    if (password !== 'right') throw new HostError('password', 'The server requires a password.');
    return opened();
  };
  const user = await start();
  await user.keyboard('{Control>}k{/Control}');
  await user.click(await screen.findByText('Connect to Shop'));
  await user.type(await screen.findByTestId('password.input'), 'right');
  expect(location.hash).toBe('#/keys');
  await user.click(screen.getByTestId('password.confirm'));
  await waitFor(() => expect(live.overview?.place).toBeTruthy());
});

it('offers the keychain and a file picker in the desktop app', async () => {
  saved = [];
  const ask = () => Promise.resolve({ canKeep: false, log: [], path: '/etc/ca.pem' });
  Object.assign(host, { shell: { ask, onClosing: () => () => undefined } });
  host.handlers.keychainStatus = () => ({ supported: true, available: true, reason: null });
  host.handlers.parseAddress = () => {
    return { address: ADDRESS, hasSecret: true, link: null, server: { ...SERVER, tls: true, caFile: 'old.pem' } };
  };
  host.handlers.testConnection = ({ draft }) => ({ server: draft.server, success: null, problem: null });
  const user = await paste('rediss://:s3cret@shop:6380?cacert=old.pem');
  await user.click(screen.getByTestId('connect.keychain'));
  await user.click(screen.getByLabelText('Browse for CA file'));
  await user.click(screen.getByTestId('connect.test'));
  await waitFor(() => expect(host.sent('testConnection')).toHaveLength(1));
  expect(host.sent('testConnection')[0]?.draft).toMatchObject({ useKeychain: true, server: { caFile: '/etc/ca.pem' } });
});

it('does not refresh the screen of an idle connection until asked to', async () => {
  // An idle screen is refreshed once a minute.
  vi.useFakeTimers({ toFake: ['Date'] });
  there = { ...there, idle: true };
  await connect();
  const count = (type: string) => host.requests.filter((request) => request.type === type && isThere(request)).length;
  await screen.findByTestId('keys.row');
  live.refreshAll();
  const [pulse, overviews] = [live.pulse, count('overview')];
  await waitFor(() => expect(count('overview')).toBeGreaterThan(overviews));
  expect(live.pulse).toBe(pulse);
  live.refreshAll();
  expect(live.pulse).toBe(pulse + 1);
});

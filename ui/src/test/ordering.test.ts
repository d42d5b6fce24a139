// Responses that arrive late or out of order.
import { afterEach, beforeEach, expect, it, onTestFinished, vi } from 'vitest';
import type { Request } from '../bindings/Request';
import { Detail } from '../lib/detail.svelte';
import { ask, live } from '../lib/live.svelte';
import { Pager, type Page } from '../lib/pager.svelte';
import { goAt, LOCAL, route } from '../lib/route.svelte';
import { HostError } from '../platform';
import { compareInPlayground } from '../playground/compare';
import { FakeHost } from './fakeHost';
import { overview } from './fixtures';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const settle = () => vi.advanceTimersByTimeAsync(0);

it('shows an item whose refreshes outpace the server, but never an older state or another item', async () => {
  const detail = new Detail<number>();
  const respond: (() => void)[] = [];
  for (const n of [0, 1, 2, 3]) {
    void detail.load(() => new Promise((resolve) => respond.push(() => resolve(n))), n <= 1);
  }
  const shown = [];
  for (const n of [0, 2, 1, 3]) {
    respond[n]!();
    await settle();
    shown.push(detail.value);
  }
  expect(shown).toEqual([null, 2, 2, 3]);
});

/** Returns a loaded pager over an endless list with one row per page. */
async function endlessPager(query: () => string) {
  const pager = new Pager<string, Page<string>>((after) =>
    Promise.resolve({ rows: [`${query()}${Number(after)}`], next: String(Number(after) + 1), hidden: 0 }),
  );
  pager.reset();
  await settle();
  return pager;
}

it('drops the rows of the previous query although a refresh follows the change', async () => {
  let query = 'old';
  const pager = await endlessPager(() => query);
  pager.grow();
  await settle();
  pager.refresh(0, 0);
  query = 'new';
  pager.reset();
  pager.refresh(0, 0);
  await settle();
  expect(pager.rows).toEqual(['new0']);
});

it('loads the next page between two refreshes', async () => {
  const pager = await endlessPager(() => 'row');
  pager.refresh(0, 0);
  pager.grow();
  pager.refresh(0, 0);
  await settle();
  expect(pager.rows).toEqual(['row0', 'row1']);
});

/** Switches to a server that does not respond. Returns the functions that fail its requests. */
async function visitSilentServer(host: FakeHost) {
  const rpc = host.rpc.bind(host);
  const pending: ((reason: Error) => void)[] = [];
  host.rpc = <R extends Request>(request: R) =>
    'at' in request ? new Promise<never>((_, reject) => pending.push(reject)) : rpc(request);
  onTestFinished(live.start());
  await visit(LOCAL);
  await visit('redis://silent:6379');
  return pending;
}

async function visit(address: string) {
  goAt(address, 'keys');
  live.move();
  await settle();
}

it('stays open when a poll from before the connection was opened fails', async () => {
  const early = [...(await visitSilentServer(new FakeHost({})))];
  expect(early).toHaveLength(2);
  live.opened();
  early.forEach((reject) => reject(new HostError('notOpen', 'Not open.')));
  await settle();
  expect(live.closed).toBe(false);
});

it('does not wait for the overview of a server that it has left', async () => {
  const host = new FakeHost({});
  await visitSilentServer(host);
  host.handlers.overview = () => ({ ...overview(), revision: 77 });
  await visit(LOCAL);
  expect(live.overview?.revision).toBe(77);
});

it('delivers rows only with the first overview, which decides what they allow', async () => {
  const host = new FakeHost({ queues: () => ({ revision: 1, now: 0, rows: [] }) });
  const rpc = host.rpc.bind(host);
  host.rpc = (request) =>
    new Promise((resolve) => setTimeout(() => resolve(rpc(request)), request.type === 'overview' ? 100 : 0));
  onTestFinished(live.start());
  await visit('redis://slow:6379');
  const canAct = ask({ type: 'queues' }).then(() => live.canAct);
  await vi.advanceTimersByTimeAsync(100);
  expect(await canAct).toBe(true);
});

it('sends a connection one copy of a query at a time', async () => {
  const host = new FakeHost({ queues: () => ({ revision: 1, now: 0, rows: [] }) });
  const rpc = host.rpc.bind(host);
  let sent = 0;
  host.rpc = (request) => {
    if (request.type !== 'queues') return rpc(request);
    sent += 1;
    return new Promise((resolve) => setTimeout(() => resolve(rpc(request)), 100));
  };
  onTestFinished(live.start());
  await visit('redis://slow:6379');
  const responses = Promise.all([1, 2, 3, 4].map(() => ask({ type: 'queues' })));
  expect(sent).toBe(1);
  await vi.advanceTimersByTimeAsync(250);
  expect(await responses).toHaveLength(4);
  expect(sent).toBe(2);
});

it('does not open the Playground after the user has left', async () => {
  const host = new FakeHost({});
  const rpc = host.rpc.bind(host);
  const requested: string[] = [];
  host.rpc = (request) => {
    requested.push(request.type);
    return request.type === 'keyScenario' ? new Promise((resolve) => setTimeout(resolve, 100, {})) : rpc(request);
  };
  goAt(LOCAL, 'keys');
  const compared = compareInPlayground({ queue: 'mail', key: 'k', jobId: false, seq: null });
  goAt(LOCAL, 'jobs');
  await vi.advanceTimersByTimeAsync(100);
  await compared;
  expect([route.place.screen, requested]).toEqual(['jobs', ['keyScenario']]);
});

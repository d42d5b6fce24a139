// The browser's door: what happens to the token, how refusals arrive, and how a broken stream is opened anew.
import { waitFor } from '@testing-library/svelte';
import { afterEach, beforeEach, expect, it, vi } from 'vitest';
import { httpHost } from './http';
import type { Link } from './types';

const json = (body: unknown, status = 200) => new Response(JSON.stringify(body), { status });
let answers: Record<string, () => Promise<Response>>;
let asked: { path: string; body: unknown }[];
let shown: (string | null)[];
/** The streams of hints that were opened. */
let streams: ReadableStreamDefaultController<Uint8Array>[];
const changes = () =>
  Promise.resolve(new Response(new ReadableStream<Uint8Array>({ start: (stream) => void streams.push(stream) })));
const tell = (text: string) => streams.at(-1)!.enqueue(new TextEncoder().encode(text));

beforeEach(() => {
  streams = [];
  asked = [];
  shown = [];
  localStorage.clear();
  answers = {
    '/session': () => Promise.resolve(json({ session: 'from the broker' })),
    '/rpc': () => Promise.resolve(json({ revision: 1, now: 1, rows: [] })),
    '/changes': changes,
  };
  vi.stubGlobal('fetch', (path: string, init: RequestInit) => {
    asked.push({ path, body: JSON.parse((init.body ?? 'null') as string) });
    shown.push(new Headers(init.headers).get('authorization'));
    init.signal?.addEventListener('abort', () => streams.at(-1)?.error(new Error('aborted')));
    return answers[path]!();
  });
});
afterEach(() => {
  vi.unstubAllGlobals();
  vi.useRealTimers();
  location.hash = '';
});

it('trades the token once, before anything else, and takes it out of the address', async () => {
  location.hash = '#token=se%2Bcret';
  const host = httpHost();
  expect(location.hash).toBe('');
  await host.rpc({ type: 'queues' });
  await host.rpc({ type: 'queues' });
  expect(asked).toEqual([
    { path: '/session', body: { token: 'se+cret' } },
    { path: '/rpc', body: { type: 'queues' } },
    { path: '/rpc', body: { type: 'queues' } },
  ]);
  host.onChanged(vi.fn(), vi.fn());
  await waitFor(() => expect(asked.at(-1)!.path).toEqual('/changes'));
  expect(shown.slice(1)).toEqual(Array(3).fill('Bearer from the broker'));
});

it('leaves a place in the address alone', async () => {
  location.hash = '#/keys';
  await httpHost().rpc({ type: 'queues' });
  expect(location.hash).toBe('#/keys');
  expect(asked.map((a) => a.path)).toEqual(['/rpc']);
});

it.each([
  [() => Promise.resolve(json({ code: 'notFound', message: 'No such job.' }, 404)), 'notFound', 'No such job.'],
  [
    () => Promise.resolve(new Response('', { status: 401 })),
    'unauthorized',
    'Not authorized. Open the link that onceoverd printed.',
  ],
  [() => Promise.resolve(new Response('x', { status: 502 })), 'internal', 'The broker returned HTTP status 502.'],
  [() => Promise.reject(new TypeError('failed')), 'unreachable', expect.stringContaining('did not respond')],
])('a refusal arrives with its code (%#)', async (answer, code, message) => {
  answers['/rpc'] = answer;
  await expect(httpHost().rpc({ type: 'queues' })).rejects.toMatchObject({ code, message });
  expect(asked).toHaveLength(1);
});

it('opens a broken stream again and says since when it is broken', async () => {
  vi.useFakeTimers();
  const links: Link[] = [];
  const hints: number[] = [];
  httpHost().onChanged(
    (hint) => hints.push(hint.revision),
    (link) => links.push(link),
  );
  await vi.advanceTimersByTimeAsync(0);
  // Cut anywhere, with a sign of life in between.
  for (const part of ['data: {"revision"', ': 7, "now": 1}\n\n:', '\n\ndata: {"revision": 8, "now": 2}\n']) tell(part);
  await vi.advanceTimersByTimeAsync(0);
  answers['/changes'] = () => Promise.reject(new TypeError('failed'));
  streams[0]!.close();
  await vi.advanceTimersByTimeAsync(600);
  answers['/changes'] = changes;
  await vi.advanceTimersByTimeAsync(1100);
  expect(hints).toEqual([7, 8]);
  expect(links.map((link) => link.state)).toEqual(['connected', 'lost', 'lost', 'connected']);
  expect(links[1]).toMatchObject({ attempts: 0 });
  expect(links[2]).toMatchObject({ attempts: 1, since: (links[1] as { since: number }).since });
});

it('reconnects once the heartbeats stop', async () => {
  vi.useFakeTimers();
  const states: string[] = [];
  httpHost().onChanged(vi.fn(), (link) => states.push(link.state));
  for (let beat = 0; beat < 6; beat++) {
    await vi.advanceTimersByTimeAsync(10_000);
    tell(':\n\n');
  }
  expect(states).toEqual(['connected']);
  await vi.advanceTimersByTimeAsync(26_000);
  expect(states).toEqual(['connected', 'lost', 'connected']);
});

it('a missing session is not a missing broker', async () => {
  answers['/changes'] = () => Promise.resolve(new Response('', { status: 401 }));
  const links: Link[] = [];
  httpHost().onChanged(
    () => undefined,
    (link) => links.push(link),
  );
  await waitFor(() => expect(links).toEqual([{ state: 'unauthorized' }]));
});

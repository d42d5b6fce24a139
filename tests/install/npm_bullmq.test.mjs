// Tests `startBroker()` with BullMQ, or with Bull if LIBRARY says so. test_npm_bullmq.py runs this file for each version.
import assert from 'node:assert/strict';
import { fork } from 'node:child_process';
import { once } from 'node:events';
import { createRequire } from 'node:module';
import { after, afterEach, beforeEach, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { startBroker } from 'onceover';

const HOUR = 3_600_000;
const library = createRequire(import.meta.url)(process.env.LIBRARY);
const isBull = !library.Worker;
const broker = await startBroker({ shiftDate: true, env: { AUTH_TOKENS: 'p@ss/word' } });
const connection = broker.redis;

let opened = [];
const open = (client) => (opened.push(client), client);
const createQueue = (name, options = {}) => open(isBull ? new library(name, { redis: connection, ...options }) : new library.Queue(name, { connection, ...options }));
const add = (queue, data, options) => (isBull ? queue.add(data, options) : queue.add('job', data, options));
const keyed = (id, ttl) => ({ [isBull ? 'debounce' : 'deduplication']: { id, ttl } });
const states = async (queue) => (await broker.jobs(queue)).map((job) => job.state);

/** Returns the object that emits the worker's events. */
function work(name, handler, options = {}) {
  if (!isBull) return open(new library.Worker(name, handler, { connection, ...options }));
  const queue = createQueue(name, options);
  queue.process(handler);
  return queue;
}

/** Returns a handler that records the hour of each run, and then calls `rest`. */
function timed(hours, rest = () => {}) {
  const start = Date.now();
  return async (job) => (hours.push(Math.round((Date.now() - start) / HOUR)), rest(job));
}

beforeEach(() => broker.reset());
afterEach(async () => {
  for (const client of opened) await client.close();
  opened = [];
});
after(() => broker.stop());

test('Date follows the broker until a reset, and stays a Date', async () => {
  const [before, started] = [new Date(), performance.now()];
  const now = await broker.advance('1d');
  const skipped = (time) => Math.floor((time - before - (performance.now() - started)) / HOUR + 0.5);
  assert.deepEqual([now, Date.now(), new Date(), new Date(Date()), new (class extends Date {})()].map(skipped), [24, 24, 24, 24, 24]);
  assert.ok(before instanceof Date && before.constructor === Date && new Date(5).getTime() === 5 && Date.UTC(1970, 0) === 0);
  await assert.rejects(broker.advance('9999d'), /advanceMs must be/);
  assert.equal(skipped(Date.now()), 24);
  await broker.reset();
  assert.equal(skipped(Date.now()), 0);
});

test('a key expires and a delayed job runs when their time is skipped', async () => {
  const queue = createQueue('my mail');
  work('my mail', async (job) => job.data.n * 2);
  for (const n of [1, 2]) await add(queue, { n }, { delay: 2 * HOUR, ...keyed('user:42', HOUR) });
  const [key] = await broker.keys('my mail');
  assert.deepEqual([key.queue, key.key, key.jobId, key.state, key.stuck], ['my mail', 'user:42', '1', 'delayed', false]);
  const whyBefore = (await broker.adds())[1].why;
  await broker.advance('90m');
  await broker.idle();
  assert.deepEqual([await broker.keys(), await states()], [[], ['delayed']]);
  await add(queue, { n: 3 }, keyed('user:42', HOUR));
  await broker.advance('30m');
  await broker.idle({ queue: 'my mail' });
  const jobs = await broker.jobs('my mail');
  assert.deepEqual(jobs.map(({ state, data, result, error }) => [state, data.n, result, error]), [['completed', 1, 2, null], ['completed', 3, 6, null]]);
  const adds = await broker.adds('my mail');
  assert.deepEqual(adds.map(({ outcome, data, jobId }) => [outcome, data.n, jobId]), [['created', 1, '1'], ['deduplicated', 2, '1'], ['created', 3, '3']]);
  assert.match(adds[1].why, /^Deduplicated.*discarded/);
  assert.equal(adds[1].why, whyBefore);
  assert.deepEqual([await broker.jobs('mail'), await broker.adds('mail')], [[], []]);
});

test('runFor runs every retry at its own time', async () => {
  const hours = [];
  work('q', timed(hours, () => Promise.reject(new Error('down'))));
  await add(createQueue('q'), {}, { attempts: 5, backoff: { type: 'exponential', delay: HOUR } });
  await broker.runFor('2d');
  assert.deepEqual(hours, isBull ? [0, 1, 4, 11, 26] : [0, 1, 3, 7, 15]);
  const [{ state, error, attempts }] = await broker.jobs();
  assert.deepEqual([state, error, attempts], ['failed', 'down', 5]);
});

test('runFor runs 24 hourly jobs in order', async () => {
  // Half past, so that the real time that the test takes cannot add a run.
  await broker.advance(1.5 * HOUR - (Date.now() % HOUR));
  const [queue, hours, first] = [createQueue('q'), [], Math.ceil(Date.now() / HOUR)];
  work('q', async () => hours.push(Math.floor(Date.now() / HOUR) - first));
  if (isBull) await queue.add({}, { repeat: { cron: '0 * * * *', tz: 'UTC' } });
  else await queue.upsertJobScheduler('hourly', { pattern: '0 * * * *', tz: 'UTC' });
  await broker.runFor('1d');
  assert.deepEqual(hours, [...Array(24).keys()]);
});

test("a step keeps a connected worker's lock, but not the application's own", async () => {
  let started, finish;
  const running = new Promise((resolve) => (started = resolve));
  const worker = work('q', () => new Promise((resolve) => ((finish = resolve), started())));
  const errors = [];
  worker.on('error', (error) => errors.push(error));
  const queue = createQueue('q');
  await add(queue, {});
  await running;
  const { Redis } = createRequire(import.meta.url)('ioredis');
  const redis = new Redis(broker.redisUrl);
  open({ close: () => redis.quit() });
  await redis.eval("return redis.call('set', KEYS[1], 1, 'PX', ARGV[1])", 1, 'user:42:lock', HOUR);
  await broker.advance('1d');
  assert.deepEqual([await redis.exists('bull:q:1:lock'), await redis.exists('user:42:lock')], [1, 0]);
  finish();
  await broker.idle();
  assert.deepEqual([await states(), errors], [['completed'], []]);
});

test('workers and event listeners survive steps and resets, and have run when idle returns', async () => {
  const [queue, local, global] = [createQueue('q'), [], []];
  const worker = work('q', async (job) => job.data.n).on('completed', (job) => local.push(job.data.n));
  if (isBull) worker.on('global:completed', (id, result) => global.push(Number(result)));
  else open(new library.QueueEvents('q', { connection, lastEventId: '0' })).on('completed', (event) => global.push(event.returnvalue));
  // Shows that the listeners have subscribed.
  while (global.length === 0) await add(queue, { n: 0 }).then(() => broker.idle());
  for (let n = 1; n <= 20; n++) {
    await add(queue, { n }, { delay: HOUR });
    await broker.advance('1h');
    await broker.idle();
    assert.deepEqual([local.at(-1), global.at(-1)], [n, n]);
    await broker.reset();
    assert.deepEqual([await broker.jobs(), await broker.adds(), await queue.getCompletedCount()], [[], [], 0]);
  }
});

test('each fault applies once', async () => {
  const [queue, runs] = [createQueue('q', { prefix: 'shop' }).on('error', () => {}), []];
  await broker.fault('q', 'duplicate-add');
  await add(queue, { n: 1 });
  await broker.fault('shop:q', 'drop-response');
  // The client reconnects and sends the add again.
  await add(queue, { n: 2 }, keyed('k', HOUR));
  const adds = (await broker.adds('q')).map(({ queue, decision, fault }) => `${queue} ${decision} ${fault}`);
  assert.deepEqual(adds, ['shop:q created undefined', 'shop:q created duplicate-add', 'shop:q created drop-response', 'shop:q existing.key undefined']);
  await broker.fault('q', 'redeliver');
  work('q', async (job) => runs.push(job.id), { prefix: 'shop' });
  await broker.idle();
  assert.deepEqual(runs, ['1', '1', '2', '3']);
  assert.deepEqual((await broker.jobs()).map((job) => `${job.state} ${job.result}`), ['completed 2', 'completed 3', 'completed 4']);
});

test('idle counts a delayed job that is due, but no job of a paused queue', async () => {
  const queue = createQueue('q');
  await add(queue, {}, { delay: HOUR });
  await broker.idle({ timeout: 0 });
  await broker.advance('2h');
  await assert.rejects(broker.idle({ timeout: 0 }), /q has 1 ready job. No worker is waiting for jobs of q/);
  await broker.idle({ queue: 'other', timeout: 0 });
  await queue.pause();
  await broker.idle({ timeout: 0 });
});

test('runFor skips the wait for a rate limit', async () => {
  const [queue, hours] = [createQueue('q'), []];
  for (let n = 0; n < 3; n++) await add(queue, { n });
  work('q', timed(hours), { limiter: { max: 1, duration: HOUR }, ...(!isBull && { maximumRateLimitDelay: 50 }) });
  await broker.runFor('5h');
  assert.deepEqual(hours, [0, 1, 2]);
});

test("idle names a worker's own clock, library and timers", async () => {
  const explains = async (pattern) => {
    for (;;) if (pattern.test(await broker.idle({ timeout: '10ms' }).catch((error) => error.message))) return;
  };
  const queue = createQueue('q');
  work('q', async () => {}, isBull ? {} : { limiter: { max: 1, duration: HOUR }, maximumRateLimitDelay: HOUR });
  await add(queue, {}, { delay: HOUR });
  const headers = { 'Content-Type': 'application/json', Authorization: `Bearer ${connection.password}` };
  await fetch(`${broker.httpUrl}/testing/clock`, { method: 'POST', headers, body: JSON.stringify({ advanceMs: HOUR + 1 }) });
  await explains(/start the broker with shiftDate: true/);
  await broker.advance(0);
  await broker.idle();
  assert.deepEqual(await states(), ['completed']);
  await broker.add('q', 'job');
  await explains(/cannot take bunqueue jobs/);
  if (isBull) return;
  await add(queue, {});
  await explains(/The rate limit of q holds its jobs back/);
  await broker.advance('2h');
  await explains(/maximumRateLimitDelay: 50/);
});

test('runFor waits for a listener that only talks to the broker', async () => {
  const [queue, hours] = [createQueue('q'), []];
  work('q', timed(hours)).on('completed', async ({ id }) => {
    for (let i = 0; i < 10; i++) await (await queue.getJob(id)).getState();
    if (hours.length < 4) await add(queue, {}, { delay: HOUR });
  });
  await add(queue, {});
  await broker.runFor('1d');
  assert.deepEqual(hours, [0, 1, 2, 3]);
});

test('trackListeners waits for a listener that awaits something else, and names one that hangs', async () => {
  const [queue, hours] = [createQueue('q'), []];
  const worker = work('q', timed(hours)).on('completed', async () => (await sleep(100), hours.length < 3 && add(queue, {}, { delay: HOUR })));
  broker.trackListeners(library);
  await add(queue, {});
  await broker.runFor('1d');
  assert.deepEqual(hours, [0, 1, 2]);
  worker.once('custom', () => new Promise(() => {})).emit('custom');
  await assert.rejects(broker.idle({ timeout: 0 }), /a 'custom' listener of q has not finished/);
  assert.throws(() => broker.trackListeners({}), /source must be a queue library/);
});

test('the clock can start in the past, and can be frozen for BullMQ', async () => {
  await broker.reset({ startDate: new Date(2001, 5) });
  assert.deepEqual([new Date(), await broker.advance(0)].map((date) => date.getFullYear()), [2001, 2001]);
  for (const startDate of ['03/04/2030', '2030-02-30', -1, null]) await assert.rejects(broker.reset({ startDate }), /startDate must be/);
  if (isBull) return;
  await broker.reset({ startDate: '2021-03-28T00:59:55Z', freezeTime: true });
  work('q', async () => (await sleep(20), new Date().toISOString()));
  await add(createQueue('q'), {}, { delay: 5_000 });
  await broker.runFor(4_999);
  assert.deepEqual(await states(), ['delayed']);
  assert.equal((await broker.runFor(1)).toISOString(), '2021-03-28T01:00:00.000Z');
  assert.equal((await broker.jobs())[0].result, '2021-03-28T01:00:00.000Z');
});

test("the time that handlers take counts toward runFor's duration, even if a schedule never lets them rest", async () => {
  const [queue, start] = [createQueue('q'), Date.now()];
  const worker = work('q', () => broker.advance('3h'));
  await add(queue, {});
  await add(queue, {}, { delay: 5 * HOUR });
  await broker.idle();
  assert.equal(Math.round(((await broker.runFor('10h')) - start) / HOUR), 13);
  await worker.close();
  const ticks = createQueue('ticks');
  work('ticks', () => sleep(150));
  await (isBull ? ticks.add({}, { repeat: { every: 100 } }) : ticks.upsertJobScheduler('tick', { every: 100 }));
  await broker.runFor(500);
  assert.ok((await ticks.getCompletedCount()) > 0);
});

test("runFor lets a crashed worker's lock expire", async () => {
  const child = fork('npm_worker.cjs', [broker.redisUrl, 'crash']);
  const [exited, hours] = [once(child, 'exit'), []];
  await add(createQueue('q'), {});
  await exited;
  work('q', timed(hours));
  await broker.runFor('1d');
  assert.deepEqual([hours, await states()], [[2], ['completed']]);
});

test('stall runs each job again and completes it once, until the limit on stalls fails it', async () => {
  const [queue, runs, completed] = [createQueue('q'), [], []];
  await broker.fault('q', 'stall', 3);
  for (let n = 0; n < 3; n++) await add(queue, {});
  work('q', async (job) => runs.push(job.id), { settings: { retryProcessDelay: 50 } }).on('completed', (job) => completed.push(job.id)).on('error', () => {});
  await broker.idle();
  assert.deepEqual([runs.sort().join(''), completed.sort().join(''), await broker.unusedFaults()], ['112233', '123', []]);
  await broker.reset();
  await broker.fault('q', 'stall', 2);
  await add(queue, {});
  await broker.idle();
  assert.deepEqual((await broker.jobs()).map((job) => job.error), ['job stalled more than allowable limit']);
});

test('a fault fires once, although a bunqueue queue has the same name', async () => {
  const adders = [() => add(createQueue('q'), {}), () => broker.add('q', 'job')];
  for (const total of [3, 6]) {
    await broker.fault('q', 'duplicate-add');
    for (const adder of adders.reverse()) await adder();
    assert.deepEqual([(await broker.adds()).length, await broker.unusedFaults()], [total, []]);
  }
});

test('stop warns of faults that never fired, also before a reset', async (t) => {
  const [other, warn] = [await startBroker(), t.mock.method(console, 'warn', () => {})];
  await other.fault('email', 'stall', 2);
  assert.deepEqual(await other.unusedFaults(), [{ queue: 'email', fault: 'stall', count: 2 }]);
  await other.reset();
  await other.fault('sms', 'redeliver');
  await other.stop();
  assert.match(warn.mock.calls[0].arguments[0], /stall on 'email' \(2 left\), redeliver on 'sms'/);
});

test('explore finds a job that starts before its row is saved, and refuses Bull', async () => {
  const search = broker.explore(library, async (run) => {
    let [isSaved, seen] = [false];
    work('q', async () => (seen = isSaved));
    await add(createQueue('q'), {});
    isSaved = true;
    await run.settle();
    assert.ok(seen);
  });
  await assert.rejects(search, isBull ? /does not support Bull/ : /fails if job 1 is active when queue.add/);
});

test('a worker in another process follows the clock', async () => {
  const child = fork('npm_worker.cjs', [broker.redisUrl], { env: { ...process.env, ...broker.workerEnv() }, execArgv: process.versions.bun ? ['--preload', 'onceover/preload'] : [] });
  open({ close: () => (child.kill('SIGKILL'), once(child, 'exit')) });
  const start = Date.now();
  await add(createQueue('q'), {}, { delay: 5 * HOUR });
  await broker.runFor('1d');
  assert.deepEqual((await broker.jobs()).map((job) => Math.round((job.result - start) / HOUR)), [5]);
});

test('a removed job keeps its record', async () => {
  work('q', () => Promise.reject(new Error('no stock')));
  await add(createQueue('q'), { order: 7 }, { removeOnFail: true });
  await broker.idle();
  const removed = await broker.removedJobs('q');
  assert.deepEqual([await states('q'), removed.map((job) => [job.state, job.error, job.data])], [[], [['failed', 'no stock', { order: 7 }]]]);
});

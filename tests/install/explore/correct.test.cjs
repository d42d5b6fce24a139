// Correct programs that a naive search would fail, or would never finish.
const assert = require('node:assert/strict');
const { writeFileSync } = require('node:fs');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { KEEP_LAST, bullmq, debounce, explore, failure, sync } = require('./setup.cjs');

test('waitUntilFinished lets the workers run, also in a handler', () =>
  explore(async ({ queue, work, open, broker }) => {
    const events = open(new bullmq.QueueEvents('q', { connection: broker.redis }));
    const call = async (name) => (await queue.add(name, {}, { delay: 1_000 })).waitUntilFinished(events);
    work(async ({ name }) => (name === 'inner' ? 1 : 1 + (await call('inner'))), { concurrency: 2 });
    assert.equal(await call('outer'), 2);
  }));

test('maxGap keeps a burst within its debounce delay', async () => {
  const burst = async ({ queue, work, settle }) => {
    let runs = 0;
    work(async () => runs++);
    for (let i = 0; i < 3; i++) await queue.add('sync', {}, debounce(5_000));
    await settle();
    assert.equal(runs, 1);
  };
  assert.match(await failure(burst), /Skipped 5s.*set maxGap/s);
  assert.equal((await explore(burst, { maxGap: '1s' })).notReached.length, 3);
});

test('a retry is tried as waiting, but never before it is due', async () => {
  const states = new Set();
  await explore(async ({ queue, work, settle }) => {
    work(async (job) => assert.ok(job.attemptsMade > 0));
    const [job, later] = await queue.addBulk([{ name: 'call', opts: { attempts: 2, backoff: 60_000 } }, { name: 'later', opts: { delay: 86_400_000 } }]);
    const minutes = Math.round((Date.now() - job.timestamp) / 60_000);
    states.add(`${minutes}m ${await job.getState()}`);
    assert.equal(await later.getState(), 'delayed');
    await settle();
  });
  assert.deepEqual([...states].sort(), ['0m active', '0m delayed', '0m waiting', '1m active', '1m completed', '1m waiting']);
});

test('settle waits for slow listeners and their adds', () =>
  explore(async ({ queue, work, settle, open, broker }) => {
    const seen = [];
    work(async () => {}).on('completed', async ({ name }) => name === 'first' && (await sleep(50), queue.add('second', {}, { delay: 9_000 })));
    open(new bullmq.QueueEvents('q', { connection: broker.redis })).on('completed', async ({ jobId }) => (await sleep(50), seen.push(jobId)));
    await queue.add('first', {});
    await settle();
    assert.deepEqual(seen, ['1', '2']);
  }));

test("a listener's call is not overtaken by the same listener for a later job", () =>
  explore(async ({ queue, work, settle }) => {
    const seen = [];
    work(async () => {}).on('completed', async ({ id }) => seen.push((await queue.getJob(id)).name));
    await queue.addBulk([{ name: 'first' }, { name: 'second' }]);
    await settle();
    assert.deepEqual(seen, ['first', 'second']);
  }));

test("time that is skipped during a handler's add counts toward settle's duration", () =>
  explore(async ({ queue, work, settle }) => {
    let runs = 0;
    work(async () => void (runs++, await queue.add('remind', {}, { delay: 1_800_000 })), { concurrency: 2 });
    await queue.add('remind', {}, { delay: 7_200_000 });
    const start = Date.now();
    await settle('160m');
    assert.deepEqual([runs, Math.round((Date.now() - start) / 60_000)], [2, 160]);
  }));

test('a job that repeats until another queue has run does not starve that queue', () => {
  const program = async ({ queue, work, settle, open, connection }) => {
    let isReady = false;
    work(async () => assert.ok(isReady));
    work(async () => void (isReady = true), { name: 'setup' });
    await open(new bullmq.Queue('setup', { connection })).add('prepare', {});
    const job = await queue.add('use', {}, { attempts: 100 });
    await settle();
    assert.equal(await job.getState(), 'completed');
  };
  return explore(program, { only: 'default' });
});

test('eventually waits for work that nothing awaits', () =>
  explore(async ({ queue, work, eventually }) => {
    let isSaved = false;
    work(async () => void sleep(100).then(() => (isSaved = true)));
    await queue.add('save', {});
    await eventually(() => assert.ok(isSaved));
  }));

test("an order is not reached if the handler needs the producer's lock", async () => {
  const program = async ({ queue, work, settle }) => {
    let unlock, seen;
    const lock = new Promise((resolve) => (unlock = resolve));
    work(async () => void (seen = await lock));
    await queue.add('import', {});
    unlock('saved');
    await settle();
    assert.equal(seen, 'saved');
  };
  assert.match((await explore(program, { handlerTimeout: '50ms' })).notReached.join(), /^correct.test.cjs:\d+#1=active$/);
});

test('a schedule runs only for the given time', () =>
  explore(async ({ queue, work, settle }) => {
    let runs = 0;
    work(async () => runs++);
    await queue.upsertJobScheduler('tick', { every: 10_000 });
    await settle();
    await settle('35s');
    assert.equal(runs, 4);
  }));

test('retries and rate limits need no real time', () =>
  explore(async ({ queue, work, settle }) => {
    work(async (job) => assert.ok(job.attemptsMade > 0), { limiter: { max: 1, duration: 600_000 } });
    const job = await queue.add('call', {}, { attempts: 2, backoff: 60_000 });
    await settle();
    assert.equal(await job.getState(), 'completed');
  }));

test('concurrent producers, a handler that waits for Date, and idle() work', () =>
  explore(async ({ queue, work, broker }) => {
    work(async () => {
      for (const end = Date.now() + 2; Date.now() < end; );
    }, { concurrency: 3 });
    await Promise.all([1, 2].map((n) => queue.add('job', { n })));
    await broker.idle();
    assert.equal(await queue.getCompletedCount(), 2);
  }));

test('a worker can be paused, closed and replaced', () =>
  explore(async ({ queue, work, settle }) => {
    const worker = work(async () => {});
    await worker.waitUntilReady();
    await queue.add('job', {});
    await worker.pause();
    await worker.resume();
    await queue.add('job', {});
    await worker.close();
    work(async () => {});
    await settle();
    assert.equal(await queue.getCompletedCount(), 2);
  }));

test('a sandboxed processor is controlled through its worker', () => {
  writeFileSync('processor.cjs', 'module.exports = async (job) => (await job.updateProgress(1), 42);');
  const program = async ({ queue, work, settle }) => {
    work(`${process.cwd()}/processor.cjs`);
    await queue.add('job', {});
    await settle();
    assert.equal((await queue.getJob('1')).returnvalue, 42);
  };
  return explore(program, { maxOrders: 2 });
});

test('the result counts the orders, and reports the limit', async () => {
  assert.deepEqual(await explore(sync(KEEP_LAST), { maxOrders: 5 }), { orders: 5, limitReached: false, notReached: [] });
  assert.deepEqual(await explore(sync(KEEP_LAST), { maxOrders: 2 }), { orders: 2, limitReached: true, notReached: [] });
  assert.equal((await explore(sync(KEEP_LAST), { maxDeviations: 2 })).orders, 10);
});

// Programs with a known race, and their corrections. REPEATS=N also checks that N searches give the same result.
const assert = require('node:assert/strict');
const { test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { KEEP_LAST, KEY, bullmq, debounce, explore, failure, sync } = require('./setup.cjs');

const FAULTS = ['stall', 'redeliver', 'overlap', 'duplicate-add', 'late-duplicate'];
const REMOVED = { jobId: 'doc', delay: 5_000, removeOnComplete: true, removeOnFail: true };
const DAY = { deduplication: { id: 'mail', ttl: 86_400_000 } };
const replace = (keepLastIfActive) => ({ delay: 5_000, deduplication: { id: 'doc', replace: true, keepLastIfActive } });

async function updateOrAdd({ queue }, data) {
  const job = await queue.getJob('doc');
  await (job ? job.updateData(data) : queue.add('sync', data, REMOVED));
}

async function updateIfWaiting({ queue }, data) {
  const job = await queue.getJob('1');
  await ((await job?.getState()) === 'waiting' ? job.updateData(data) : queue.add('sync', data));
}

const behindAnotherJob = (options) => async ({ queue }, data) => {
  const jobs = [{ name: 'other', data, opts: { delay: 1_000 } }, { name: 'sync', data, opts: { ...options, priority: 1 } }];
  await queue.addBulk(jobs.slice(data.version - 1));
};

const commit = (isFixed, add = (run) => run.queue.add('import', {})) => async (run) => {
  let [row, missing] = [isFixed, 0];
  run.work(async () => void (missing += Number(!row)));
  await add(run);
  row = true;
  await run.settle();
  assert.equal(missing, 0);
};

const status = (isFixed) => async (run) => {
  let state = 'queued';
  run.work(async () => void (state = 'done'));
  await run.queue.add('run', {});
  if (!isFixed) state = 'queued';
  await run.settle();
  assert.equal(state, 'done');
};

const email = (guard, options, adds = 1) => async (run) => {
  let sent = 0;
  const marks = new Set();
  run.work(async (job) => {
    if (guard !== 'none' && marks.has(job.id)) return;
    if (guard === 'claim') marks.add(job.id);
    await sleep(1);
    sent++;
    marks.add(job.id);
  });
  for (let i = 0; i < adds; i++) await run.queue.add('send', {}, options);
  await run.settle();
  assert.equal(sent, 1);
};

const pipeline = (options) => async (run) => {
  let [rows, total] = [0, 0];
  const totals = run.open(new bullmq.Queue('totals', { connection: run.connection }));
  run.work(async () => void (rows++, await totals.add('sum', {}, options)));
  run.work(async () => void (total = rows), { name: 'totals' });
  await run.queue.addBulk([{ name: 'import' }, { name: 'import' }]);
  await run.settle();
  assert.equal(total, 2);
};

const totalInListener = (options, usesQueueEvents) => async (run) => {
  let [rows, total] = [0, 0];
  const totals = run.open(new bullmq.Queue('totals', { connection: run.connection }));
  const worker = run.work(async () => void rows++);
  const events = usesQueueEvents ? run.open(new bullmq.QueueEvents('q', { connection: run.broker.redis })) : worker;
  events.on('completed', () => totals.add('sum', {}, options));
  run.work(async () => void (total = rows), { name: 'totals' });
  await run.queue.addBulk([{ name: 'import' }, { name: 'import' }]);
  await run.settle();
  assert.equal(total, 2);
};

/** The worker of the second stage is created first. */
const forward = (options) => async (run) => {
  let copy;
  const copies = run.open(new bullmq.Queue('copies', { connection: run.connection }));
  run.work(async ({ data }) => void (copy = data.name), { name: 'copies' });
  run.work(async ({ name }) => void (await copies.add('copy', { name }, options)));
  await run.queue.addBulk([{ name: 'draft' }, { name: 'final' }]);
  await run.settle();
  assert.equal(copy, 'final');
};

const downloadWhenReady = (isFixed) => async (run) => {
  let hasFile = false;
  run.work(async ({ name }) => void (hasFile = name === 'parent'));
  const flow = await addFlow(run);
  if (await (isFixed ? flow : flow.children[0]).job.isCompleted()) assert.ok(hasFile);
  await run.settle();
};

const secondInBulk = (options) => async (run) => {
  const [source, copy] = [{ a: 1, b: 1 }, {}];
  run.work(async ({ name }) => void (copy[name] = source[name]));
  await run.queue.addBulk([{ name: 'a' }, { name: 'b', opts: options }]);
  source.b = 2;
  await run.queue.add('b', {}, options);
  await run.settle();
  assert.deepEqual(copy, source);
};

const exportOnce = (removeOnFail) => async (run) => {
  let isExported = false;
  run.work(async () => void (isExported = true));
  for (let i = 0; i < 2; i++) await run.queue.add('export', {}, { jobId: 'report', removeOnFail });
  await run.settle();
  assert.ok(isExported);
};

const addFlow = ({ open, connection }) => open(new bullmq.FlowProducer({ connection })).add({ name: 'parent', queueName: 'q', children: [{ name: 'child', queueName: 'q' }] });

// The buggy program, its correction, what the failure must say, and the faults that it needs.
const CASES = {
  'job ID, add while active': [sync(REMOVED), sync({ ...KEEP_LAST, delay: 5_000 }), /Skipped 5s.*already started.*replace `jobId`/s],
  'key, add while active': [sync(KEY), sync(KEEP_LAST), /already started.*set `keepLastIfActive: true`/s],
  'completed job keeps its ID': [sync({ jobId: 'doc', delay: 5_000 }), sync(KEEP_LAST), /replace `jobId`/],
  'update of a started job': [sync(updateOrAdd, true), sync(debounce(5_000), true), /Job doc started.*getJob\(\) returned job doc.*updateData/s],
  'TTL longer than delay': [sync(debounce(60_000), true), sync(debounce(4_000), true), /make `ttl` shorter than `delay`/],
  'TTL 5ms longer than delay': [sync(debounce(15, 10), true), sync(debounce(10, 10), true), /Skipped 10ms/],
  'replace, add while active': [sync(replace(false), true), sync(debounce(4_900), true), /enough only if the handler loads.*`ttl` shorter.*#1=active'/s],
  'replace, add while waiting': [sync(replace(true), true), sync(replace(true)), /job 1 is waiting after its delay.*only an ID.*`ttl` shorter.*#1=waiting'/s],
  'replace, second job is prioritized': [sync(behindAnotherJob(replace(true)), true), sync(behindAnotherJob(debounce(4_900)), true), /Job 2 moved.*=waiting:2/s],
  'add before commit': [commit(false), commit(true), /job 1 is active when queue.add\(\) at bugs.test.cjs:\d+ returns/],
  'status written after add': [status(false), status(true), /Save what it needs before the add/],
  'handler repeats its effect': [email('none', DAY), email('claim', DAY), /lost its lock.*safe to repeat.*delivery#1=stall/s, FAULTS],
  'check, send, then mark': [email('check', DAY), email('claim', DAY), /delivery#1=overlap/, FAULTS],
  'key without TTL, late duplicate': [email('claim', KEY), email('claim', DAY, 2), /with a `ttl`.*=late-duplicate/s, FAULTS],
  'job starts between getState and updateData': [sync(updateIfWaiting, true), sync({}, true), /getState\(\) returned 'waiting'.\s+Job 1 started/],
  'flow before commit': [commit(false, addFlow), commit(true, addFlow), /flowProducer.add\(\)/],
  'second job of a bulk add': [secondInBulk(KEY), secondInBulk(KEEP_LAST), /=active:2/],
  "a handler's add": [pipeline(KEY), pipeline(KEEP_LAST), /\[totals\] Deduplicated.*already started/],
  "a worker listener's add": [totalInListener(KEY), totalInListener(KEEP_LAST), /\[totals\] Deduplicated.*already started/],
  "a QueueEvents listener's add": [totalInListener(KEY, true), totalInListener(KEEP_LAST, true), /\[totals\] Deduplicated.*already started/],
  "a handler's add while the next stage is waiting": [forward(KEEP_LAST), forward({}), /\[copies\] Deduplicated.*discarded/],
  'one job has finished, and the next is waiting': [downloadWhenReady(false), downloadWhenReady(true), /^(?!.*run.settle).*=finished:1/s],
  'failed job keeps its ID': [exportOnce(false), exportOnce(true), /already failed.*=fail/s, ['fail']],
  'jobId overrides keepLastIfActive': [sync({ ...KEEP_LAST, jobId: 'doc' }), sync(KEEP_LAST), /^(?!.*keepLastIfActive).*remove `jobId`/s],
};

for (const [name, [buggy, fixed, story, faults]] of Object.entries(CASES)) {
  test(name, async () => {
    const withoutUuids = (text) => text.replace(/\w{8}-[\w-]{27}/g, 'UUID');
    const search = async () => [withoutUuids(await failure(buggy, { faults })), await explore(fixed, { faults })];
    const [message, result] = await search();
    assert.match(message, story);
    assert.deepEqual([result.orders > 2, result.limitReached, result.notReached], [true, false, []]);
    assert.equal(withoutUuids(await failure(buggy, { only: /only: '(.*)'/.exec(message)[1] })), message);
    for (let i = 1; i < (process.env.REPEATS ?? 1); i++) assert.deepEqual(await search(), [message, result]);
  });
}

test('a failed job blocks an ID that changes only on success', async () => {
  const program = (removeOnFail) => async (run) => {
    let cursor = 0;
    run.work(async (job) => void (cursor = job.data.hour));
    for (const hour of [1, 2]) {
      await run.queue.add('export', { hour }, { jobId: `from-${cursor}`, removeOnComplete: true, removeOnFail });
      await run.settle();
    }
    assert.equal(cursor, 2);
  };
  assert.match(await failure(program(false), { faults: ['fail'] }), /fails permanently/);
  await require('./setup.cjs').explore(program(true), { faults: ['fail'] });
});

test('a test of the backlog is not told to settle', async () => {
  const message = await failure(async (run) => {
    run.work(async () => {});
    for (let tick = 0; tick < 2; tick++) await run.queue.add('backup', {});
    assert.equal(await run.queue.getJobCountByTypes('waiting', 'active'), 1);
  });
  assert.doesNotMatch(message, /run.settle/);
});

// A search that cannot test its body must say why.
const assert = require('node:assert/strict');
const { fork } = require('node:child_process');
const { once } = require('node:events');
const { afterEach, test } = require('node:test');
const { setTimeout: sleep } = require('node:timers/promises');
const { startBroker } = require('onceover');
const { KEEP_LAST, bullmq, explore, failure, getBroker, sync } = require('./setup.cjs');

const otherCopy = require(process.env.LIBRARY === 'bullmq5' ? 'bullmq' : 'bullmq5');
const snapshot = () => {
  const prototypes = ['Queue', 'QueueBase', 'QueueEvents', 'Worker', 'Job', 'FlowProducer'].map((name) => bullmq[name].prototype);
  return [Date, ...[...prototypes, bullmq.Job, Date, Date.prototype].flatMap((target) => [Object.getPrototypeOf(target), Object.getOwnPropertyDescriptors(target)])];
};
const original = snapshot();
afterEach(() => assert.deepEqual(snapshot(), original));

/** Lets another worker take a job, although the body has a worker of its own. */
const withRival = (start) => async (run) => {
  run.work(async () => {});
  start(run);
  await run.queue.add('job', {});
  while ((await run.broker.jobs())[0].state !== 'completed') await sleep(20);
  await run.settle();
};

test('a worker in another process', () => {
  const start = ({ broker, after }) => {
    const child = fork('npm_worker.cjs', [broker.redisUrl], { env: { LIBRARY: 'bullmq' } });
    after(() => (child.kill('SIGKILL'), once(child, 'exit')));
  };
  return assert.rejects(explore(withRival(start)), /cannot control a worker.*another process/);
});

test('a worker or producer from a second copy of BullMQ', async () => {
  await assert.rejects(explore(withRival(({ open, connection }) => open(new otherCopy.Worker('q', async () => {}, { connection })))), /worker.*second copy/);
  await assert.rejects(explore(sync(({ open, connection }) => open(new otherCopy.Queue('q', { connection })).add('job', {}))), /producer.*second copy/);
});

test('a worker that was started before the search', async (t) => {
  const worker = new bullmq.Worker('q', async () => {}, { connection: getBroker().redis });
  t.after(() => worker.close());
  await assert.rejects(explore(withRival(() => {})), /started before explore\(\)/);
});

test('a queue on another server', async (t) => {
  const other = await startBroker();
  t.after(() => other.stop());
  await assert.rejects(explore(sync(({ open }) => open(new bullmq.Queue('q', { connection: other.redis })).add('job', {}))), /did not reach this broker/);
});

test('unknown internals', async () => {
  class Worker extends bullmq.Worker {}
  Worker.prototype.callProcessJob = undefined;
  await assert.rejects(getBroker().explore({ ...bullmq, Worker }, () => {}), /internals.*Worker.callProcessJob/);
  Worker.prototype.callProcessJob = async () => {};
  const bypass = async ({ open, connection, queue, settle }) => {
    open(new Worker('q', async () => {}, { connection }));
    await queue.add('job', {});
    await settle();
  };
  await assert.rejects(explore(bypass), /internals.*a job ran without/);
});

test('a body that differs between runs', async () => {
  let runs = 0;
  await assert.rejects(explore(async (run) => (runs++ > 0 && (await run.queue.drain()), sync(KEEP_LAST)(run))), /differs between runs/);
  for (const limit of [1, 3]) {
    runs = 0;
    await assert.rejects(explore((run) => sync(KEEP_LAST)(run).then(() => assert.ok(runs++ < limit))), /one run passed, and another failed/);
  }
});

test('a body in which no job runs', async () => {
  await assert.rejects(explore(() => {}), /tested nothing.*added no BullMQ job/);
  await assert.rejects(explore(({ queue, settle }) => queue.add('job', {}).then(() => settle())), /tested nothing.*no worker for q/);
  assert.match(await failure(sync({ delay: 7_200_000 })), /default order.*due in another 2h/s);
  assert.match(await failure((run) => sync({})({ ...run, settle: () => {} })), /Call await run.settle\(\)/);
});

test('a body that polls, and a handler that never returns', async () => {
  const polls = (handler, wait) => async (run) => {
    await Promise.all([run.work(handler), run.queue].map((client) => client.waitUntilReady()));
    await wait(run, await run.queue.add('job', {}));
  };
  const options = { timeout: '3s', handlerTimeout: '50ms' };
  const poll = async (_, job) => {
    while (!(await job.isCompleted())) await sleep(50);
  };
  await assert.rejects(explore(polls(async () => {}, poll), options), /polling.*run.settle\(\)/);
  await assert.rejects(explore(polls(() => new Promise(() => {}), (run) => run.settle()), options), /the handler of job 1 in q/);
});

test('a call that the body does not await', async () => {
  const { notReached } = await explore(sync(({ queue }) => void queue.add('job', {}, KEEP_LAST)));
  assert.match(notReached.join(), /#1=active.*#2=finished/);
});

test('a body that waits for a queue without a worker', () => {
  const program = async ({ queue, open, broker }) => {
    const events = open(new bullmq.QueueEvents('q', { connection: broker.redis }));
    await Promise.all([events, queue].map((client) => client.waitUntilReady()));
    await (await queue.add('job', {})).waitUntilFinished(events);
  };
  return assert.rejects(explore(program, { timeout: '3s' }), /started no worker for q/);
});

test('stop ends a search whose body hangs', async () => {
  const broker = await startBroker();
  let rejected, isClosed;
  await new Promise((started) => {
    const hang = (run) => new Promise(() => started(run.after(() => (isClosed = true))));
    rejected = assert.rejects(broker.explore(bullmq, hang), /stopped during explore/);
  });
  await broker.stop();
  assert.deepEqual([isClosed, snapshot()], [true, original]);
  await rejected;
});

test('invalid arguments', async () => {
  const cases = [
    [{ depth: 2 }, /Unknown option 'depth'/],
    [{ faults: ['expire'] }, /faults must be an array of stall/],
    [{ maxDeviations: 0 }, /maxDeviations must be/],
    [{ maxGap: 'soon' }, /Invalid maxGap/],
    [{ only: 'app.js:1#1=busy' }, /Invalid only/],
    [{ only: 'app.js:1#1=active' }, /never reached app.js:1#1/],
  ];
  for (const [options, message] of cases) await assert.rejects(explore(sync(KEEP_LAST), options), message);
  await assert.rejects(getBroker().explore(() => {}), /Pass the whole BullMQ module/);
  await assert.rejects(explore(() => explore(() => {})), /Another explore\(\) is still running/);
});

test('every cleanup runs, in reverse order, and its error is reported', async () => {
  const calls = [];
  const program = (run) => {
    run.after(() => calls.push(1));
    run.after(() => (calls.push(2), Promise.reject(new Error('cannot close'))));
    return sync(KEEP_LAST)(run);
  };
  await assert.rejects(explore(program), /cannot close/);
  assert.deepEqual(calls, [2, 1]);
});

test('Bull in the body is named', async () => {
  const Bull = require('bull4');
  const program = async ({ broker, after }) => {
    const queue = new Bull('feeds', { redis: broker.redis });
    after(() => queue.close());
    await queue.add({});
  };
  await assert.rejects(explore(program), /does not support Bull/);
});

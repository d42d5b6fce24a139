// A program that uses BullMQ, told what to do line by line: {"bullmq", "prefix", "queue", "do", …}, answered by a line of JSON.
//
//   node program.js redis://127.0.0.1:PORT [--cluster]
'use strict';

const readline = require('node:readline');
const Redis = require('./npm/node_modules/ioredis');
const { reconnect, runBull } = require('./bull.js');
const { randomAdds } = require('./random.js');

const HOUR = 3_600_000;
const redisOptions = { maxRetriesPerRequest: null, password: decodeURIComponent(new URL(process.argv[2]).password) };
const redis = process.argv[3] === '--cluster' ? new Redis.Cluster([process.argv[2]], { redisOptions }) : new Redis(process.argv[2], redisOptions);
redis.setMaxListeners(0);
const queues = new Map();

/** Opened once: that alone writes into Redis. */
async function queueOf({ bullmq, prefix, queue }) {
  const name = `${bullmq} ${prefix}:${queue}`;
  if (!queues.has(name)) {
    const { Queue, Worker } = require(`./npm/node_modules/${bullmq}`);
    const options = { connection: redis, prefix, streams: { events: { maxLen: 1_000_000 } } };
    const worker = new Worker(queue, null, { ...options, autorun: false, lockDuration: HOUR });
    queues.set(name, Object.assign(new Queue(queue, options), { worker }));
    const opened = queues.get(name);
    await (opened.getVersion?.() ?? opened.waitUntilReady());
    await worker.waitUntilReady();
  }
  return queues.get(name);
}

const ACTIONS = {
  open: async () => null,
  /** What this version writes into a queue's `meta` hash when it opens the queue. */
  version: (_, { bullmq }) => `bullmq:${require(`./npm/node_modules/${bullmq}/package.json`).version}`,
  /** Whether a plain add with this key makes a job: then it has the newest number. */
  add: async (queue, { key }) => {
    const job = await queue.add('ship', { order: 43 }, { deduplication: { id: key } });
    return { id: job.id, created: job.id === (await redis.get(queue.toKey('id'))) };
  },
  /** Any add; the answer is the id of the job that stands for it. */
  send: async (queue, { name = 'ship', data = { order: 42 }, options = {} }) => (await queue.add(name, data, options)).id,
  release: (queue, { key }) => queue.removeDeduplicationKey(key),
  /** The next job becomes active. */
  take: async queue => (await queue.worker.getNextJob('maker', { block: false }))?.id,
  complete: async (queue, { id }) => void (await (await queue.getJob(id)).moveToCompleted('done', 'maker', false)),
  fail: async (queue, { id }) => void (await (await queue.getJob(id)).moveToFailed(new Error('no stock'), 'maker', false)),
  /** Ends an active job as a worker does, and returns its outcome. `unrun` is a job that a child has failed, whose handler is not called. */
  finish: async (queue, { id, fails }) => {
    const job = await queue.getJob(id);
    try {
      if (fails || job.deferredFailure) throw new Error('no stock');
      await job.moveToCompleted('done', 'maker', false);
      return 'completed';
    } catch (error) {
      await job.moveToFailed(error, 'maker', false);
      return job.deferredFailure ? 'unrun' : 'failed';
    }
  },
  park: async (queue, { id }) => (await queue.getJob(id)).moveToWaitingChildren('maker'),
  log: async (queue, { id, line }) => void (await (await queue.getJob(id)).log(line)),
  retry: async (queue, { id, state }) => void (await (await queue.getJob(id)).retry(state)),
  clean: (queue, { state, limit }) => queue.clean(0, limit, state),
  /** Adds `count` jobs with each of the options. */
  many: async (queue, { count, options }) => void (await queue.addBulk(options.flatMap(opts => Array(count).fill({ name: 'ship', data: {}, opts })))),
  promote: async (queue, { id }) => void (await (await queue.getJob(id)).promote()),
  prioritize: async (queue, { id, priority }) => void (await (await queue.getJob(id)).changePriority({ priority })),
  update: async (queue, { id, data }) => void (await (await queue.getJob(id)).updateData(data)),
  requeue: async (queue, { id }) => void (await (await queue.getJob(id)).moveToWait('maker')),
  progress: async (queue, { id, value }) => void (await (await queue.getJob(id)).updateProgress(value)),
  remove: async (queue, { id }) => void (await (await queue.getJob(id)).remove()),
  state: async (queue, { id }) => (await queue.getJob(id))?.getState(),
  /** Adds at a steady rate, half of which a key absorbs. */
  steady: async (queue, { seconds, rate }) => {
    const end = Date.now() + seconds * 1000;
    for (let sent = 0, began = Date.now(); Date.now() < end; ) {
      const due = ((Date.now() - began) * rate) / 1000;
      const adds = [];
      for (; sent < due; sent++) {
        adds.push(queue.add('ship', { order: sent }, sent % 2 ? { deduplication: { id: `k${sent % 20}`, ttl: 500 } } : {}));
      }
      await Promise.all(adds);
      await new Promise(done => setTimeout(done, 5));
    }
  },
  /** Jobs end, so many in each of the last minutes, with a worker that has `metrics`. Every third fails. Answers their moments. */
  counted: async (queue, { bullmq, minutes }) => {
    const { Worker } = require(`./npm/node_modules/${bullmq}`);
    const worker = new Worker(queue.name, null, { ...queue.worker.opts, metrics: { maxDataPoints: 10_000 } });
    const [clock, began, ended] = [Date.now, Date.now(), []];
    for (const [ago, jobs] of minutes) {
      Date.now = () => began - ago * 60_000;
      for (let left = jobs; left > 0; left--) {
        await queue.add('ship', {}, { removeOnComplete: true });
        const [job, failed] = [await worker.getNextJob('maker', { block: false }), left % 3 === 0];
        await (failed ? job.moveToFailed(new Error(`no stock of ${job.id}`), 'maker', false) : job.moveToCompleted(1, 'maker', false));
        ended.push({ at: Date.now(), failed });
      }
    }
    Date.now = clock;
    return ended;
  },
  flow: async (_, { bullmq, prefix, tree }) => {
    const { FlowProducer } = require(`./npm/node_modules/${bullmq}`);
    const flows = new FlowProducer({ connection: redis, prefix });
    const { job } = await flows.add(tree);
    await flows.close();
    return job.id;
  },
  /** Adds a flow, and returns the IDs of all its jobs, parents first. */
  flowIds: async (queue, { bullmq, prefix, tree }) => {
    const { FlowProducer } = require(`./npm/node_modules/${bullmq}`);
    queue.flows ??= new FlowProducer({ connection: redis, prefix });
    const ids = ({ job, children = [] }) => [job.id, ...children.flatMap(ids)];
    return ids(await queue.flows.add(tree));
  },
  reconnect: () => reconnect(redis),
  limit: async (queue, { concurrency, rate, duration }) => {
    await queue.setGlobalConcurrency(concurrency);
    await queue.setGlobalRateLimit(rate, duration);
  },
  trimEvents: async queue => void (await redis.xtrim(queue.toKey('events'), 'MAXLEN', 0)),
  /** Deletes a job's hash, as an eviction does. */
  lose: async (queue, { id }) => void (await redis.del(queue.toKey(id))),
  /** Calls any method of the queue. */
  call: async (queue, { method, args = [] }) => void (await queue[method](...args)),
  pause: queue => queue.pause(),
  resume: queue => queue.resume(),
  /** Like `send`, but returns null if the library throws. */
  attempt: (queue, { data = {}, options }) => queue.add('ship', data, options).then(job => job.id, () => null),
  detach: async (queue, { id }) => (await queue.getJob(id)).removeChildDependency(),
  /** Runs a real worker until the queue has no more ready jobs. Jobs named `bad` fail. */
  drain: async (queue, { bullmq }) => {
    const { Worker } = require(`./npm/node_modules/${bullmq}`);
    const run = async job => (job.name === 'bad' ? Promise.reject(new Error('no stock')) : 'done');
    const worker = new Worker(queue.name, run, { ...queue.worker.opts, autorun: true });
    // BullMQ 5 emits "Connection is closed" if a worker is closed while it connects, which an empty queue would allow.
    await worker.waitUntilReady();
    while (await queue.getJobCountByTypes('wait', 'active', 'prioritized')) await new Promise(done => setTimeout(done, 20));
    await worker.close();
  },
  schedule: async (queue, { id, repeat, template = { name: 'nightly', data: { all: true } } }) =>
    (await queue.upsertJobScheduler(id, repeat, template)).id,
  /** Many adds of both versions, and what became of each. */
  random: async (_, { prefix, queue, seed, count }) => {
    const both = [await queueOf({ bullmq: 'bullmq5', prefix, queue }), await queueOf({ bullmq: 'bullmq6', prefix, queue })];
    return randomAdds(redis, both, seed, count);
  },
};

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const asked = JSON.parse(line);
    const isBull = !asked.bullmq.startsWith('bullmq');
    const answer = isBull ? await runBull(redis, asked) : await ACTIONS[asked.do](await queueOf(asked), asked);
    process.stdout.write(`${JSON.stringify(answer ?? null)}\n`);
  }
}

main().then(() => process.exit(0), error => {
  console.error(error);
  process.exit(1);
});

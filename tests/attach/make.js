// Makes queues with deduplication keys in every state, with BullMQ itself.
//
//   node make.js redis://127.0.0.1:PORT [--bullmq bullmq6] [NAME ...]
//
// With NAMEs, only those scenarios are made. Every queue is called `at-NAME`; ids of jobs are the same in every run. What is to be
// read there says scenarios.json.
'use strict';

const HOUR = 3_600_000;
const KEY = 'order-42';
const { url, bullmq, names } = read(process.argv.slice(2));
const { Queue, Worker } = require(`./npm/node_modules/${bullmq}`);
const Redis = require('./npm/node_modules/ioredis');
const redis = new Redis(url, { maxRetriesPerRequest: null });
const sleep = ms => new Promise(done => setTimeout(done, ms));

/** One queue and what the scenarios do in it. */
class Bench {
  constructor(name) {
    this.name = `at-${name}`;
    this.options = { connection: redis, prefix: prefixOf(name) };
    this.at = `${prefixOf(name)}:${this.name}:`;
    this.queue = new Queue(this.name, this.options);
  }
  add(deduplication, more = {}, key = KEY) {
    return this.queue.add('ship', { order: 42 }, { deduplication: { id: key, ...deduplication }, ...more });
  }
  /** The next job becomes active, as a worker's would, with a lock of an hour; nobody works on it. */
  async take(lockDuration = HOUR) {
    const worker = new Worker(this.name, null, { ...this.options, autorun: false, lockDuration });
    await worker.waitUntilReady();
    const job = await worker.getNextJob('maker', { block: false });
    await worker.close(true);
    return job;
  }
  async complete(job) {
    await (job ?? (await this.take())).moveToCompleted('done', 'maker', false);
  }
  async fail(job) {
    await (job ?? (await this.take())).moveToFailed(new Error('no stock'), 'maker', false);
  }
  /** A real worker, which also looks for stalled jobs, until one job has completed. */
  async workOnce() {
    const worker = new Worker(this.name, async () => 'done', { ...this.options, stalledInterval: 100 });
    worker.on('error', () => {});
    await new Promise(done => worker.once('completed', done));
    await worker.close();
  }
}

/** Name, then how it comes about. Only where it says "by hand" is Redis written to directly. */
const SCENARIOS = {
  // The owner is still to end: the key is held rightly.
  'waiting': async b => { await b.add(); },
  'delayed': async b => { await b.add({}, { delay: HOUR }); },
  'active': async b => { await b.add(); await b.take(); },
  'active-worker-gone': async b => { await b.add(); await b.take(20); await sleep(60); },
  'waiting-children': async b => {
    await b.add();
    const parent = await b.take();
    const child = new Bench('waiting-children-part');
    await child.queue.add('part', {}, { parent: { id: parent.id, queue: b.at.slice(0, -1) } });
    await parent.moveToWaitingChildren('maker');
  },
  'ttl-waiting': async b => { await b.add({ ttl: HOUR }); },
  'ttl-before-delay': async b => { await b.add({ ttl: HOUR }, { delay: 24 * HOUR }); },
  'debounced': async b => { for (let i = 0; i < 3; i++) await b.add({ ttl: HOUR, extend: true, replace: true }, { delay: HOUR }); },
  'replace-refused': async b => { await b.add({ replace: true }); await b.add({ replace: true }); },
  'next-kept': async b => {
    await b.add({ keepLastIfActive: true });
    await b.take();
    await b.add({ keepLastIfActive: true });
    await b.add({ keepLastIfActive: true });
  },
  'retried-twin': async b => { // job 1 waits again without the key, which job 2 has
    await b.add();
    await b.fail();
    await b.add();
    const [failed] = await b.queue.getFailed();
    await failed.retry();
  },
  'other-prefix': async b => { await b.add({ ttl: HOUR }); },

  // The owner has ended, the key's time has not: nothing is wrong, and it ends by itself.
  'window-completed': async b => { await b.add({ ttl: HOUR }); await b.complete(); },
  'window-owner-removed': async b => { await b.add({ ttl: HOUR }, { removeOnComplete: true }); await b.complete(); },
  'window-extended': async b => { await b.add({ ttl: HOUR / 2, extend: true }); await b.complete(); await b.add({ ttl: HOUR, extend: true }); },

  // Nothing will ever end the key.
  'stray-owner-lost': async b => { await b.add(); await b.take(); await lose(b, '1'); }, // by hand: what an eviction does
  'stray-completed': async b => { await overstay(b, {}, () => b.complete()); },
  'stray-husk': async b => { // by hand: the hash is lost while the job runs. The stall check then makes an empty one
    await b.add();
    await b.take(20);
    await redis.del(b.at + '1');
    await b.workOnce();
  },
  'stray-in-no-list': async b => { await b.add(); await redis.lrem(b.at + 'wait', 0, '1'); }, // by hand: what 5 does that resumes a queue to which 6 has added

  // No key, but an add that was kept for the end of its owner is left over.
  'kept-add-left': async b => {
    await b.add({ keepLastIfActive: true });
    const job = await b.take(20);
    await b.add({ keepLastIfActive: true });
    await b.queue.removeDeduplicationKey(KEY);
    await sleep(60);
    await job.remove();
  },
};

/** A key whose time runs after its owner's end loses its time, and so its end, by this combination of options. */
async function overstay(bench, more, end) {
  await bench.add({ ttl: HOUR }, more);
  await end();
  await bench.add({ ttl: HOUR, extend: true, keepLastIfActive: true });
}

/** A job goes without a trace, as when Redis evicts it. */
async function lose(bench, id) {
  await redis.del(bench.at + id, `${bench.at}${id}:lock`);
  await redis.lrem(bench.at + 'active', 0, id);
}

function prefixOf(name) {
  return name === 'other-prefix' ? 'shop:{eu}' : 'bull';
}

function read(words) {
  const found = { url: words[0], bullmq: 'bullmq5', names: [] };
  for (let i = 1; i < words.length; i++) {
    if (words[i] === '--bullmq') found.bullmq = words[++i];
    else found.names.push(words[i]);
  }
  return found;
}

async function main() {
  const unknown = names.filter(name => !(name in SCENARIOS));
  if (unknown.length > 0) throw new Error(`no such scenario: ${unknown.join(', ')}`);
  for (const name of names.length > 0 ? names : Object.keys(SCENARIOS)) {
    const bench = new Bench(name);
    await bench.queue.getVersion();
    await SCENARIOS[name](bench);
  }
}

main().then(() => process.exit(0), error => {
  console.error(error);
  process.exit(1);
});


// Usage: programs.js PROGRAM LIBRARY PORT [JSON]
// Runs one program on the queue `work`, and prints what it observed.
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');

const [name, library, port, input] = process.argv.slice(2);
const imported = require(library);
const isBull = !library.startsWith('bullmq');
const connection = { host: '127.0.0.1', port: Number(port) };
const SHORT_LOCKS = { lockDuration: 1_000, stalledInterval: 200 };

function openQueue(settings = {}) {
  return isBull ? new imported('work', { redis: connection, settings }) : new imported.Queue('work', { connection });
}

function startWorker(handler, settings = {}) {
  if (!isBull) return new imported.Worker('work', handler, { connection, ...settings });
  const queue = openQueue(settings);
  void queue.process('*', handler);
  return queue;
}

async function until(isDone) {
  while (!(await isDone())) await sleep(20);
}

/** Takes the job `task` through some steps. The producer and the worker have connections of their own. */
async function playSteps(queueName, steps) {
  const open = () =>
    isBull ? new imported(queueName, { redis: connection }) : new imported.Queue(queueName, { connection });
  const queue = open();
  const worker = isBull ? open() : new imported.Worker(queueName, null, { connection, lockDuration: 3_600_000, autorun: false });
  const edit = (job, text) => (job.updateData ?? job.update).call(job, { text });
  const received = [];
  let taken;
  const actions = {
    add: (_, text) => queue.add('task', { text }, { jobId: 'task' }),
    addDated: (_, text) => queue.add('task', { text }, { jobId: 'task', timestamp: 1_700_000_000_000 }),
    addKeyed: (job, text) =>
      queue.add('task', { text }, { jobId: job ? undefined : 'task', deduplication: { id: 'key', keepLastIfActive: true } }),
    async take() {
      taken = await worker.getNextJob('token');
      received.push(taken.data.text);
    },
    complete: (job, text) => job.moveToCompleted(text, isBull || 'token', isBull),
    fail: (job) => job.moveToFailed(new Error('declined'), isBull || 'token', false),
    async retry(job) {
      // Bull keeps the lock of a job that another client has failed.
      if (isBull) await queue.client.del(job.lockKey());
      await job.retry();
    },
    async remove(job) {
      if (isBull) await queue.client.del(job.lockKey());
      await job.remove();
    },
    edit,
    save: (_, text) => edit(taken, text),
  };
  for (const [action, text] of steps.map((step) => step.split(':'))) await actions[action](await queue.getJob('task'), text);
  return received;
}

const programs = {
  /** Plays the steps of each queue, and returns what its runs received. */
  async steps() {
    const received = {};
    for (const [queue, steps] of Object.entries(JSON.parse(input))) received[queue] = await playSteps(queue, steps);
    return received;
  },

  /** Sends job IDs as numbers, as BullMQ for Python does. */
  async numericIds() {
    const queue = openQueue();
    await queue.waitUntilReady();
    for (const id of JSON.parse(input)) await queue.backend.addJob(new imported.Job(queue, 'user', {}).asJSON(), id, {});
    return null;
  },

  async removed() {
    const queue = openQueue();
    // A short backoff could end before the failure reaches the broker.
    const refund = await queue.add('refund', { order: 7 }, { attempts: 3, backoff: 3_600_000, removeOnFail: true });
    const charge = await queue.add('charge', { order: 8 }, { jobId: 'order-8', removeOnComplete: true });
    const unwanted = await queue.add('remind', { order: 9 }, { delay: 3_600_000 });
    await (unwanted.updateData ?? unwanted.update).call(unwanted, {
      order: 10,
    });
    await unwanted.remove();
    let failures = 0;
    startWorker(async (job) => {
      await job.log(`${job.name} started`);
      if (job.name === 'refund') throw new Error(`card declined ${++failures}`);
      return { paid: true };
    });
    await until(async () => {
      if (await refund.isDelayed()) await refund.promote();
      return !(await queue.getJob(refund.id)) && !(await queue.getJob(charge.id));
    });
    return refund.id;
  },

  /** Takes a job, and exits without finishing it. */
  async crash() {
    await openQueue().add('transcode', { file: 'a.mov' });
    return new Promise((resolve) => startWorker((job) => new Promise(() => resolve(job.id)), SHORT_LOCKS));
  },

  async recover() {
    await once(
      startWorker(async () => 'done', { ...SHORT_LOCKS, lockDuration: 60_000 }),
      'completed',
    );
    return null;
  },

  /** Returns each call that the library sent: its number and the ID that it asked for. */
  async calls() {
    const queue = openQueue();
    const key = {
      [isBull || library === 'bullmq513' ? 'debounce' : 'deduplication']: {
        id: 'key',
      },
    };
    const all = [{}, { delay: 60_000 }, { priority: 2 }, { lifo: true }, { jobId: 'text' }, key, { ...key, jobId: 'unused' }];
    all.push({ jobId: 4711 }, { jobId: 20_261_231_000_001 });
    const calls = [];
    let number = 0;
    for (const isBulk of [false, false, true]) {
      for (const options of all) {
        const data = { number: ++number };
        const opts = structuredClone(options);
        try {
          await (isBulk ? queue.addBulk([{ name: 'call', data, opts }]) : queue.add('call', data, opts));
          calls.push([number, options.jobId === undefined ? null : String(options.jobId)]);
        } catch (error) {
          // Newer versions refuse a number before they send anything.
          if (typeof options.jobId !== 'number') throw error;
        }
      }
    }
    return calls;
  },

  async overwrite() {
    const queue = openQueue();
    await queue.add({ invoice: 3 }, { jobId: 3 });
    await queue.add({ newsletter: 'a' });
    await queue.add({ newsletter: 'b' });
    return (await queue.getJob(3)).data;
  },

  /** Gives another job the ID of a schedule's next run. */
  async blockedSchedule() {
    const queue = openQueue();
    const client = new (require('ioredis'))(connection);
    const first = await queue.upsertJobScheduler('nightly', { every: 3_600_000 }, { name: 'report', data: { full: true } });
    const next = `repeat:nightly:${Number(first.id.split(':')[2]) + 3_600_000}`;
    await client.hset(`bull:work:${next}`, 'name', 'report', 'data', '{}');
    await once(
      startWorker(async () => {}),
      'completed',
    );
    return next;
  },
};

void programs[name]().then((result) => process.stdout.write(JSON.stringify(result), () => process.exit(0)));

// Usage: programs.js PROGRAM LIBRARY PORT
// Runs one program on the queue `work`, and prints what it observed.
const { once } = require('node:events');
const { setTimeout: sleep } = require('node:timers/promises');

const [name, library, port] = process.argv.slice(2);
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

const programs = {
  async removed() {
    const queue = openQueue();
    const refund = await queue.add('refund', { order: 7 }, { attempts: 3, backoff: 50, removeOnFail: true });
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
    await until(async () => !(await queue.getJob(refund.id)) && !(await queue.getJob(charge.id)));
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

// Uses BullMQ or bunqueue as applications do: distinct payloads of about 1 kB, a key for each record, awaited adds, and a worker that
// logs and reports progress. Prints four rates per second as JSON. The last two phases have four times as many jobs.
//
//     bun everyday.ts CLIENT PORT JOBS
import { randomBytes } from 'node:crypto';
import { load } from './load.ts';

interface Job {
  data: { order: number };
  log(line: string): Promise<unknown>;
  updateProgress(percent: number): Promise<unknown>;
}

const BULK_SIZE = 100;
const connection = { host: '127.0.0.1', port: Number(process.argv[3]) };
const jobs = Number(process.argv[4]);
const isBullMq = process.argv[2] === 'bullmq';
const { Queue, Worker } = await (isBullMq ? load('bullmq6', '../attach/npm') : load('bunqueue/client', '../sdk/npm'));
const queue = new Queue('orders', { connection });
let order = 0;

function nextJob(): { name: string; data: object; opts: object } {
  order += 1;
  return {
    name: 'sync',
    data: { order, note: randomBytes(500).toString('hex') },
    opts: { deduplication: { id: `order:${order}` }, attempts: 3, removeOnComplete: isBullMq ? 1000 : true },
  };
}

async function addEach(count: number): Promise<void> {
  for (let added = 0; added < count; added++) {
    const { name, data, opts } = nextJob();
    await queue.add(name, data, opts);
  }
}

async function addInBulk(count: number): Promise<void> {
  for (let left = count; left > 0; left -= BULK_SIZE) {
    await queue.addBulk(Array.from({ length: Math.min(left, BULK_SIZE) }, nextJob));
  }
}

async function handle(job: Job): Promise<object> {
  await job.log('started');
  await job.updateProgress(50);
  return { order: job.data.order };
}

async function drain(count: number, concurrency: number): Promise<void> {
  const worker = new Worker('orders', handle, { connection, concurrency });
  let left = count;
  await new Promise<void>((resolve, reject) => {
    worker.on('completed', () => --left === 0 && resolve());
    worker.on('failed', (_: Job, error: Error) => reject(error));
  });
  await worker.close();
}

async function rate(count: number, work: (count: number) => Promise<void>): Promise<number> {
  const start = performance.now();
  await work(count);
  return (count * 1000) / (performance.now() - start);
}

const rates = [
  await rate(jobs, addEach),
  await rate(jobs, (count) => drain(count, 1)),
  await rate(4 * jobs, addInBulk),
  await rate(4 * jobs, (count) => drain(count, 10)),
];
console.log(JSON.stringify(rates));
process.exit(0);

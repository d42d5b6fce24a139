// Drives one system with its official client, and prints jobs a second as JSON: added, absorbed, worked off.
//
//     bun drive.ts CLIENT PORT JOBS [BATCH]
import { strictEqual } from 'node:assert';
import { setTimeout as sleep } from 'node:timers/promises';
import { load } from './load.ts';

const [client, port, jobs, batch] = [process.argv[2], ...process.argv.slice(3).map(Number)] as [string, number, number, number?];
const IN_FLIGHT = 128;
const CONCURRENCY = Number(process.env.CONCURRENCY ?? IN_FLIGHT);
const connection = { host: '127.0.0.1', port };
const data = { pad: 'x'.repeat(90) };

interface System {
  add(key?: string): Promise<unknown>;
  /** Starts one worker, which calls back for each job that it has done. */
  work(done: () => void): Promise<void>;
  /** Jobs that the server has and that are not acknowledged. */
  open(): Promise<number>;
}

/** BullMQ and bunqueue have one interface. */
async function likeBull(name: string, folder: string): Promise<System> {
  const { Queue, Worker } = await load(name, folder);
  const queue = new Queue('q', { connection });
  return {
    add: (key) => queue.add('job', data, { removeOnComplete: true, ...(key && { deduplication: { id: key } }) }),
    work: async (done) => {
      new Worker('q', async () => {}, { connection, concurrency: CONCURRENCY, batchSize: batch }).on('completed', done);
    },
    open: async () => {
      const counts = await (queue.getJobCountsAsync?.() ?? queue.getJobCounts());
      return counts.waiting + counts.active;
    },
  };
}

/** `confirmed`: the worker waits for the answer to each acknowledgement, as those of the others do. */
async function jetStream(confirmed: boolean): Promise<System> {
  const nats = await (await load('nats', 'npm')).connect({ servers: `127.0.0.1:${port}` });
  const [manager, stream] = [await nats.jetstreamManager(), nats.jetstream()];
  await manager.streams.add({ name: 'q', subjects: ['q'], retention: 'workqueue', storage: 'file' });
  await manager.consumers.add('q', { durable_name: 'worker', ack_policy: 'explicit' });
  return {
    add: (key) => stream.publish('q', JSON.stringify(data), { msgID: key }),
    work: async (done) => {
      const callback = async (message: { json(): unknown; ack(): void; ackAck(): Promise<boolean> }) => {
        message.json();
        await (confirmed ? message.ackAck() : message.ack());
        done();
      };
      await (await stream.consumers.get('q', 'worker')).consume({ max_messages: batch, callback });
    },
    open: async () => (await manager.streams.info('q')).state.messages,
  };
}

async function rate(work: () => Promise<unknown>): Promise<number> {
  const began = performance.now();
  await work();
  return (jobs * 1000) / (performance.now() - began);
}

function addAll(system: System, key?: string): Promise<unknown> {
  let left = jobs;
  const adder = async () => {
    while (left-- > 0) await system.add(key);
  };
  return Promise.all(Array.from({ length: IN_FLIGHT }, adder));
}

async function workOff(system: System): Promise<void> {
  let left = jobs + 1;
  await new Promise<void>((end, fail) => system.work(() => --left === 0 && end()).catch(fail));
  while ((await system.open()) > 0) await sleep(2);
}

const SYSTEMS: Record<string, () => Promise<System>> = {
  bunqueue: () => likeBull('bunqueue/client', '../sdk/npm'),
  bullmq: () => likeBull('bullmq6', '../attach/npm'),
  jetstream: () => jetStream(false),
  'jetstream-confirmed': () => jetStream(true),
};
const system = await SYSTEMS[client]!();
const added = await rate(() => addAll(system));
await system.add('held');
const absorbed = await rate(() => addAll(system, 'held'));
strictEqual(await system.open(), jobs + 1, 'each add made a job, and no repeat did');
console.log(JSON.stringify([added, absorbed, await rate(() => workOff(system))]));
process.exit(0);

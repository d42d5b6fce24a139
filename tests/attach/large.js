// Fills Redis with BullMQ jobs in which every value that can be large has 1 MB.
//
//   node large.js redis://127.0.0.1:PORT
'use strict';

const Redis = require('./npm/node_modules/ioredis');
const { FlowProducer, Queue, Worker } = require('./npm/node_modules/bullmq5');

const HOUR = 3_600_000;
const LARGE = 'x'.repeat(1_000_000);
const connection = new Redis(process.argv[2], { maxRetriesPerRequest: null });

function open(name) {
  const worker = new Worker(name, null, { connection, autorun: false, lockDuration: HOUR });
  return [new Queue(name, { connection }), () => worker.getNextJob('maker', { block: false })];
}

/** Many small events on both sides of large ones, so that neither end of the stream predicts its middle. */
async function events() {
  const [queue, take] = open('render');
  const small = () => queue.addBulk(Array.from({ length: 40 }, () => ({ name: 'small', data: {}, opts: { delay: HOUR } })));
  await small();
  for (let i = 0; i < 10; i++) {
    await queue.add('page', {}, { removeOnComplete: true });
    await (await take()).moveToCompleted(LARGE, 'maker', false);
  }
  await small();
}

async function jobs() {
  const [queue, take] = open('files');
  await queue.add('store', { file: LARGE }, { jobId: 'broken' });
  const failed = await take();
  await failed.updateProgress({ note: LARGE });
  for (const line of ['first', LARGE, LARGE, LARGE, 'last']) await failed.log(line);
  await failed.moveToFailed(new Error(LARGE), 'maker', false);
  await queue.add('store', { small: true }, { jobId: 'done' });
  await (await take()).moveToCompleted(LARGE, 'maker', false);
  const deferring = { deduplication: { id: 'deferring', keepLastIfActive: true } };
  await queue.add('store', { file: LARGE }, { jobId: 'running', ...deferring });
  await take();
  await queue.add('store', { file: LARGE }, deferring);
  await queue.add('store', { file: LARGE }, { jobId: 'later', delay: HOUR });
  for (let i = 0; i < 8; i++) {
    const options = { jobId: `waiting-${i}`, deduplication: { id: `file-${i}` }, ...(i < 3 ? { note: LARGE } : {}) };
    await queue.add('store', { file: LARGE, end: `needle-${i}` }, options);
  }
  await connection.set('bull:files:de:stuck', 'gone');
}

async function flow() {
  const [, take] = open('parts');
  const children = Array.from({ length: 4 }, () => ({ name: 'part', queueName: 'parts', opts: { removeOnComplete: true } }));
  await new FlowProducer({ connection }).add({ name: 'whole', queueName: 'wholes', opts: { jobId: 'parent' }, children });
  for (let left = children.length; left > 0; left--) await (await take()).moveToCompleted(LARGE, 'maker', false);
}

async function schedules() {
  const [queue] = open('nightly');
  for (let i = 0; i < 3; i++) await queue.upsertJobScheduler(`report-${i}`, { pattern: '0 3 1 1 *' }, { data: { file: LARGE } });
}

/** Not large one by one, but together more than one round trip may carry. */
async function medium() {
  const [queue] = open('letters');
  for (let i = 0; i < 50; i++) await queue.add('print', { text: 'y'.repeat(50_000) });
}

Promise.all([events(), jobs(), flow(), schedules(), medium()]).then(() => process.exit(0), error => {
  console.error(error.stack);
  process.exit(1);
});

// Usage: mixed.js PORT HTTP_URL TOKEN
// Adds jobs with BullMQ, Bull and bunqueue's HTTP API in turns, and leaves held keys, a stuck key and blocking job IDs.
const { once } = require('node:events');
const Bull = require('bull4');
const { Queue, Worker } = require('bullmq5');

const [port, url, password] = process.argv.slice(2);
const connection = { host: '127.0.0.1', port: Number(port), password };
const third = { ...connection, db: 3 };

async function addNamesakes() {
  const queues = [{ connection }, { connection, prefix: 'shop' }, { connection: third }].map((options) => new Queue('mail', options));
  const headers = { 'Content-Type': 'application/json', Authorization: `Bearer ${password}` };
  for (const version of [1, 2]) {
    const deduplication = { id: 'welcome' };
    const body = JSON.stringify({ name: 'send', data: { version }, deduplication });
    await fetch(`${url}/queues/mail/jobs`, { method: 'POST', headers, body });
    for (const queue of queues) await queue.add('send', { version }, { deduplication });
  }
  await Promise.all(queues.map((queue) => queue.close()));
}

async function failOrder() {
  const options = { connection: third, prefix: 'shop' };
  const queue = new Queue('orders', options);
  const worker = new Worker('orders', () => Promise.reject(new Error('no stock')), options);
  await Promise.all([once(worker, 'failed'), queue.add('ship', {}, { jobId: 'order-42' })]);
  await worker.close();
  await queue.add('ship', {}, { jobId: 'order-42' });
  const client = await queue.client;
  await client.set('shop:orders:de:stray', 'order-42');
  // Only the add log still shows the duplicate.
  await client.xtrim('shop:orders:events', 'MAXLEN', 0);
  await queue.upsertJobScheduler('yearly', { pattern: '0 0 1 7 *' }, { name: 'count' });
  await queue.close();
}

async function finishBullJobs() {
  const queue = new Bull('legacy', { redis: connection });
  queue.process('run', (job) => (job.id === 'has-failed' ? Promise.reject(new Error('no')) : Promise.resolve()));
  for (const event of ['failed', 'completed']) {
    const jobId = `has-${event}`;
    await Promise.all([once(queue, event), queue.add('run', {}, { jobId })]);
    await queue.add('run', {}, { jobId });
  }
  await queue.close();
}

addNamesakes()
  .then(failOrder)
  .then(finishBullJobs)
  .then(() => console.log('{}'));

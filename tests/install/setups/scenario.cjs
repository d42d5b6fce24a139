// The test that every setup runs: a job is retried after an hour, and then succeeds.
const assert = require('node:assert/strict');
const { Queue, Worker } = require('bullmq');

module.exports = async function retry(broker) {
  await broker.reset();
  const queue = new Queue('mail', { connection: broker.redis });
  const handler = async (job) => (job.attemptsMade === 0 ? Promise.reject(new Error('down')) : { sent: true });
  const worker = new Worker('mail', handler, { connection: broker.redis });
  try {
    await queue.add('send', {}, { attempts: 2, backoff: 3_600_000 });
    await broker.runFor('2h');
    assert.equal((await broker.add('own', 'job')).outcome, 'created');
    const [{ state, attempts, result }] = await broker.jobs('mail');
    assert.deepEqual({ state, attempts, result }, { state: 'completed', attempts: 2, result: { sent: true } });
  } finally {
    await worker.close();
    await queue.close();
  }
};

// What the tests of explore() share. LIBRARY selects the BullMQ version, and SHARED=1 gives all clients one connection.
const assert = require('node:assert/strict');
const { after, before } = require('node:test');
const { Redis } = require('ioredis');
const { startBroker } = require('onceover');

const bullmq = require(process.env.LIBRARY ?? 'bullmq');
let broker;
before(async () => (broker = await startBroker()));
after(() => broker.stop());

/** Explores a program, which receives `run` with functions that open clients and close them afterward. */
function explore(program, options) {
  const body = (run) => {
    const connection = process.env.SHARED ? new Redis({ ...broker.redis, maxRetriesPerRequest: null }) : broker.redis;
    run.after(() => connection.disconnect?.());
    const open = (client) => (run.after(() => client.waitUntilReady().finally(() => client.close())), client);
    const work = (handler, { name = 'q', ...rest } = {}) => open(new bullmq.Worker(name, handler, { connection, ...rest }));
    return program({ ...run, broker, connection, open, work, queue: open(new bullmq.Queue('q', { connection })) });
  };
  return broker.explore(bullmq, body, { handlerTimeout: '2m', ...options });
}

/** Returns the message of a search that must find a failing assertion. */
async function failure(program, options) {
  const error = await explore(program, options).then((result) => new Error(`No failure: ${JSON.stringify(result)}`), (caught) => caught);
  assert.match(error.message, /^The test fails/);
  assert.equal(error.cause.code, 'ERR_ASSERTION');
  return error.message;
}

/** Returns a program that saves a document twice, and expects the worker's copy to be current. */
const sync = (enqueue, usesPayload) => async (run) => {
  let source, copy;
  run.work(async (job) => void (copy = usesPayload ? job.data.version : source));
  for (source of [1, 2]) {
    await (typeof enqueue === 'function' ? enqueue(run, { version: source }) : run.queue.add('sync', { version: source }, enqueue));
  }
  await run.settle();
  assert.equal(copy, 2);
};

const KEY = { deduplication: { id: 'doc' } };
const KEEP_LAST = { deduplication: { id: 'doc', keepLastIfActive: true } };
const debounce = (ttl, delay = 5_000) => ({ delay, deduplication: { id: 'doc', ttl, extend: true, replace: true } });

module.exports = { KEEP_LAST, KEY, bullmq, debounce, explore, failure, getBroker: () => broker, sync };

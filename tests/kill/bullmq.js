// Usage: bullmq.js URL ROUND
// Adds and completes BullMQ jobs until the connection closes, and prints each acknowledged change as a line of JSON.
'use strict';

const { Queue, Worker } = require('../attach/npm/node_modules/bullmq6');
const Redis = require('../attach/npm/node_modules/ioredis');

const [url, round] = process.argv.slice(2);
const DAY = 86_400_000;
let count = 0;

/** Returns a connection whose end, which only the kill causes, exits the program. Its errors are therefore ignored. */
function connect() {
  const connection = new Redis(url, { maxRetriesPerRequest: null });
  return connection.on('error', () => {}).on('close', () => process.exit(0));
}

/** Adds every key twice. Half of the keys have a TTL, and the others are released when their job finishes. */
async function produce() {
  const queue = new Queue('kill', { connection: connect(), streams: { events: { maxLen: 1_000_000 } } });
  queue.on('error', () => {});
  for (;;) {
    const number = count++ >> 1;
    const data = { key: `${round}-${number}`, hasTtl: number % 2 === 0 };
    const { id } = await queue.add('job', data, { deduplication: { id: data.key, ttl: data.hasTtl ? DAY : undefined } });
    console.log(JSON.stringify(['added', id, data]));
  }
}

async function consume() {
  const worker = new Worker('kill', null, { connection: connect(), lockDuration: DAY, skipStalledCheck: true });
  worker.on('error', () => {});
  for (;;) {
    const job = await worker.getNextJob('token', { block: false });
    if (!job) continue;
    console.log(JSON.stringify(['started', job.id, job.data]));
    await job.moveToCompleted(job.data.key, 'token', false);
    console.log(JSON.stringify(['completed', job.id, job.data]));
  }
}

for (const loop of [produce, produce, produce, produce, produce, consume]) loop();

// A BullMQ producer and manual worker with a frozen clock. Reads one JSON request per line and prints one JSON response.
//
//   node bullmq.js PACKAGE REDIS_URL
'use strict';

const readline = require('node:readline');
const Redis = require('../attach/npm/node_modules/ioredis');

const { Queue, Worker } = require(`../attach/npm/node_modules/${process.argv[2]}`);

const DAY = 86_400_000;
const TOKEN = 'worker';
const connection = new Redis(process.argv[3], { maxRetriesPerRequest: null });
const queues = new Map();
const activeJobs = new Map();

// BullMQ sends the client's time to Redis for every delay and backoff.
let now = Date.now();
Date.now = () => now;

function open(name) {
  if (!queues.has(name)) {
    const worker = new Worker(name, null, { connection, autorun: false, lockDuration: DAY, skipStalledCheck: true });
    queues.set(name, { queue: new Queue(name, { connection }), worker });
  }
  return queues.get(name);
}

const ACTIONS = {
  async add({ queue, data, options }) {
    try {
      const { id } = await open(queue).queue.add('job', data, options);
      return { id, data: (await open(queue).queue.getJob(id))?.data };
    } catch (error) {
      return { error: error.message };
    }
  },
  async pull({ queue }) {
    const job = await open(queue).worker.getNextJob(TOKEN, { block: false });
    if (!job) return null;
    activeJobs.set(`${queue}:${job.id}`, job);
    return { id: job.id, data: job.data };
  },
  async finish({ queue, id, fails }) {
    const job = activeJobs.get(`${queue}:${id}`);
    await (fails ? job.moveToFailed(new Error('failed'), TOKEN, false) : job.moveToCompleted(null, TOKEN, false));
  },
  async jobs({ queue, state }) {
    return (await open(queue).queue.getJobs([state])).map((job) => job.data);
  },
};

async function main() {
  for await (const line of readline.createInterface({ input: process.stdin })) {
    const request = JSON.parse(line);
    now = request.now;
    console.log(JSON.stringify((await ACTIONS[request.action](request)) ?? null));
  }
  process.exit(0);
}

main().catch((error) => {
  console.error(error);
  process.exit(1);
});

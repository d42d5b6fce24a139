// Usage: npm_scenarios.cjs [REDIS_PORT]
// Prints the runs and the final jobs of some scenarios: with hours of skipped time on Onceover, or with short real delays on Redis.
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');
const { Redis } = require('ioredis');
const { startBroker } = require('onceover');

// No result depends on how fast the machine is.
const SCENARIOS = {
  async retries(queue, unit) {
    await queue.add('fails', {}, { attempts: 5, backoff: { type: 'exponential', delay: unit / 10 } });
  },
  async delays(queue, unit) {
    const timestamp = Date.now();
    await queue.addBulk([3, 1, 2].map((n) => ({ name: `after ${n}`, opts: { timestamp, delay: n * unit } })));
  },
  async schedule(queue, unit) {
    await queue.upsertJobScheduler('tick', { every: unit, limit: 4 });
  },
  async stall(queue) {
    await queue.add('stalls', {});
  },
  async key(queue, unit, pass) {
    const opts = { deduplication: { id: 'order:42', ttl: 5 * unit } };
    await queue.addBulk([{ name: 'first', opts }, { name: 'duplicate', opts }]);
    await pass(6);
    await queue.add('later', {}, opts);
  },
};

async function main() {
  const port = Number(process.argv[2]);
  const broker = port ? undefined : await startBroker({ shiftDate: true });
  const [connection, unit, results] = [broker?.redis ?? { host: '127.0.0.1', port }, broker ? 3_600_000 : 200, {}];
  const redis = new Redis(connection);
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    const [queue, runs] = [new Queue(name, { connection }), []];
    await scenario(queue, unit, (units) => (broker ? broker.advance(units * unit) : sleep(units * unit)));
    const handler = async (job) => {
      runs.push(`${job.name} #${job.attemptsMade + 1}`);
      if (job.name === 'fails') throw new Error('down');
      if (job.name === 'stalls' && job.stalledCounter === 0) await (broker ? broker.fault(name, 'stall') : redis.del(`bull:${name}:${job.id}:lock`));
    };
    const worker = new Worker(name, handler, { connection, stalledInterval: 200 });
    const events = [];
    for (const event of ['active', 'completed', 'failed', 'stalled', 'error']) worker.on(event, () => events.push(event));
    if (broker) await broker.runFor('1d');
    else while (await queue.getJobCountByTypes('waiting', 'delayed', 'active')) await sleep(20);
    await worker.close();
    results[name] = { runs, events: events.sort(), counts: await queue.getJobCounts() };
    await queue.close();
  }
  redis.disconnect();
  console.log(JSON.stringify(results));
}

main();

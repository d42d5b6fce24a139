// Usage: npm_scenarios.cjs [REDIS_PORT]
// Prints the runs and the final jobs of some scenarios: with hours of skipped time on Onceover, or with short real delays on Redis.
const { setTimeout: sleep } = require('node:timers/promises');
const { Queue, Worker } = require('bullmq');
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
  for (const [name, scenario] of Object.entries(SCENARIOS)) {
    const [queue, runs] = [new Queue(name, { connection }), []];
    await scenario(queue, unit, (units) => (broker ? broker.advance(units * unit) : sleep(units * unit)));
    const handler = async (job) => {
      runs.push(`${job.name} #${job.attemptsMade + 1}`);
      if (job.name === 'fails') throw new Error('down');
    };
    const worker = new Worker(name, handler, { connection });
    if (broker) await broker.runFor('1d');
    else while (await queue.getJobCountByTypes('waiting', 'delayed', 'active')) await sleep(20);
    results[name] = { runs, counts: await queue.getJobCounts() };
    await worker.close();
    await queue.close();
  }
  console.log(JSON.stringify(results));
}

main();

// Usage: ephemeral_explore.cjs PACKAGE_INDEX ROUNDS. Prints the cost of one order of explore() relative to an ordinary run, for ephemeral.py.
const assert = require('node:assert/strict');
const bullmq = require('../attach/npm/node_modules/bullmq6');

const { startBroker } = require(process.argv[2]);

async function body(connection, settle) {
  let source, copy;
  const queue = new bullmq.Queue('search', { connection });
  const worker = new bullmq.Worker('search', async () => void (copy = source), { connection });
  for (source of [1, 2, 3]) await queue.add('index', {}, { deduplication: { id: 'doc', keepLastIfActive: true } });
  await settle();
  await worker.close();
  await queue.close();
  assert.equal(copy, 3);
}

async function main() {
  const [broker, ratios] = [await startBroker({ shiftDate: true }), []];
  for (let round = 0; round < Number(process.argv[3]); round++) {
    // This includes the search's own checks, such as repeating the first order.
    const began = performance.now();
    const { orders } = await broker.explore(bullmq, (run) => body(broker.redis, run.settle));
    const searched = performance.now();
    for (let i = 0; i < orders; i++) await broker.reset().then(() => body(broker.redis, broker.idle));
    ratios.push((searched - began) / (performance.now() - searched));
  }
  await broker.stop();
  console.log(JSON.stringify(ratios));
}

main();

// Usage: outage.js URL SEED [--erases]
// Starts producers and workers of each library at random times around outages. Prints "begin" or "end" to request each step of
// an outage, and waits for a line in response. Finally prints what became of the jobs as JSON.
const readline = require('node:readline');
const { setTimeout: sleep } = require('node:timers/promises');

const [url, seed, erases] = process.argv.slice(2);
const responses = readline.createInterface({ input: process.stdin })[Symbol.asyncIterator]();
let state = Number(seed) * 7919 + 1;
const random = (below) => (state = (state * 48271) % 2147483647) % below;
const quiet = (emitter) => emitter.on('error', () => {});

function producer(library, name) {
  const Library = require(library);
  return quiet(library === 'bull4' ? new Library(name, url) : new Library.Queue(name, { connection: { url } }));
}

function worker(library, name, handler) {
  const Library = require(library);
  if (library !== 'bull4') return quiet(new Library.Worker(name, handler, { connection: { url }, concurrency: 2 }));
  const queue = producer(library, name);
  queue.process('job', 2, handler);
  return queue;
}

async function outages(times) {
  for (const [index, time] of times.entries()) {
    await sleep(time);
    console.log(index % 2 ? 'end' : 'begin');
    await responses.next();
  }
}

/** Adds jobs until the outages are over, and then one more, which must be accepted and completed. */
async function run(library, name, [producerStart, workerStart, runTime], ended) {
  const result = { accepted: [], refused: [], ran: [], failed: [] };
  const completed = new Set();
  let isOver = false;
  ended.then(() => (isOver = true));
  sleep(workerStart).then(() => {
    const started = worker(library, name, (job) => sleep(runTime, result.ran.push(job.data.n)));
    started.on('completed', (job) => completed.add(job.data.n));
    started.on('failed', (_, error) => result.failed.push(error.message));
  });
  await sleep(producerStart);
  const queue = producer(library, name);
  // Erasing the data restarts the ID counter, and all runs of a Bull worker share one lock token. A run from before could therefore
  // complete or fail a new job with its ID, as on Redis after FLUSHALL. BullMQ's concurrent runs have different tokens.
  const add = (n) => queue.add('job', { n }, erases && library === 'bull4' ? { jobId: `job${n}` } : {});
  for (let n = 0; !isOver; n++) {
    await add(n).then(() => result.accepted.push(n), () => result.refused.push(n));
    await sleep(100);
  }
  await add(-1);
  while (!completed.has(-1)) await sleep(50);
  return [name, { ...result, failedCount: await queue.getFailedCount() }];
}

const ended = outages([1500, 300 + random(900), 300 + random(500), 100 + random(300), 300 + random(500), 300 + random(900)]);
const runs = ['bullmq5', 'bullmq6', 'bull4'].flatMap((library) =>
  [1, 2500, 5000].map((latest) => run(library, `${library}-${latest}`, [random(latest), random(latest), 50 + random(150)], ended)),
);
Promise.all(runs).then((results) => process.stdout.write(`${JSON.stringify(Object.fromEntries(results))}\n`, () => process.exit()));

// Usage: sandboxed.js LIBRARY URL
// Processes jobs in a child process and in a worker thread, and prints what became of them as JSON.
const { once } = require('node:events');
const path = require('node:path');

const [library, url] = process.argv.slice(2);
const { Queue, Worker } = require(library);
const connection = { url };

async function run(name, useWorkerThreads) {
  const queue = new Queue(name, { connection });
  const worker = new Worker(name, path.join(__dirname, 'processor.js'), { connection, useWorkerThreads });
  const results = [];
  for (const [event, data] of Object.entries({ completed: { amount: 21 }, failed: {} })) {
    const [, { id }] = await Promise.all([once(worker, event), queue.add('charge', data)]);
    const job = await queue.getJob(id);
    const { logs } = await queue.getJobLogs(id);
    results.push([await job.getState(), job.returnvalue ?? job.failedReason, job.progress, logs]);
  }
  await worker.close();
  await queue.close();
  return results;
}

async function main() {
  const results = { process: await run('process', false), thread: await run('thread', true) };
  process.stdout.write(JSON.stringify(results), () => process.exit(0));
}

main();

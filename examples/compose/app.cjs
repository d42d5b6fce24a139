// Adds one job twice. The web UI shows that the second add was deduplicated.
const { Queue } = require('bullmq');

/** @returns {Promise<void>} */
async function main() {
  const queue = new Queue('emails', { connection: { host: process.env.REDIS_HOST, password: process.env.REDIS_PASSWORD } });
  for (const attempt of [1, 2]) {
    const job = await queue.add('welcome', { attempt }, { deduplication: { id: 'user:42' } });
    console.log(`Add ${attempt} returned job ${job.id}`);
  }
  await queue.close();
}

main();

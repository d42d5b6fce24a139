// A producer that uses bunqueue's client. Reads one add per line as JSON, and prints its job ID or its error.
//
//   bun bunqueue.ts PORT
import { createRequire } from 'node:module';
import { createInterface } from 'node:readline';

const { Queue } = createRequire(new URL('../sdk/npm/', import.meta.url))('bunqueue/client');
const connection = { host: '127.0.0.1', port: Number(process.argv[2]) };
const queues = new Map();

for await (const line of createInterface({ input: process.stdin })) {
  const { queue, data, options } = JSON.parse(line);
  if (!queues.has(queue)) queues.set(queue, new Queue(queue, { connection }));
  try {
    const { id } = await queues.get(queue).add('job', data, options);
    console.log(JSON.stringify({ id }));
  } catch (error) {
    console.log(JSON.stringify({ error: String(error) }));
  }
}
process.exit(0);

// Usage: board.mjs URL
// Fills a queue, serves Bull Board for it on a free port, and prints the port. Exits when standard input is closed.
import { createBullBoard } from '@bull-board/api';
import { BullMQAdapter } from '@bull-board/api/bullMQAdapter';
import { ExpressAdapter } from '@bull-board/express';
import { FlowProducer, Queue, Worker } from 'bullmq';
import express from 'express';

const connection = { url: process.argv[2] };
const queue = new Queue('mail', { connection });
const worker = new Worker('mail', null, { connection, name: 'sender', lockDuration: 3_600_000 });

await queue.add('welcome', { to: 'ada' }, { jobId: 'bounced' });
const job = await worker.getNextJob('token');
await job.log('connecting');
await job.moveToFailed(new Error('mailbox full'), 'token', false);
await queue.add('reminder', {}, { jobId: 'later', delay: 3_600_000 });
const node = (jobId, children) => ({ name: jobId, queueName: 'mail', opts: { jobId }, children });
await new FlowProducer({ connection }).add(node('digest', [node('part')]));
await queue.upsertJobScheduler('yearly', { pattern: '0 0 1 1 *' });
await worker.waitUntilReady();

const serverAdapter = new ExpressAdapter();
createBullBoard({ queues: [new BullMQAdapter(queue)], serverAdapter });
const server = express()
  .use(serverAdapter.getRouter())
  .listen(0, '127.0.0.1', () => console.log(server.address().port));
process.stdin.on('end', () => process.exit(0)).resume();

// Changes the length of one BullMQ queue. Each step is `drain`, or a number of jobs to add with the payload of drive.ts.
//
//     bun fill.ts PORT STEP...
import { strictEqual } from 'node:assert';

const IN_FLIGHT = 128;
const [port, ...steps] = process.argv.slice(2);
const { Queue } = await import(Bun.resolveSync('bullmq6', `${import.meta.dir}/../attach/npm`));
const queue = new Queue('q', { connection: { host: '127.0.0.1', port: Number(port) } });
const data = { pad: 'x'.repeat(90) };

async function add(count: number): Promise<void> {
  const expected = (await queue.getWaitingCount()) + count;
  let left = count;
  const addUntilDone = async () => {
    while (left-- > 0) await queue.add('job', data, { removeOnComplete: true });
  };
  await Promise.all(Array.from({ length: IN_FLIGHT }, addUntilDone));
  strictEqual(await queue.getWaitingCount(), expected, 'each add created a job');
}

for (const step of steps) await (step === 'drain' ? queue.drain() : add(Number(step)));
await queue.close();

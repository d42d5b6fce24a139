import { afterAll, beforeEach, expect, test } from 'bun:test';
import { Queue, Worker } from 'bunqueue/client';
import { startBroker } from 'onceover';
import { createReceiver, type WebhookEvent } from './receiver';

const broker = await startBroker();
const { connection } = broker;
const queue = new Queue<WebhookEvent>('webhooks', { connection });
const receive = createReceiver(queue);

let processed: string[] = [];
const worker = new Worker<WebhookEvent>('webhooks', async (job) => processed.push(job.data.id), { connection });

beforeEach(async () => {
  await broker.reset();
  processed = [];
});

afterAll(async () => {
  await worker.close();
  queue.close();
  await broker.stop();
});

/** Delivers an event as the sender would, and returns the response's status. */
async function deliver(id: string): Promise<number> {
  const body = JSON.stringify({ id, type: 'invoice.paid' });
  return (await receive(new Request('http://localhost/webhooks', { method: 'POST', body }))).status;
}

test('an event that is retried two days later is processed once', async () => {
  expect(await deliver('evt_1')).toBe(202);
  await broker.idle();

  await broker.advance('2d');
  expect(await deliver('evt_1')).toBe(202);
  await broker.idle();

  expect(processed).toEqual(['evt_1']);
  expect((await broker.adds()).map((add) => add.outcome)).toEqual(['created', 'deduplicated']);
});

test("an event is processed once if the broker's response is lost", async () => {
  await broker.fault('webhooks', 'drop-response');
  expect(await deliver('evt_1')).toBe(503);
  expect(await deliver('evt_1')).toBe(202);
  await broker.idle();

  expect(processed).toEqual(['evt_1']);
  expect(await broker.adds()).toMatchObject([{ outcome: 'created', fault: 'drop-response' }, { outcome: 'deduplicated' }]);
});

test('different events are all processed', async () => {
  await deliver('evt_1');
  await deliver('evt_2');
  await broker.idle();

  expect(processed.sort()).toEqual(['evt_1', 'evt_2']);
});

test('the key is released after the sender has stopped retrying', async () => {
  await deliver('evt_1');
  await broker.idle();

  await broker.advance('3d');
  expect(await broker.keys()).toMatchObject([{ key: 'evt_1', state: 'completed' }]);
  await broker.advance('1d');
  expect(await broker.keys()).toEqual([]);
});

// With BUG=1, these tests run the handler as it was before the fix, and two of them fail.
import assert from 'node:assert/strict';
import { after, beforeEach, test } from 'node:test';
import { Queue, Worker } from 'bullmq';
import { startBroker } from 'onceover';
import { Payments, chargeOnce, chargeUnsafely, requestCharge } from './billing.mjs';

const ORDER = { order: 42, cents: 1999 };
const handler = process.env.BUG ? chargeUnsafely : chargeOnce;
let services;

const broker = await startBroker({ shiftDate: true });
const queue = new Queue('payments', { connection: broker.redis });
const worker = new Worker('payments', (job) => handler(services, job.data), { connection: broker.redis });
// The stall fault makes the worker report a missing lock.
worker.on('error', () => {});

beforeEach(async () => {
  await broker.reset();
  services = { payments: new Payments(), sendReceipt: async () => {} };
});

after(async () => {
  await worker.close();
  await queue.close();
  await broker.stop();
});

test('an add that arrives twice creates one job', async () => {
  await broker.fault('payments', 'duplicate-add');
  await requestCharge(queue, ORDER);
  await broker.idle();

  const decisions = (await broker.adds('payments')).map((add) => add.decision);
  assert.deepEqual(decisions, ['created', 'existing.key']);
  assert.deepEqual(services.payments.charges, [1999]);
});

test('the key is held for a day', async () => {
  await requestCharge(queue, ORDER);
  await broker.runFor('23h');
  assert.equal((await broker.keys('payments')).length, 1);
  await broker.runFor('2h');
  assert.equal((await broker.keys('payments')).length, 0);
});

test('a job that is delivered twice charges once', async () => {
  await broker.fault('payments', 'stall');
  await requestCharge(queue, ORDER);
  await broker.idle();

  assert.deepEqual(services.payments.charges, [1999]);
});

test('a mail outage causes retries, but no second charge', async () => {
  services.sendReceipt = () => Promise.reject(new Error('mail is down'));
  await requestCharge(queue, ORDER);
  await broker.runFor('1d');

  const [job] = await broker.jobs('payments');
  assert.deepEqual([job.state, job.attempts, job.error], ['failed', 5, 'mail is down']);
  assert.deepEqual(services.payments.charges, [1999]);
});

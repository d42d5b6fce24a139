const { writeFileSync } = require('node:fs');
const { afterAll, afterEach, beforeAll, expect, jest: timers, test } = require('@jest/globals');
const bullmq = require('bullmq');
const { startBroker } = require('onceover');
const race = require('./race.cjs');
const retry = require('./scenario.cjs');

let broker;
beforeAll(async () => (broker = await startBroker({ shiftDate: true })));
afterEach(() => timers.useRealTimers());
afterAll(() => broker.stop());

test('real timers', () => retry(broker));

test('fake timers', () => {
  timers.useFakeTimers({ doNotFake: ['Date', 'nextTick', 'setImmediate'] });
  return retry(broker);
});

test('a fake Date is refused', async () => {
  timers.useFakeTimers();
  await expect(broker.advance('1h')).rejects.toThrow(/fake timers have replaced it/);
});

test('explore, even with fake timers', () => {
  timers.useFakeTimers({ doNotFake: ['Date', 'nextTick', 'setImmediate'] });
  return race(broker, bullmq, (queue) => queue.add('import', {}), 'jest.test.cjs:27');
});

test('a spy on Date.now', async () => {
  await broker.reset({ startDate: 1_000_000, freezeTime: true });
  const spy = timers.spyOn(Date, 'now').mockReturnValue(5);
  expect(Date.now()).toBe(5);
  spy.mockRestore();
  await broker.advance(1);
  expect(Date.now()).toBe(1_000_001);
});

test('a sandboxed processor follows the clock', async () => {
  await broker.reset({ startDate: '2001-06-01' });
  writeFileSync('year.cjs', 'module.exports = async () => new Date().getFullYear();');
  Object.assign(process.env, broker.workerEnv());
  const queue = new bullmq.Queue('years', { connection: broker.redis });
  const worker = new bullmq.Worker('years', `${process.cwd()}/year.cjs`, { connection: broker.redis });
  await queue.add('read', {});
  await broker.idle();
  await Promise.all([worker.close(), queue.close()]);
  expect((await broker.jobs())[0].result).toBe(2001);
});

test("shiftDate: 'now' keeps the identity of Date", async () => {
  await broker.stop();
  const original = Date;
  broker = await startBroker({ shiftDate: 'now' });
  expect(Date).toBe(original);
  await retry(broker);
});

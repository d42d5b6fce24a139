const { afterAll, afterEach, beforeAll, expect, jest: timers, test } = require('@jest/globals');
const { startBroker } = require('onceover');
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

import * as bullmq from 'bullmq';
import { startBroker } from 'onceover';
import { afterAll, afterEach, expect, test, vi } from 'vitest';
import race from './race.cjs';
import retry from './scenario.cjs';

const broker = await startBroker({ shiftDate: true });
afterEach(() => vi.useRealTimers());
afterAll(() => broker.stop());

test('real timers', () => retry(broker));

test('fake timers', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  return retry(broker);
});

test('a fake Date is refused', async () => {
  vi.useFakeTimers();
  await expect(broker.advance('1h')).rejects.toThrow(/fake timers have replaced it/);
});

test('explore, even with fake timers', () => {
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  return race(broker, bullmq, (queue) => queue.add('import', {}), 'vitest.test.mjs:25');
});

import { afterAll, test } from 'bun:test';
import { startBroker } from 'onceover';
import retry from './scenario.cjs';

const broker = await startBroker({ shiftDate: true });
afterAll(() => broker.stop());

test('real timers', () => retry(broker));

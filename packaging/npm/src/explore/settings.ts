// The options of `explore()`, checked and with their defaults.
import type { ExploreFault, ExploreOptions } from '../types.js';
import { check, checkInteger, checkOptions, checkString, toMilliseconds, toTimeout } from '../validate.js';
import { ADD_FAULTS, DELIVERY_FAULTS, parseOrder, type Order } from './order.js';

const OPTIONS: (keyof ExploreOptions)[] = ['faults', 'maxDeviations', 'maxOrders', 'maxGap', 'handlerTimeout', 'timeout', 'only'];
const FAULTS = [...DELIVERY_FAULTS, ...ADD_FAULTS];
const TIMEOUT_MAX_MS = 600_000;
/** How much time `settle()` skips, and the default of `maxGap`. */
export const HORIZON_MS = 3_600_000;

export interface Settings {
  faults: readonly ExploreFault[];
  maxDeviations: number;
  maxOrders: number;
  maxGapMs: number;
  handlerTimeoutMs: number;
  timeoutMs: number;
  only: Order | undefined;
}

export function toSettings(options: ExploreOptions): Settings {
  checkOptions('options', options, OPTIONS);
  const { faults = [], maxDeviations = 1, maxOrders = 200, maxGap = HORIZON_MS, handlerTimeout = '2s', timeout, only } = options;
  check(Array.isArray(faults) && faults.every((fault) => FAULTS.includes(fault)), 'faults', `an array of ${FAULTS.join(', ')}`, faults);
  checkInteger('maxDeviations', maxDeviations, 1);
  checkInteger('maxOrders', maxOrders, 2);
  if (only !== undefined) checkString('only', only);
  const [handlerTimeoutMs, timeoutMs] = [toMilliseconds('handlerTimeout', handlerTimeout), toTimeout(timeout)];
  checkInteger('handlerTimeout', handlerTimeoutMs, 1, TIMEOUT_MAX_MS);
  checkInteger('timeout', timeoutMs, 1, TIMEOUT_MAX_MS);
  const maxGapMs = toMilliseconds('maxGap', maxGap);
  return { faults, maxDeviations, maxOrders, maxGapMs, handlerTimeoutMs, timeoutMs, only: only === undefined ? undefined : parseOrder(only) };
}

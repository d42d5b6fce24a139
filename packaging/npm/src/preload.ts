// `onceover/preload`: makes `Date` in a worker's process follow the broker of the test that started it.
import { openSync, readSync } from 'node:fs';
import { READS_PER_FROZEN_MS, ShiftedDate } from './date.js';

const path = process.env.ONCEOVER_CLOCK_FILE;
if (!path) throw new Error('onceover/preload needs ONCEOVER_CLOCK_FILE. Start this process with the variables of broker.workerEnv().');

const IS_LOADED = Symbol.for('onceover.preload');
if (!(IS_LOADED in globalThis)) {
  Object.assign(globalThis, { [IS_LOADED]: true });
  const file = openSync(path, 'r');
  const state = new Float64Array(3);
  let frozenReads = 0;
  // Read at every call, so that the new time is in effect before the broker wakes the worker.
  const read = (): Float64Array => (readSync(file, state, 0, state.byteLength, 0), state);
  new ShiftedDate((realMs) => {
    const [offsetMs = 0, frozenAt] = read();
    return (frozenAt ? frozenAt + Math.floor(frozenReads++ / READS_PER_FROZEN_MS) : realMs) + offsetMs;
  }, Boolean(read()[2]));
}

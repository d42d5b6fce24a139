// `onceover/preload`: makes `Date` in a worker's process follow the broker of the test that started it.
import { openSync, readSync } from 'node:fs';
import { shiftGlobalDate } from './date.js';

const path = process.env.ONCEOVER_CLOCK_FILE;
if (!path) throw new Error('onceover/preload needs ONCEOVER_CLOCK_FILE. Start this process with the variables of broker.workerEnv().');

const IS_LOADED = Symbol.for('onceover.preload');
if (!(IS_LOADED in globalThis)) {
  Object.assign(globalThis, { [IS_LOADED]: true });
  const file = openSync(path, 'r');
  const offset = new Float64Array(1);
  // Read at every call, so that the new time is in effect before the broker wakes the worker.
  shiftGlobalDate(() => {
    readSync(file, offset, 0, offset.byteLength, 0);
    return offset[0] ?? 0;
  });
}

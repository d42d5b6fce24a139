// Real timers, captured before a test can fake them.
import { performance } from 'node:perf_hooks';
import * as timers from 'node:timers';

export const { setTimeout: startTimer, clearTimeout: cancelTimer } = timers;
export const elapsedMs: () => number = performance.now.bind(performance);

export function sleep(ms: number): Promise<void> {
  return new Promise((resolve) => startTimer(resolve, ms));
}

/** Returns whether the promise resolved in time. */
export function resolvesWithin(promise: Promise<unknown>, ms: number): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const timer = startTimer(resolve, ms, false);
    promise.then(() => resolve(true), reject).finally(() => cancelTimer(timer));
  });
}

// Resets a broker, moves its clock together with `Date`, and waits for its workers and their listeners.
import type { Api } from './api.js';
import type { ClientClock } from './clock.js';
import { Listeners, describeListener } from './listeners.js';
import { elapsedMs, resolvesWithin, sleep } from './timers.js';
import type { IdleOptions, UnusedFault } from './types.js';
import { toMilliseconds, toTimeout } from './validate.js';

/** After this many checks, continuous requests are taken for background traffic instead of follow-up work. */
export const QUIET_CHECKS_MAX = 200;
/** The default of `quiet` once a worker may run in another process, whose event loop does not take turns with ours. */
const OTHER_PROCESS_QUIET_MS = 10;

export interface ClockStart {
  now?: number;
  frozen?: boolean;
}

/** The response of `/testing/status`. */
export interface Status {
  activity: number;
  faults: UnusedFault[];
  redis: {
    isSettling: boolean;
    deliveries: number;
    nextDueMs: number | null;
    nextUnscheduledMs: number | null;
    workerQueues: string[];
    busy: { queue: string; ready: number; hasLostLock: boolean }[];
  };
}

interface ClockState {
  now: number;
  offsetMs: number;
}

interface NextDue {
  nextDueMs: number | null;
  now: number;
  activity: number;
}

export class Control {
  readonly listeners = new Listeners();
  clock: ClientClock | undefined;

  constructor(readonly api: Api) {}

  status(): Promise<Status> {
    return this.api.call('/testing/status', {});
  }

  async reset(start: ClockStart): Promise<void> {
    this.listeners.pending.clear();
    this.clock?.restart(start);
    const { now, offsetMs } = await this.api.call<ClockState>('/testing/reset', start);
    this.clock?.set(offsetMs, start.frozen ? now - offsetMs : 0);
  }

  /** Returns the broker's new time. */
  async advance(ms: number): Promise<number> {
    const { api, clock } = this;
    api.assertRunning();
    clock?.assertInEffect();
    const advanceMs = ms + (clock?.takeDrift() ?? 0);
    // Date moves first, because the broker wakes the workers before it responds.
    clock?.set(clock.offsetMs + advanceMs);
    try {
      const { now, offsetMs } = await api.call<ClockState>('/testing/clock', { advanceMs });
      // The broker is further ahead if time was also skipped in the web UI.
      if (clock && clock.offsetMs < offsetMs) clock.set(offsetMs);
      return now;
    } catch (error) {
      clock?.set(clock.offsetMs - advanceMs);
      throw error;
    }
  }

  async idle(options: IdleOptions): Promise<void> {
    await this.#untilQuiet(options, (wait) => this.api.call('/testing/idle', wait).then(() => this.status()));
  }

  /** Returns the broker's new time. The real time that handlers take counts toward the duration. */
  async runFor(ms: number, options: IdleOptions): Promise<number> {
    let dueBy = await this.advance(0);
    const end = dueBy + ms;
    for (;;) {
      const { nextDueMs, now } = await this.#untilQuiet(options, (wait) => this.api.call<NextDue>('/testing/next-due', { ...wait, dueBy }));
      if (dueBy === end) return now;
      dueBy = Math.min(end, await this.advance(Math.max(0, Math.min(nextDueMs ?? Infinity, end - now))));
    }
  }

  /**
   * Repeats a wait until no listener is running and no client has sent a request since the previous wait. A listener in this process
   * that only talks to the broker cannot be missed, because it receives its reply and sends its next request during our round trip.
   */
  async #untilQuiet<T extends { activity: number }>(options: IdleOptions, wait: (fields: object) => Promise<T>): Promise<T> {
    const { queue, quiet = this.clock?.isShared ? OTHER_PROCESS_QUIET_MS : 0 } = options;
    const [timeoutMs, quietMs] = [toTimeout(options.timeout), toMilliseconds('quiet', quiet)];
    const deadline = elapsedMs() + timeoutMs;
    const running = () => [...this.listeners.pending].filter((listener) => !queue || !listener.queue || `:${queue}`.endsWith(`:${listener.queue}`));
    let previous: number | undefined;
    for (let checks = 0; ; ) {
      const response = await wait({ queue, timeoutMs });
      const [listener] = running();
      if (listener) {
        if (!(await resolvesWithin(listener.done, Math.max(0, deadline - elapsedMs())))) {
          throw new Error(`Not idle after ${timeoutMs}ms: ${describeListener(listener)} has not finished.`);
        }
        previous = undefined;
        continue;
      }
      if (response.activity === previous || ++checks === QUIET_CHECKS_MAX) return response;
      if (options.quiet && previous !== undefined && elapsedMs() > deadline) {
        throw new Error(`Not idle after ${timeoutMs}ms: clients kept sending requests less than ${quietMs}ms apart. Lower quiet, or raise timeout.`);
      }
      previous = response.activity;
      if (quietMs > 0) await sleep(quietMs);
    }
  }
}

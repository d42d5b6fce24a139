// Runs jobs one step at a time, and skips to the next due time when none is ready.
import { QUIET_CHECKS_MAX, type Control, type Status } from '../control.js';
import { caller, describeListener, type ListenerRun } from '../listeners.js';
import { resolvesWithin } from '../timers.js';
import type { Job } from './bullmq.js';
import { stopAt } from './order.js';
import type { Settings } from './settings.js';
import { Signal } from './sync.js';
import type { Trace } from './trace.js';
import type { Delivery, Workers } from './workers.js';

const JOBS_MAX = 2_000;

export interface Goal {
  /** How much time may be skipped. */
  horizonMs: number;
  /** Skip all of that time, and also stop for schedules. */
  isExact?: boolean;
  /** The choice at which to stop. It is set only while a call is paused, so a handler may be waiting for the caller. */
  choice?: string;
  /** The paused call is that of a handler or listener, so the workers continue as soon as it returns. */
  isNested?: boolean;
  /** The queue of a paused listener. Its jobs must not finish, because their listeners would overtake a call on the same connection. */
  listenerQueue?: string;
  /** Run only the jobs that are already due. */
  isImmediate?: boolean;
  failing?: Job[];
  isReached?: () => boolean;
}

export interface Progress {
  /** The last job that was promoted, started or finished. */
  job?: Job;
  /** A handler or listener is overdue, or the first job is due only after the horizon. */
  isBlocked: boolean;
  /** The choices that were passed. */
  stops: string[];
}

/** The time that one call of `run()` may still skip. Skips of the runs inside it count too. */
interface Budget {
  remainingMs: number;
  isExact: boolean;
}

export class Scheduler {
  /** Calls to BullMQ that are not choice points and have not returned. */
  readonly backgroundCalls = new Set<Promise<unknown>>();
  status: Status | undefined;
  isStopped = false;
  hasQueueEvents = false;
  readonly #budgets = new Set<Budget>();
  readonly #pausedListeners = new Set<ListenerRun>();
  /** The paused listeners that have yet to run the workers. */
  readonly #turns: { started: Signal; ended: Signal }[] = [];
  #listenerPaused = new Signal();
  /** The number of events when their listeners were last known to have finished. */
  #quietEvents: number;
  /** The listeners and calls that exceeded `handlerTimeout`. */
  readonly #overdue = new WeakSet<Promise<unknown>>();

  constructor(
    private readonly control: Control,
    private readonly workers: Workers,
    private readonly trace: Trace,
    private readonly settings: Settings,
    private readonly onProgress: () => void,
  ) {
    this.#quietEvents = control.listeners.events;
  }

  get isRunning(): boolean {
    return this.#budgets.size > 0;
  }

  /** Names the handler or listener that has not returned. */
  get obstacle(): string | undefined {
    const job = [...this.workers.active].find((delivery) => !delivery.returned.isSet)?.job;
    const [listener] = this.control.listeners.pending;
    return job ? `the handler of job ${job.id} in ${job.queueName}` : listener && describeListener(listener);
  }

  async run(goal: Goal): Promise<Progress> {
    const outer = goal.isNested ? [...this.#budgets] : [];
    const budget = { remainingMs: goal.horizonMs, isExact: Boolean(goal.isExact) };
    this.#budgets.add(budget);
    try {
      return await caller.run('library', () => this.#run(goal, budget, outer));
    } finally {
      this.#budgets.delete(budget);
      if (!this.isRunning) this.#turns.splice(0).forEach(({ started }) => started.set());
      this.onProgress();
    }
  }

  /** Runs a task once the other listeners have finished, while the current run waits. Returns undefined if that run has moved on. */
  async pauseListener<T>(listener: ListenerRun, task: () => Promise<T>): Promise<T | undefined> {
    if (!this.isRunning || this.#overdue.has(listener.done) || this.#pausedListeners.has(listener)) return undefined;
    const turn = { started: new Signal(), ended: new Signal() };
    this.#pausedListeners.add(listener);
    this.#turns.push(turn);
    this.#listenerPaused.set();
    this.#listenerPaused = new Signal();
    try {
      await turn.started.promise;
      return this.isRunning ? await task() : undefined;
    } finally {
      this.#pausedListeners.delete(listener);
      turn.ended.set();
    }
  }

  async #run(goal: Goal, budget: Budget, outer: Budget[]): Promise<Progress> {
    const progress: Progress = { isBlocked: false, stops: [] };
    const stopsAt = (choice: string): boolean => (progress.stops.push(choice), choice === goal.choice);
    let [started, finished] = [0, 0];
    let hasSkipped = false;
    let checkedStallsAt: number | undefined;
    while (!this.isStopped) {
      if (this.#mayHaveFollowUps() || goal.isReached) await this.#awaitFollowUps();
      this.onProgress();
      if (goal.isReached?.() || goal.choice === `finished:${finished}`) break;
      if (started > JOBS_MAX) throw new Error(`The workers ran ${JOBS_MAX} jobs without finishing. Limit the skipped time with maxGap and run.settle('1m').`);
      const { held } = this.workers;
      const first = held.find((delivery) => !delivery.finishesLast);
      const { length } = this.trace.steps;
      const waiting = stopAt('waiting', started + 1);
      const promoted = !first && goal.choice === waiting && (await this.workers.promoteDueJobs());
      if (promoted) {
        if (this.#mayHaveFollowUps()) await this.#awaitFollowUps();
        return { ...progress, job: promoted };
      }
      const delivery = first ? undefined : await this.workers.startJob(goal.failing ?? [], goal.listenerQueue);
      const finishing = first ?? held[0];
      if (delivery) {
        progress.job = delivery.job;
        if (finished > 0) progress.stops.push(`finished:${finished}`);
        if (hasSkipped || delivery.job.opts.delay) progress.stops.push(waiting);
        hasSkipped = false;
        if (!(await this.#awaitHandler(delivery)) && goal.choice) return { ...progress, isBlocked: true };
        if (!stopsAt(stopAt('active', ++started))) continue;
        delivery.finishesLast = Boolean(goal.isNested);
        if (this.#mayHaveFollowUps()) await this.#awaitFollowUps();
        break;
      } else if (finishing) {
        if (finishing.job.queueName === goal.listenerQueue) break;
        progress.job = finishing.job;
        await this.workers.finish(finishing);
        finished++;
      } else if (this.#unfinished().length > 0) {
        if (goal.choice && this.#unfinished().some((work) => this.#overdue.has(work))) return { ...progress, isBlocked: true };
        if (!goal.choice) await Promise.race([...this.#unfinished(), this.#listenerPaused.promise]);
      } else {
        const { busy, nextDueMs, nextUnscheduledMs } = (await this.#awaitFollowUps()).redis;
        // Since the workers found no job, an overdue handler may have returned, or a listener may have added one.
        if (this.workers.held.length > 0 || (busy.length > 0 && this.trace.steps.length > length)) continue;
        if (busy.some((queue) => queue.hasLostLock) && checkedStallsAt !== length) {
          checkedStallsAt = length;
          for (const worker of this.workers.all) await worker.moveStalledJobsToWait();
          continue;
        }
        if (nextDueMs !== null && this.control.clock?.driftMs) {
          await this.control.advance(0);
          continue;
        }
        const { remainingMs } = budget;
        const dueMs = goal.isExact ? Math.min(nextDueMs ?? Infinity, remainingMs) : nextUnscheduledMs;
        // A paused handler or listener must not extend `run.settle()`, or make it miss a schedule.
        if (goal.isImmediate || outer.some((other) => (dueMs ?? 0) > other.remainingMs || (other.isExact && dueMs !== nextDueMs))) break;
        progress.isBlocked = !progress.job && dueMs !== null && dueMs > remainingMs;
        if (!dueMs || dueMs > remainingMs) break;
        if (finished > 0) progress.stops.push(`finished:${finished}`);
        await this.control.advance(dueMs);
        hasSkipped = true;
        this.trace.steps.push({ kind: 'skip', ms: dueMs, isBetweenCalls: Boolean(goal.choice) });
        for (const each of this.#budgets) each.remainingMs = Math.max(0, each.remainingMs - dueMs);
      }
    }
    // The job had no delay left to end, for example because only a rate limit held it back.
    return goal.choice?.startsWith('waiting') ? { ...progress, job: undefined } : progress;
  }

  /** Returns false if the handler is overdue. The time during which one of its calls is paused does not count. */
  async #awaitHandler(delivery: Delivery): Promise<boolean> {
    for (;;) {
      const deviations = this.trace.deviations.size;
      await resolvesWithin(delivery.returned.promise, this.settings.handlerTimeoutMs);
      while (delivery.calls.isHeld) await delivery.calls.released;
      if (delivery.returned.isSet) return true;
      if (deviations === this.trace.deviations.size) break;
    }
    delivery.isOverdue = true;
    this.#overdue.add(delivery.returned.promise);
    return false;
  }

  #mayHaveFollowUps(): boolean {
    return this.hasQueueEvents || this.control.listeners.events !== this.#quietEvents || this.#unfinished().length + this.#turns.length > 0;
  }

  /** Waits until the listeners have finished, and the clients send no more requests. */
  async #awaitFollowUps(): Promise<Status> {
    for (let checks = 1; ; checks++) {
      const timely = () => this.#unfinished().filter((work) => !this.#overdue.has(work));
      const awaited = timely();
      const endedOrPaused = Promise.race([Promise.all(awaited), this.#listenerPaused.promise]);
      if (!(await resolvesWithin(endedOrPaused, this.settings.handlerTimeoutMs))) awaited.forEach((work) => this.#overdue.add(work));
      const previous = this.status?.activity;
      const status = (this.status = await this.control.status());
      this.onProgress();
      const isQuiet = (status.activity === previous || !this.#mayHaveFollowUps()) && !status.redis.isSettling && timely().length === 0;
      if (!isQuiet && checks < QUIET_CHECKS_MAX && !this.isStopped) continue;
      const turn = this.#turns.shift();
      if (!turn) {
        this.#quietEvents = this.control.listeners.events;
        return status;
      }
      turn.started.set();
      await turn.ended.promise;
      // The listener continues, so the clients must become quiet again.
      [this.#quietEvents, checks] = [-1, 0];
    }
  }

  #unfinished(): Promise<unknown>[] {
    const handlers = [...this.workers.active].filter(({ isOverdue, returned }) => isOverdue && !returned.isSet);
    const listeners = [...this.control.listeners.pending].filter((listener) => !this.#pausedListeners.has(listener));
    return [...handlers.map(({ returned }) => returned.promise), ...listeners.map(({ done }) => done), ...this.backgroundCalls];
  }
}

// Runs a test's body once, in one order.
import { inspect } from 'node:util';
import type { Control } from '../control.js';
import { caller } from '../listeners.js';
import { cancelTimer, elapsedMs, resolvesWithin, sleep, startTimer } from '../timers.js';
import type { Duration, ExploreBody, ExploreRun } from '../types.js';
import { check, toMilliseconds } from '../validate.js';
import { addedJobs, identityOf, type Call, type Job } from './bullmq.js';
import { callSite, type Order } from './order.js';
import { Scheduler, type Goal, type Progress } from './scheduler.js';
import { HORIZON_MS, type Settings } from './settings.js';
import { Mutex, Signal } from './sync.js';
import { Trace } from './trace.js';
import { Delivery, Workers } from './workers.js';

const RETRY_INTERVAL_MS = 20;
/** How far `Date` may get ahead of the broker, to save a request for each call. */
const DRIFT_MAX_MS = 10;
const POLLING =
  'The body of explore() stopped making progress while jobs were waiting. Workers run only when the test lets them, so polling or ' +
  'waiting for an event never ends. Call await run.settle() first, or use run.eventually(). If the body is just slow, raise timeout.';

export class Attempt {
  readonly trace: Trace;
  readonly workers: Workers;
  readonly scheduler: Scheduler;
  /** What the body threw. */
  failure: { error: unknown } | undefined;
  /** Why the attempt has no result. */
  fatal: { error: unknown } | undefined;
  /** Whether the body has changed jobs since it last let the workers finish. Until then, reads need not be choice points. */
  isUnsettled = false;
  #isOver = false;
  #watchdog: NodeJS.Timeout | undefined;
  /** Describes the call that is waiting for Redis. */
  #pendingCall: string | undefined;
  readonly #aborted = new Signal();
  readonly #calls = new Mutex();
  readonly #cleanups: (() => unknown)[] = [];

  constructor(
    private readonly control: Control,
    private readonly settings: Settings,
    order: Order,
  ) {
    this.trace = new Trace(order);
    this.workers = new Workers(control, this.trace, (error) => this.#abort(error));
    this.scheduler = new Scheduler(control, this.workers, this.trace, settings, () => this.#restartWatchdog());
  }

  async run(body: ExploreBody): Promise<void> {
    const run: ExploreRun = {
      after: (cleanup) => {
        check(typeof cleanup === 'function', 'cleanup', 'a function', cleanup);
        this.#cleanups.unshift(cleanup);
      },
      settle: (duration) => this.settle(duration),
      eventually: (assertion) => this.#eventually(assertion),
    };
    const ended = (async () => body(run))().catch((error: unknown) => void (this.failure = { error }));
    await Promise.race([ended.then(() => this.#calls.released), this.#aborted.promise]);
    this.#isOver = this.scheduler.isStopped = true;
    cancelTimer(this.#watchdog);
  }

  /** Runs every cleanup even if one fails, and closes the workers that are left. */
  async cleanUp(): Promise<void> {
    const { workers, settings } = this;
    const length = this.trace.steps.length;
    const tasks = [
      ...workers.held.map((delivery) => () => workers.finish(delivery)),
      // A close must not wait for a handler that may never return.
      () => workers.active.clear(),
      () => this.fatal ?? resolvesWithin(Promise.allSettled(workers.all.map((worker) => worker.waitUntilReady())), settings.timeoutMs),
      () => this.fatal ?? resolvesWithin(Promise.all([...this.control.listeners.pending].map(({ done }) => done)), settings.handlerTimeoutMs),
      ...this.#cleanups,
      () => Promise.all(workers.all.map((worker) => worker.close(true))),
    ];
    for (const task of tasks) {
      const done = (async () => task())().catch((error: unknown) => this.failure ?? this.#abort(error));
      await (this.fatal ? resolvesWithin(done, settings.timeoutMs) : done);
    }
    this.trace.steps.length = length;
  }

  async settle(duration?: Duration): Promise<void> {
    const goal = duration === undefined ? { horizonMs: HORIZON_MS } : { horizonMs: toMilliseconds('duration', duration), isExact: true };
    await this.#calls.run(async () => {
      await this.#runWorkers(goal);
      if (!duration) await this.#tick();
      this.isUnsettled = false;
    });
  }

  noteSkip(ms: number): void {
    this.trace.steps.push({ kind: 'skip', ms, isBetweenCalls: false });
    this.isUnsettled = true;
  }

  /** Stands in for each producer method. */
  call(call: Call): Promise<unknown> {
    const source = caller.getStore();
    if (source === 'library' || this.#isOver) return call.proceed();
    const site = callSite() ?? call.label;
    const delivery = source instanceof Delivery && !source.returned.isSet && !source.isOverdue ? source : undefined;
    // A call that arrives while the workers run may come from a handler whose context was lost, so it cannot wait for them.
    const isBody = source === undefined && !this.scheduler.isRunning;
    if (call.kind === 'wait') return this.#waitForJob(call, site, delivery, isBody);
    if (isBody && (call.kind !== 'read' || this.isUnsettled)) {
      this.isUnsettled = true;
      return this.#calls.run(() => this.#choose(call, site, false));
    }
    if (delivery && this.workers.free.length > 0 && !/^job\.(log|updateProgress|moveTo)/.test(call.label)) {
      return delivery.calls.run(() => this.#choose(call, site, true));
    }
    const result = this.#send(call, site);
    const done: Promise<unknown> = result.catch(() => {}).then(() => this.scheduler.backgroundCalls.delete(done));
    this.scheduler.backgroundCalls.add(done);
    return result;
  }

  /** Makes a call, and deviates before it returns. Just before the next call would be too late, because the caller has moved on. */
  async #choose(call: Call, site: string, isInHandler: boolean): Promise<unknown> {
    const { point, count, choice } = this.trace.reach(site, call.kind === 'add' ? 'add' : 'call');
    if (call.kind !== 'read') {
      this.isUnsettled ||= !isInHandler;
      this.#restartWatchdog();
      this.#pendingCall = `${call.label} at ${site}`;
    }
    const [outcome] = await Promise.allSettled([this.#send(call, site)]);
    this.#pendingCall = undefined;
    const jobs = call.kind === 'add' && outcome.status === 'fulfilled' ? addedJobs(outcome.value) : [];
    point.identities = jobs.flatMap((job) => identityOf(job) ?? []);
    if (choice) {
      const goal = { choice, isInHandler, horizonMs: this.settings.maxGapMs, failing: choice === 'fail' ? jobs : [] };
      const { job, isBlocked, stops }: Progress = choice === 'duplicate-add' ? { job: jobs[0], isBlocked: false, stops: [] } : await this.#runWorkers(goal);
      const condition = describeChoice(choice, goal.failing[0] ?? job, `${call.label} at ${site}${count > 1 ? ` (call ${count})` : ''}`);
      this.trace.deviations.set(point.name, { condition, effect: isBlocked ? 'blocked' : job ? 'applied' : 'none', stops });
    }
    if (outcome.status === 'rejected') throw outcome.reason;
    if (choice || call.kind !== 'read') await this.#tick();
    return choice === 'duplicate-add' || choice === 'late-duplicate' ? this.#send(call, site) : outcome.value;
  }

  async #send({ label, kind, proceed }: Call, site: string): Promise<unknown> {
    const { steps } = this.trace;
    try {
      const result = await caller.run('library', proceed);
      if (kind === 'add') addedJobs(result).forEach((job) => steps.push({ kind, site, job }));
      else steps.push({ kind: 'call', site, text: kind === 'read' ? `${label} returned ${describeResult(result)}.` : label });
      return result;
    } catch (error) {
      this.trace.hasFailedAdd ||= kind === 'add';
      steps.push({ kind: 'call', site, text: `${label} threw ${String(error).split('\n', 1)[0]}` });
      throw error;
    }
  }

  /** Treats `job.waitUntilFinished()` as a request to run the workers until it returns. */
  async #waitForJob(call: Call, site: string, delivery: Delivery | undefined, isBody: boolean): Promise<unknown> {
    const [result, returned] = [this.#send(call, site), new Signal()];
    void Promise.allSettled([result]).then(() => returned.set());
    const goal = { horizonMs: Infinity, isReached: () => returned.isSet };
    const ran = Promise.allSettled([(delivery?.calls ?? this.#calls).run(() => this.#runWorkers(goal).then(() => this.#tick()))]);
    if (delivery || isBody) await ran;
    return result;
  }

  async #eventually<T>(assertion: () => T | Promise<T>): Promise<T> {
    check(typeof assertion === 'function', 'assertion', 'a function', assertion);
    await this.settle();
    const deadline = elapsedMs() + this.settings.timeoutMs;
    for (;;) {
      try {
        return await caller.run('library', assertion);
      } catch (error) {
        if (elapsedMs() > deadline || this.#isOver) throw error;
      }
      await sleep(RETRY_INTERVAL_MS);
      await this.#calls.run(() => this.#runWorkers({ horizonMs: 0 }));
      this.isUnsettled = false;
    }
  }

  /** The clock is frozen, but programs expect consecutive changes to have different timestamps. */
  async #tick(): Promise<void> {
    const { clock } = this.control;
    if (this.#isOver || !clock) return;
    clock.tick();
    // A skip can end in the last millisecond of a key's TTL.
    if (clock.driftMs >= DRIFT_MAX_MS || this.trace.steps.some((step) => step.kind === 'skip')) await this.control.advance(0);
  }

  /** An error here is no result of the test, even if the body catches it. */
  async #runWorkers(goal: Goal): Promise<Progress> {
    try {
      return await this.scheduler.run(goal);
    } catch (error) {
      this.#abort(error);
      throw error;
    }
  }

  #abort(error: unknown): void {
    this.fatal ??= { error };
    this.#aborted.set();
  }

  #restartWatchdog(): void {
    cancelTimer(this.#watchdog);
    const ms = this.settings.timeoutMs + (this.scheduler.isRunning ? this.settings.handlerTimeoutMs : 0);
    if (!this.#isOver) this.#watchdog = startTimer(() => this.#onTimeout(ms), ms);
  }

  #onTimeout(ms: number): void {
    const { isRunning, obstacle } = this.scheduler;
    if (obstacle && !this.#pendingCall) {
      this.#abort(new Error(`explore() waited ${ms}ms for ${obstacle}. If it is just slow, raise handlerTimeout.`));
    } else if (isRunning || this.#pendingCall) {
      this.#abort(new Error(`explore() waited ${ms}ms for ${this.#pendingCall ?? 'a worker'}. Check that it connects to broker.redis, or raise timeout.`));
    } else if (this.isUnsettled) {
      this.fatal ??= { error: new Error(POLLING) };
      // Running the jobs ends the body's loop, which would otherwise keep the process alive.
      void Promise.allSettled([this.settle()]).then(() => this.#aborted.set());
    }
  }
}

function describeChoice(choice: string, job: Job | undefined, call: string): string {
  if (choice === 'duplicate-add') return `${call} is sent twice`;
  if (!job) return `no job runs before ${call} returns`;
  if (choice === 'late-duplicate') return `${call} is sent again after job ${job.id} has finished`;
  if (choice === 'fail') return `job ${job.id} fails permanently before ${call} returns`;
  return `job ${job.id} ${choice.startsWith('active') ? 'is active' : 'has run'} when ${call} returns`;
}

function describeResult(result: unknown): string {
  if (Array.isArray(result)) return `${result.length} ${result.length === 1 ? 'item' : 'items'}`;
  if (typeof result === 'object' && result !== null && 'queueName' in result) return `job ${(result as Job).id}`;
  return inspect(result, { depth: 0, breakLength: Infinity, maxStringLength: 60 }).slice(0, 120);
}

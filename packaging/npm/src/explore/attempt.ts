// Runs a test's body once, in one order.
import { inspect } from 'node:util';
import type { Control } from '../control.js';
import { ListenerRun, caller } from '../listeners.js';
import { cancelTimer, elapsedMs, resolvesWithin, sleep, startTimer } from '../timers.js';
import type { Duration, ExploreBody, ExploreRun } from '../types.js';
import { check, toMilliseconds } from '../validate.js';
import { addedJobs, identityOf, type Call, type Job } from './bullmq.js';
import { callSite, type Order } from './order.js';
import { Scheduler, type Goal, type Progress } from './scheduler.js';
import { HORIZON_MS, type Settings } from './settings.js';
import { describeUnserved } from './story.js';
import { Mutex, Signal } from './sync.js';
import { Trace, type Deviation } from './trace.js';
import { Delivery, Workers } from './workers.js';

const RETRY_INTERVAL_MS = 20;
/** How far `Date` may get ahead of the broker, to save a request for each call. */
const DRIFT_MAX_MS = 10;
/** The events whose listeners have choice points. Other events can arrive at any time, so their orders could not be repeated. */
const FINISH_EVENTS = ['completed', 'failed'];
/** Calls with which a handler or listener reports on its own job. They are not choice points. */
const OWN_JOB_CALLS = /^job\.(log|updateProgress|moveTo)/;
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
  /** The calls of `settle()` that are waiting for earlier calls, which the body therefore did not await. */
  #queuedSettles = 0;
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
    this.workers = new Workers(control, this.trace, (error) => this.abort(error));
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
      const done = (async () => task())().catch((error: unknown) => this.failure ?? this.abort(error));
      await (this.fatal ? resolvesWithin(done, settings.timeoutMs) : done);
    }
    this.trace.steps.length = length;
  }

  async settle(duration?: Duration): Promise<void> {
    const goal = duration === undefined ? { horizonMs: HORIZON_MS } : { horizonMs: toMilliseconds('duration', duration), isExact: true };
    this.#queuedSettles++;
    await this.#calls.run(async () => {
      this.#queuedSettles--;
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
    if (delivery && this.workers.free.length > 0 && !OWN_JOB_CALLS.test(call.label)) {
      return delivery.calls.run(() => this.#choose(call, site, true));
    }
    const result = this.#send(call, site);
    const done: Promise<unknown> = result.catch(() => {}).then(() => this.scheduler.backgroundCalls.delete(done));
    this.scheduler.backgroundCalls.add(done);
    const isListener = source instanceof ListenerRun && !source.hasEnded && FINISH_EVENTS.includes(source.event);
    return isListener && this.scheduler.isRunning && !OWN_JOB_CALLS.test(call.label) ? this.#chooseInListener(call, site, source, result) : result;
  }

  async #chooseInListener(call: Call, site: string, listener: ListenerRun, result: Promise<unknown>): Promise<unknown> {
    const { point, count, choice } = this.trace.reach(site, 'listener-call');
    if (!choice) return result;
    await Promise.allSettled([result]);
    const goal = { choice, isNested: true, horizonMs: this.settings.maxGapMs, listenerQueue: listener.queue, isImmediate: call.kind !== 'add' };
    // The error has ended the attempt. In a listener, it would also be an unhandled rejection.
    const progress = await this.scheduler.pauseListener(listener, () => this.#runWorkers(goal)).catch(() => undefined);
    this.trace.deviations.set(point.name, toDeviation(goal, progress ?? { isBlocked: true, stops: [] }, describeCall(call, site, count)));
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
    point.queues = jobs.map((job) => job.queueName);
    if (choice) {
      const goal = { choice, isNested: isInHandler, horizonMs: this.settings.maxGapMs, failing: choice === 'fail' ? jobs : [] };
      const progress = choice === 'duplicate-add' ? { job: jobs[0], isBlocked: false, stops: [] } : await this.#runWorkers(goal);
      const deviation = toDeviation(goal, progress, describeCall(call, site, count));
      if (deviation.effect === 'applied' && !isInHandler && this.#queuedSettles > 0) deviation.effect = 'unawaited';
      this.trace.deviations.set(point.name, deviation);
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
      else steps.push({ kind: 'call', site, text: kind === 'read' || typeof result === 'number' ? `${label} returned ${describeResult(result)}.` : label });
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
      this.abort(error);
      throw error;
    }
  }

  abort(error: unknown): void {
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
      this.abort(new Error(`explore() waited ${ms}ms for ${obstacle}. If it is just slow, raise handlerTimeout.`));
    } else if (isRunning || this.#pendingCall) {
      this.abort(new Error(`explore() waited ${ms}ms for ${this.#pendingCall ?? 'a worker'}. Check that it connects to broker.redis, or raise timeout.`));
    } else if (this.isUnsettled) {
      this.fatal ??= { error: new Error([...describeUnserved(this), POLLING].join(' ')) };
      // Running the jobs ends the body's loop, which would otherwise keep the process alive.
      void Promise.allSettled([this.settle()]).then(() => this.#aborted.set());
    }
  }
}

function toDeviation({ choice, failing }: Goal & { choice: string }, { job, isBlocked, stops }: Progress, call: string): Deviation {
  return { condition: describeChoice(choice, failing?.[0] ?? job, call), effect: isBlocked ? 'blocked' : job ? 'applied' : 'none', stops };
}

function describeCall({ label }: Call, site: string, count: number): string {
  return `${label} at ${site}${count > 1 ? ` (call ${count})` : ''}`;
}

function describeChoice(choice: string, job: Job | undefined, call: string): string {
  if (choice === 'duplicate-add') return `${call} is sent twice`;
  if (choice.startsWith('waiting')) return `${job ? `job ${job.id}` : 'no job'} is waiting after its delay when ${call} returns`;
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

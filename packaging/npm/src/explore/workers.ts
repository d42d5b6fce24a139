// Replaces the main loops of BullMQ's workers, so that a job starts and finishes only when the current order says so.
// BullMQ's own code still takes, processes and completes each job.
import { AsyncResource } from 'node:async_hooks';
import { randomUUID } from 'node:crypto';
import type { Control } from '../control.js';
import { caller } from '../listeners.js';
import type { Job as ListedJob } from '../types.js';
import { promoteJobs, unknownInternals, type Job, type Proceed, type Worker } from './bullmq.js';
import { Mutex, Signal } from './sync.js';
import type { Trace } from './trace.js';

const FAULT_EFFECTS: Record<string, string> = {
  stall: 'loses its lock and runs again',
  redeliver: 'is delivered twice',
  overlap: 'runs twice at the same time',
};
/** The errors with which a handler reports that it has moved its job. */
const POSTPONED = /^(Delayed|Waiting|WaitingChildren|RateLimit)Error$/;
/** After this many consecutive jobs, a queue lets the others go first, because its jobs may be waiting for theirs. */
const STREAK_MAX = 50;

/** One run of one job. */
export class Delivery {
  /** The handler has returned or thrown. The job stays active until it is released. */
  readonly returned = new Signal();
  readonly released = new Signal();
  /** Orders the calls that the handler makes. */
  readonly calls = new Mutex();
  done: Promise<void> = Promise.resolve();
  /** The handler exceeded `handlerTimeout`, so it now runs beside everything else. */
  isOverdue = false;
  /** The job stays active for as long as other jobs can run. */
  finishesLast = false;
  hasRunHandler = false;
  failure: { error: unknown } | undefined;

  constructor(
    readonly worker: Worker,
    readonly job: Job,
    readonly fault: string | undefined,
  ) {}
}

export class Workers {
  readonly active = new Set<Delivery>();
  /** The queues that have had a worker. */
  readonly queues: string[] = [];
  deliveries = 0;
  hasSandbox = false;
  #streak = { queue: '', jobs: 0 };
  /** Each open worker, with the asynchronous context in which it was started. */
  readonly #workers = new Map<Worker, AsyncResource>();

  constructor(
    private readonly control: Control,
    private readonly trace: Trace,
    private readonly abort: (error: unknown) => void,
  ) {}

  get all(): Worker[] {
    return [...this.#workers.keys()];
  }

  /** Returns the workers that may start another job. */
  get free(): Worker[] {
    return this.all.filter((worker) => this.#activeOf(worker).length < (worker.concurrency ?? worker.opts.concurrency));
  }

  /** Returns the active jobs that could finish now. */
  get held(): Delivery[] {
    return [...this.active].filter(({ returned, calls }) => returned.isSet && !calls.isHeld);
  }

  /** Stands in for `worker.run()`. */
  async start(worker: Worker, proceed: Proceed): Promise<unknown> {
    // BullMQ throws its own errors for these.
    if (worker.running || !worker.processFn) return proceed();
    worker.running = true;
    this.queues.push(worker.name);
    this.hasSandbox ||= Boolean(worker.childPool);
    this.#workers.set(worker, new AsyncResource('onceover.worker'));
    await new Promise((resolve) => worker.once('closed', resolve));
    worker.running = false;
    return undefined;
  }

  /** Lets a worker's active jobs finish, as its main loop would before a close or a pause. */
  async stop(worker: Worker, how: 'close' | 'pause', isForced: boolean, proceed: Proceed): Promise<unknown> {
    const deliveries = this.#activeOf(worker);
    if (how === 'close') this.#workers.delete(worker);
    if (how === 'close' && isForced) deliveries.forEach((delivery) => this.active.delete(delivery));
    if (!isForced) for (const delivery of deliveries) await this.finish(delivery);
    return proceed();
  }

  /**
   * Starts a job, preferably in the same queue as the previous one. Jobs that handlers add to other queues therefore wait by default,
   * whichever worker was created first. `lastQueue` is tried last, and the jobs in `failing` fail permanently instead of running.
   */
  async startJob(failing: Job[], lastQueue: string | undefined): Promise<Delivery | undefined> {
    const { queue, jobs } = this.#streak;
    const rank = ({ name }: Worker): number => (name === lastQueue ? 3 : name !== queue ? 1 : jobs < STREAK_MAX ? 0 : 2);
    for (const worker of this.free.sort((a, b) => rank(a) - rank(b))) {
      const context = this.#workers.get(worker);
      const delivery = await context?.runInAsyncScope(() => caller.run('library', () => this.#take(worker, failing)));
      if (!delivery) continue;
      this.#streak = { queue: worker.name, jobs: worker.name === queue ? jobs + 1 : 1 };
      return delivery;
    }
    return undefined;
  }

  /** Moves all due jobs to waiting, as a worker does when it takes an older job from a backlog. Returns the first one. */
  async promoteDueJobs(): Promise<Job | undefined> {
    let first: Job | undefined;
    for (const worker of this.free.filter((candidate) => !candidate.isPaused())) {
      await worker.waitUntilReady();
      const { rows } = await this.control.api.call<{ rows: ListedJob[] }>('/testing/jobs', { queue: worker.qualifiedName });
      const now = Date.now();
      const due = rows.filter(({ runsAt }) => runsAt !== null && runsAt <= now);
      for (const id of await promoteJobs(worker, new Set(due.map((row) => row.id)))) {
        const job = { id, queueName: worker.name, opts: {} };
        this.trace.steps.push({ kind: 'job', job, text: 'moved from delayed to waiting, as it does behind a backlog' });
        first ??= job;
      }
    }
    return first;
  }

  /** Stands in for `worker.callProcessJob()`. */
  async runHandler(job: Job, proceed: Proceed): Promise<unknown> {
    const delivery = [...this.active].find((candidate) => candidate.job === job);
    if (!delivery) return proceed();
    delivery.hasRunHandler = true;
    const run = async (): Promise<unknown> => caller.run(delivery, proceed);
    try {
      if (delivery.fault === 'fail') throw Object.assign(new Error('Injected fault: fail'), { name: 'UnrecoverableError' });
      if (delivery.fault !== 'overlap') return await run();
      // Only the second run would hold the lock, so only its result counts.
      const runs = [run(), run()];
      await Promise.allSettled(runs);
      return await runs[1];
    } catch (error) {
      delivery.failure = { error };
      throw error;
    } finally {
      delivery.returned.set();
      await delivery.released.promise;
    }
  }

  async finish(delivery: Delivery): Promise<void> {
    const { worker, fault } = delivery;
    await delivery.returned.promise;
    if ((fault === 'stall' || fault === 'redeliver') && delivery.hasRunHandler && !delivery.failure && !delivery.released.isSet) {
      await this.control.api.call('/testing/faults', { queue: worker.qualifiedName, fault });
      // Without a listener, BullMQ would print the error about the missing lock.
      const ignore = (): void => {};
      worker.on('error', ignore);
      void delivery.done.then(() => worker.off('error', ignore));
    }
    delivery.released.set();
    await delivery.done;
  }

  async #take(worker: Worker, failing: Job[]): Promise<Delivery | undefined> {
    const token = randomUUID();
    await worker.waitUntilReady();
    const job = await worker.getNextJob(token, { block: false });
    if (!job) return undefined;
    this.deliveries++;
    const { point, choice } = this.trace.reach('delivery', job.stalledCounter ? 'redelivery' : 'delivery');
    if (choice) this.trace.deviations.set(point.name, { condition: `job ${job.id} ${FAULT_EFFECTS[choice]}`, effect: 'applied', stops: [] });
    const mustFail = failing.some(({ id, queueName }) => id === job.id && queueName === job.queueName);
    const delivery = new Delivery(worker, job, mustFail ? 'fail' : choice);
    this.trace.steps.push({ kind: 'job', job, text: choice === 'overlap' ? 'started twice (injected fault)' : 'started' });
    this.active.add(delivery);
    delivery.done = this.#process(delivery, token)
      .catch(this.abort)
      .finally(() => {
        this.active.delete(delivery);
        delivery.returned.set();
      });
    return delivery;
  }

  async #process(delivery: Delivery, token: string): Promise<void> {
    const { worker, job } = delivery;
    const next = await worker.processJob(job, token, () => false, new Set());
    if (next) throw unknownInternals('Worker.processJob() took another job');
    if (!delivery.hasRunHandler && !job.failedReason) throw unknownInternals('a job ran without Worker.callProcessJob()');
    this.trace.steps.push({ kind: 'job', job, text: describeEnd(delivery) });
  }

  #activeOf(worker: Worker): Delivery[] {
    return [...this.active].filter((delivery) => delivery.worker === worker);
  }
}

function describeEnd({ job, fault, failure, hasRunHandler }: Delivery): string {
  if (failure && POSTPONED.test((failure.error as Error | undefined)?.name ?? '')) return 'was postponed by its handler';
  if (failure || !hasRunHandler) return `failed${job.finishedOn ? '' : ', and will be retried'} (${job.failedReason?.split('\n', 1)[0]})`;
  if (fault === 'redeliver') return 'returned to the queue (injected fault)';
  return job.finishedOn ? 'completed' : `lost its lock${fault === 'stall' ? ' (injected fault)' : ''}`;
}

// `broker.explore()`: reruns a test's body in each order, with the fewest deviations first.
import { ClientClock } from '../clock.js';
import type { ClockStart, Control } from '../control.js';
import { resolvesWithin } from '../timers.js';
import type { BullMQ, ExploreBody, ExploreOptions, ExploreResult, LoggedAdd } from '../types.js';
import { check } from '../validate.js';
import { Attempt } from './attempt.js';
import { checkLibrary, NO_BULL, wrapLibrary, type Hooks } from './bullmq.js';
import { checkProducers, checkSame, checkWorkers, nothingTested } from './guards.js';
import { ADD_FAULTS, DELIVERY_FAULTS, formatOrder, type Order, type Point } from './order.js';
import { toSettings, type Settings } from './settings.js';
import { matchAdds, tellStory } from './story.js';
import { Signal } from './sync.js';

const MINUTE_MS = 60_000;

/** An order that has one more deviation than an earlier attempt. */
interface Candidate {
  parent: Attempt;
  point: string;
  choice: string;
}

/** BullMQ's prototypes and `Date` belong to the whole process, so only one search can run at a time. */
let running: Search | undefined;

const HOOKS: Hooks = {
  call: (call) => running?.attempt?.call(call) ?? call.proceed(),
  startWorker: (worker, proceed) => running?.attempt?.workers.start(worker, proceed) ?? proceed(),
  stopWorker: (worker, how, isForced, proceed) => running?.attempt?.workers.stop(worker, how, isForced, proceed) ?? proceed(),
  startQueueEvents() {
    if (running?.attempt) running.attempt.scheduler.hasQueueEvents = true;
  },
  runHandler: (job, proceed) => running?.attempt?.workers.runHandler(job, proceed) ?? proceed(),
};

export function isSearching(control: Control): boolean {
  return running?.control === control;
}

export function currentAttempt(control: Control): Attempt | undefined {
  return isSearching(control) ? running?.attempt : undefined;
}

/** Ends a search that its test has abandoned, so that it closes its workers and restores BullMQ before the next test. */
export async function stopSearch(): Promise<void> {
  await running?.stop();
}

/** `start` is how the broker's clock starts outside the search. */
export async function explore(control: Control, start: ClockStart, bullmq: BullMQ, body: ExploreBody, options: ExploreOptions): Promise<ExploreResult> {
  checkLibrary(bullmq);
  check(typeof body === 'function', 'body', 'a function', body);
  const settings = toSettings(options);
  if (running) throw new Error("Another explore() is still running in this process. Run such tests one at a time, and raise the test runner's timeout.");
  const { clock } = control;
  if (!clock && ClientClock.isInUse()) throw new Error('explore() needs to move Date, which follows another broker. Stop that broker first.');
  const undo: (() => void)[] = [];
  const search = (running = new Search(control, settings, body));
  try {
    control.clock ??= ClientClock.start(true);
    control.clock.assertInEffect();
    undo.push(control.listeners.track(bullmq));
    wrapLibrary(bullmq, HOOKS, undo);
    // A whole minute gives schedules and time-based IDs the same phase in every search.
    const now = start.now ?? Math.floor(control.clock.realMs() / MINUTE_MS) * MINUTE_MS;
    return await search.run(now);
  } finally {
    undo.reverse().forEach((restore) => restore());
    if (!clock) control.clock?.stop();
    control.clock = clock;
    // If the broker has stopped, the search's own error says so.
    await control.reset(start).catch(() => {});
    running = undefined;
    search.ended.set();
  }
}

class Search {
  attempt: Attempt | undefined;
  readonly ended = new Signal();
  #stopError: Error | undefined;
  #startMs = 0;
  #deliveries = 0;
  readonly #stories = new WeakMap<Attempt, string>();

  constructor(
    readonly control: Control,
    private readonly settings: Settings,
    private readonly body: ExploreBody,
  ) {}

  async run(startMs: number): Promise<ExploreResult> {
    this.#startMs = startMs;
    const { only } = this.settings;
    const first = await this.#attempt(only ?? new Map(), true);
    const result = only ? this.#checkOnly(first) : await this.#search(first);
    if (this.#deliveries === 0) throw nothingTested(first);
    return result;
  }

  async stop(): Promise<void> {
    this.#stopError = new Error("The broker was stopped during explore(). Await the search, and raise the test runner's timeout if the test timed out.");
    this.attempt?.abort(this.#stopError);
    await resolvesWithin(this.ended.promise, this.settings.timeoutMs);
  }

  #checkOnly(attempt: Attempt): ExploreResult {
    const { order, deviations, points } = attempt.trace;
    const missed = [...order.keys()].find((point) => !deviations.has(point));
    if (missed) {
      const reached = points.slice(0, 10).map(({ name }) => name);
      throw new Error(
        `The body never reached ${missed}, which the option only names. It reached ${reached.join(', ') || 'no call'}. If the code has moved, remove only.`,
        attempt.failure && { cause: attempt.failure.error },
      );
    }
    if (attempt.failure) throw this.#toError(attempt);
    const isReached = [...deviations.values()].every(({ effect }) => effect === 'applied');
    return { orders: 1, limitReached: false, notReached: isReached ? [] : [formatOrder(order)] };
  }

  async #search(first: Attempt): Promise<ExploreResult> {
    const second = await this.#attempt(first.trace.order, false);
    // Reported first, because a body that polls until it fails also makes a varying number of calls.
    if (first.failure && second.failure) throw this.#toError(first);
    checkSame(first, second);
    const result: ExploreResult = { orders: 1, limitReached: false, notReached: [] };
    let candidates = this.#extend(first);
    while (candidates.length > 0) {
      const deeper: Candidate[] = [];
      // The list grows during the loop, because an attempt shows where else the workers could have stopped.
      for (const { parent, point, choice } of candidates) {
        if (result.orders === this.settings.maxOrders) return { ...result, limitReached: true };
        const order = new Map([...parent.trace.order, [point, choice]]);
        const attempt = await this.#attempt(order, false);
        result.orders++;
        checkSame(parent, attempt, point);
        // No program can make up for a permanent failure unless the same work is added again.
        if (choice === 'fail' && !attempt.trace.isAddedAgain(point) && !parent.trace.isAddedAgain(point)) continue;
        if (attempt.failure) {
          // State that leaks between runs would also fail the default order by now.
          for (const earlier of [attempt, first]) checkSame(earlier, await this.#attempt(earlier.trace.order, false));
          throw this.#toError(attempt);
        }
        const { effect, stops = [] } = attempt.trace.deviations.get(point) ?? {};
        if (effect === 'blocked' || effect === 'unawaited') result.notReached.push(formatOrder(order));
        if (effect !== 'applied' && effect !== 'unawaited') continue;
        if (choice === 'active' && stops.includes('active')) candidates.push({ parent, point, choice: 'finished' });
        if (choice === 'finished') {
          // Only a later call can tell a waiting job from a delayed one.
          const isObserved = [parent, attempt].some(({ trace }) => trace.hasCallAfter(point));
          const earlier = [...new Set(stops)].filter((stop) => stop !== 'active' && (isObserved || !stop.startsWith('waiting')));
          candidates.push(...earlier.map((stop) => ({ parent, point, choice: stop })));
        }
        if (order.size < this.settings.maxDeviations) deeper.push(...this.#extend(attempt));
      }
      candidates = deeper;
    }
    return result;
  }

  /** Lists the first choices at each point after the attempt's last deviation. */
  #extend(parent: Attempt): Candidate[] {
    const { points, order } = parent.trace;
    const later = points.slice(points.map(({ name }) => order.has(name)).lastIndexOf(true) + 1);
    return later.flatMap((point, index) => this.#choices(point, later.slice(index + 1)).map((choice) => ({ parent, point: point.name, choice })));
  }

  #choices({ kind, identities, queues }: Point, later: Point[]): string[] {
    // An ID that changes on success, such as a cursor, repeats only after a failure.
    const mayBeAddedAgain = identities.length > 0 && later.some((point) => point.queues.some((queue) => queues.includes(queue)));
    const faults = this.settings.faults.filter((fault) => fault !== 'fail' || mayBeAddedAgain);
    switch (kind) {
      case 'call':
      case 'listener-call':
        return ['active'];
      case 'add':
        return ['active', ...ADD_FAULTS.filter((fault) => faults.includes(fault))];
      case 'delivery':
        return DELIVERY_FAULTS.filter((fault) => faults.includes(fault));
      case 'redelivery':
        return [];
    }
  }

  /** Reading the add log is slow, so it is checked only for the first order and for failures. */
  async #attempt(order: Order, isFirst: boolean): Promise<Attempt> {
    const { control } = this;
    await control.reset({ now: this.#startMs, frozen: true });
    if (this.#stopError) throw this.#stopError;
    const attempt = (this.attempt = new Attempt(control, this.settings, order));
    try {
      await attempt.run(this.body);
      attempt.scheduler.status = await control.status();
      const { rows } = isFirst || attempt.failure ? await control.api.call<{ rows: LoggedAdd[] }>('/testing/redis/adds', {}) : { rows: [] };
      const bull = rows.find((add) => add.library === 'bull');
      if (bull) throw new Error(`${NO_BULL} The body added a job to ${bull.queue} with Bull.`);
      if (!attempt.fatal) checkWorkers(attempt, attempt.scheduler.status);
      if (!attempt.fatal && (isFirst || attempt.failure)) {
        const adds = matchAdds(attempt.trace.steps, rows);
        checkProducers(attempt, adds);
        if (attempt.failure) this.#stories.set(attempt, tellStory(attempt, adds));
      }
    } finally {
      await attempt.cleanUp();
    }
    if (attempt.fatal && order.size === 0) throw attempt.fatal.error;
    if (attempt.fatal) {
      const { error } = attempt.fatal;
      throw new Error(`${(error as Error | undefined)?.message}\nTo repeat this order, pass { only: '${formatOrder(order)}' }.`, { cause: error });
    }
    this.#deliveries += attempt.workers.deliveries;
    return attempt;
  }

  #toError(attempt: Attempt): Error {
    return new Error(this.#stories.get(attempt), { cause: attempt.failure?.error });
  }
}

// Keeps the promises that event listeners return, which `EventEmitter` discards.
import { AsyncLocalStorage } from 'node:async_hooks';
import { EventEmitter } from 'node:events';
import { inspect, types } from 'node:util';

/** One call of one listener. */
export class ListenerRun {
  hasEnded = false;
  /** Never rejects. */
  done: Promise<void> = Promise.resolve();

  constructor(
    readonly event: string,
    readonly queue: string | undefined,
  ) {}
}

/** Tells `explore()` whose code is running. A listener must not inherit the value of the code that emitted its event. */
export const caller = new AsyncLocalStorage<object | 'library'>();

/** The trackers of each prototype that inherits directly from `EventEmitter`. */
const trackers = new Map<object, Listeners[]>();

export class Listeners {
  readonly pending = new Set<ListenerRun>();
  /** Counts the events that had a listener. */
  events = 0;
  readonly #bases = new Set<object>();

  /** Tracks every emitter of a library or class, including existing ones. Returns a function that undoes this call. */
  track(source: object): () => void {
    const bases = findBases(source).filter((base) => !this.#bases.has(base));
    for (const base of bases) {
      if (!trackers.has(base)) intercept(base);
      trackers.set(base, [...(trackers.get(base) ?? []), this]);
      this.#bases.add(base);
    }
    return () => this.#untrack(bases);
  }

  stop(): void {
    this.#untrack([...this.#bases]);
  }

  #untrack(bases: object[]): void {
    for (const base of bases) {
      this.#bases.delete(base);
      const others = (trackers.get(base) ?? []).filter((tracker) => tracker !== this);
      if (others.length > 0) trackers.set(base, others);
      else if (trackers.delete(base)) Object.setPrototypeOf(base, EventEmitter.prototype);
    }
  }
}

export function describeListener({ event, queue }: ListenerRun): string {
  return `a '${event}' listener${queue ? ` of ${queue}` : ''}`;
}

function findBases(source: object): object[] {
  const exported = Object(source) as Record<string, unknown>;
  const candidates = [source, ...['Worker', 'QueueEvents', 'default'].filter((name) => name in exported).map((name) => exported[name])];
  const bases = new Set<object>();
  for (const candidate of candidates) {
    let base: unknown = typeof candidate === 'function' ? candidate.prototype : candidate;
    while (base instanceof EventEmitter && !trackers.has(base) && Object.getPrototypeOf(base) !== EventEmitter.prototype) base = Object.getPrototypeOf(base);
    if (base instanceof EventEmitter) bases.add(base);
  }
  if (bases.size > 0) return [...bases];
  throw new TypeError(`source must be a queue library, as in import * as bullmq from 'bullmq', or an EventEmitter, but is ${inspect(source, { depth: -1 })}.`);
}

/** Inserts an `emit` below the library's own, which therefore still handles the errors that listeners throw. */
function intercept(base: object): void {
  function emit(this: EventEmitter & { name?: unknown }, event: string | symbol, ...args: unknown[]): boolean {
    const listeners = this.rawListeners(event);
    if (event === 'error' || listeners.length === 0) return EventEmitter.prototype.emit.call(this, event, ...args);
    trackers.get(base)?.forEach((tracker) => tracker.events++);
    for (const listener of listeners) {
      const run = new ListenerRun(String(event), typeof this.name === 'string' ? this.name : undefined);
      const result: unknown = caller.run(run, () => listener.apply(this, args));
      // Calling `then` on anything else, such as a query builder, could start work that the listener did not start.
      if (types.isPromise(result)) keep(trackers.get(base) ?? [], result, run);
      else run.hasEnded = true;
    }
    return true;
  }
  Object.setPrototypeOf(base, Object.create(EventEmitter.prototype, { emit: { value: emit, writable: true, configurable: true } }) as object);
}

function keep(owners: Listeners[], result: Promise<unknown>, run: ListenerRun): void {
  // `finally` passes a rejection on, so that it is still reported as unhandled.
  const settled = new Promise<void>((resolve) => void result.finally(resolve));
  run.done = settled.then(() => {
    run.hasEnded = true;
    owners.forEach((owner) => owner.pending.delete(run));
  });
  owners.forEach((owner) => owner.pending.add(run));
}

// Everything that `explore()` assumes about BullMQ 5 and 6, and the wrappers that report its calls.
import type { EventEmitter } from 'node:events';
import { ADD_METHODS, deduplicationKey } from '../hook/shared.cjs';
import type { BullMQ } from '../types.js';

export interface Job {
  id?: string;
  queueName: string;
  opts: { jobId?: string; delay?: number; deduplication?: { id: string; replace?: boolean }; debounce?: { id: string } };
  parentKey?: string;
  stalledCounter?: number;
  finishedOn?: number;
  failedReason?: string;
}

interface Commands {
  getRanges(states: string[], start: number, end: number, isAscending: boolean): Promise<string[][]>;
  promote(id: string): Promise<void>;
}

export interface Worker extends EventEmitter {
  name: string;
  qualifiedName: string;
  concurrency?: number;
  opts: { concurrency: number };
  running: boolean;
  processFn?: unknown;
  childPool?: unknown;
  backend?: Commands;
  /** BullMQ 5's name for `backend`. */
  scripts?: Commands;
  isPaused(): boolean;
  waitUntilReady(): Promise<unknown>;
  getNextJob(token: string, options: { block: boolean }): Promise<Job | undefined>;
  /** Only early versions of BullMQ 5 take the last argument. */
  processJob(job: Job, token: string, shouldFetchNext: () => boolean, inProgress: Set<unknown>): Promise<unknown>;
  moveStalledJobsToWait(): Promise<void>;
  close(force?: boolean): Promise<void>;
}

/** Calls the original method with its original arguments. */
export type Proceed = () => Promise<unknown>;

export interface Call {
  /** Such as `queue.add()`. */
  label: string;
  kind: 'add' | 'change' | 'read' | 'wait';
  proceed: Proceed;
}

export interface Hooks {
  call(call: Call): Promise<unknown>;
  startWorker(worker: Worker, proceed: Proceed): Promise<unknown>;
  stopWorker(worker: Worker, how: 'close' | 'pause', isForced: boolean, proceed: Proceed): Promise<unknown>;
  startQueueEvents(): void;
  runHandler(job: Job, proceed: Proceed): Promise<unknown>;
}

type Methods = Record<string, unknown>;

const REQUIRED = {
  Queue: [...ADD_METHODS, 'getJob'],
  Job: ['getState', 'updateData', 'waitUntilFinished'],
  FlowProducer: ADD_METHODS,
  QueueEvents: ['run'],
  Worker: ['run', 'close', 'pause', 'getNextJob', 'moveToActive', 'processJob', 'callProcessJob', 'moveStalledJobsToWait'],
};
/** Patterns instead of names, so that methods that a later version adds are choice points too. The first match counts. */
const KINDS: [RegExp, Call['kind'] | undefined][] = [
  [/^(getBackend|getVersion|getNode|getChildren|getSpanOperation|updateStacktrace)$/, undefined],
  [/^(add|addBulk|create|createBulk)$/, 'add'],
  [/^waitUntilFinished$/, 'wait'],
  [/^(get|is)[A-Z]|^(count|fromId)$/, 'read'],
  [/^(update|upsert|remove|change|moveTo|promote|retry|setGlobal)|^(drain|clean|obliterate|pause|resume|rateLimit|log|addJobLog|clearLogs)$/, 'change'],
];

export function unknownInternals(detail: string): Error {
  return new Error(`explore() does not know the internals of this BullMQ version: ${detail}. Use BullMQ 5 or 6, without mocks.`);
}

export const NO_BULL = 'explore() does not support Bull, only BullMQ 5 and 6.';

export function checkLibrary(bullmq: BullMQ): void {
  const { default: main = bullmq } = Object(bullmq) as Methods;
  if (typeof main === 'function' && 'process' in Object(main.prototype)) throw new TypeError(NO_BULL);
  for (const [name, methods] of Object.entries(REQUIRED)) {
    const type = (Object(bullmq) as Methods)[name];
    if (typeof type !== 'function') {
      throw new TypeError(`The first argument of explore() has no ${name}. Pass the whole BullMQ module, as in import * as bullmq from 'bullmq'.`);
    }
    const missing = methods.find((method) => typeof (type.prototype as Methods | undefined)?.[method] !== 'function');
    if (missing) throw unknownInternals(`it has no ${name}.${missing}()`);
  }
}

/** Sends BullMQ's calls to the hooks. Adds a function to `undo` for each wrapped method. */
export function wrapLibrary(bullmq: BullMQ, hooks: Hooks, undo: (() => void)[]): void {
  const wrap = <This>(target: object, name: string, around: (self: This, proceed: Proceed, args: unknown[]) => unknown): void => {
    const own = Object.getOwnPropertyDescriptor(target, name);
    const original = (target as Methods)[name] as (...args: unknown[]) => Promise<unknown>;
    function value(this: This, ...args: unknown[]): unknown {
      return around(this, () => original.apply(this, args), args);
    }
    Object.defineProperty(target, name, { value, writable: true, configurable: true });
    undo.push(() => (own ? Object.defineProperty(target, name, own) : Reflect.deleteProperty(target, name)));
  };
  const producers = { queue: bullmq.Queue.prototype, job: bullmq.Job.prototype, flowProducer: bullmq.FlowProducer.prototype, Job: bullmq.Job };
  for (const [noun, target] of Object.entries(producers)) {
    for (const name of methodNames(target)) {
      const kind = KINDS.find(([pattern]) => pattern.test(name))?.[1];
      if (kind) wrap(target, name, (_, proceed) => hooks.call({ label: `${noun}.${name}()`, kind, proceed }));
    }
  }
  wrap(bullmq.QueueEvents.prototype, 'run', (_, proceed) => (hooks.startQueueEvents(), proceed()));
  const { prototype } = bullmq.Worker;
  wrap<Worker>(prototype, 'run', (worker, proceed) => hooks.startWorker(worker, proceed));
  wrap<Worker>(prototype, 'callProcessJob', (_, proceed, [job]) => hooks.runHandler(job as Job, proceed));
  for (const how of ['close', 'pause'] as const) {
    wrap<Worker>(prototype, how, (worker, proceed, [force]) => hooks.stopWorker(worker, how, Boolean(force), proceed));
  }
}

/** Lists own and inherited methods, up to those of `EventEmitter` or `Object`. */
function methodNames(target: object): Set<string> {
  const names = new Set<string>();
  for (let level = target; Object.getPrototypeOf(level) !== null && !Object.hasOwn(level, 'rawListeners'); level = Object.getPrototypeOf(level) as object) {
    for (const [name, { value }] of Object.entries(Object.getOwnPropertyDescriptors(level))) if (typeof value === 'function') names.add(name);
  }
  return names;
}

/** Moves delayed jobs to waiting, and returns their IDs. Keeps the order in which a worker would move them. */
export async function promoteJobs(worker: Worker, ids: Set<string>): Promise<string[]> {
  const commands = worker.backend ?? worker.scripts;
  if (!commands?.getRanges || !commands.promote) throw unknownInternals('a worker cannot promote jobs');
  const [delayed = []] = await commands.getRanges(['delayed'], 0, -1, true);
  const promoted = delayed.filter((id) => ids.has(id));
  for (const id of promoted) await commands.promote(id);
  return promoted;
}

/** Returns the jobs in the result of an add, a bulk add or a flow. */
export function addedJobs(result: unknown): Job[] {
  if (Array.isArray(result)) return result.flatMap(addedJobs);
  if (typeof result !== 'object' || result === null) return [];
  if ('job' in result) return [result.job as Job, ...addedJobs('children' in result && result.children)];
  return [result as Job];
}

/** Returns what a later add must share with this job to be deduplicated. */
export function identityOf({ queueName, opts }: Job): string | undefined {
  const id = opts.jobId ?? deduplicationKey(opts);
  return id && `${queueName}:${id}`;
}

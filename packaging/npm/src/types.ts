// The package's public types. They use no Node or Bun types, so a project needs neither to check them.

/** Milliseconds, or a string with units such as `'500ms'`, `'45s'`, `'1h 30m'` or `'3d'`. */
export type Duration = number | string;

export interface ResetOptions {
  /** The time at which the clock starts: a `Date`, milliseconds since the epoch, or an ISO 8601 string. The default is now. */
  startDate?: Date | number | string;
  /** Stops the clock, so that only `advance()` and `runFor()` move it. For BullMQ only. */
  freezeTime?: boolean;
}

export interface BrokerOptions extends ResetOptions {
  /** The port for clients. The default is a free port. */
  port?: number;
  /** The port for the web UI and the HTTP API. The default is a free port. */
  uiPort?: number;
  /** More flags for `onceoverd`, such as `['--dedup-window', 'until-done']`. */
  args?: readonly string[];
  /** Environment variables for the broker, which does not inherit settings such as `HOST` or `AUTH_TOKENS`. */
  env?: Readonly<Record<string, string>>;
  /** The path of `onceoverd`. The default is `$ONCEOVERD`, or else the executable in this package. */
  binary?: string;
  /** How long to wait for the broker to start, in milliseconds. The default is 30,000. */
  startTimeoutMs?: number;
  /**
   * Makes `Date` in this process follow the broker's clock, as BullMQ and Bull need in order to skip time. Timers stay real.
   * `'now'` moves only `Date.now()`, and does not replace `Date` itself. The default is true with `startDate` or `freezeTime`.
   */
  shiftDate?: boolean | 'now';
}

/** The `connection` option for BullMQ, or the `redis` option for Bull. */
export interface RedisConnection {
  host: string;
  port: number;
  /** Present only if the broker was started with `AUTH_TOKENS`. */
  password?: string;
}

/** The `connection` option for a bunqueue `Queue` or `Worker`. */
export interface Connection {
  host: string;
  port: number;
  /** Present only if the broker was started with `AUTH_TOKENS`. */
  token?: string;
}

/** A running ephemeral broker. */
export interface Broker {
  readonly connection: Connection;
  readonly redis: RedisConnection;
  /** The same as `redis`, such as `redis://127.0.0.1:41234`. */
  readonly redisUrl: string;
  /** The base URL of the HTTP API, without a trailing slash. */
  readonly httpUrl: string;
  /** A link to the web UI. */
  readonly uiUrl: string;
  readonly pid: number;
  /** Removes all jobs, keys, rules, schedules, faults and logged adds, and restarts the clock. Clients stay connected. */
  reset(options?: ResetOptions): Promise<void>;
  /** Moves the broker's clock forward and returns the new time. Does not wait for workers, so call `idle()` next. */
  advance(duration: Duration): Promise<Date>;
  /** Moves the clock forward like `advance()`, but stops whenever a job is due and waits for the workers. The options apply to each wait. */
  runFor(duration: Duration, options?: IdleOptions): Promise<Date>;
  /** Waits until no job is ready or active. After the timeout, rejects with an error that names the busy queues. */
  idle(options?: IdleOptions): Promise<void>;
  /** Makes `idle()` and `runFor()` wait for the promises that event listeners return. Pass the BullMQ or Bull module, or a worker. */
  trackListeners(source: object): void;
  /**
   * Reruns `body` with BullMQ's workers at each stage after each producer call, and resets the broker around each run.
   * Rejects with a description of the shortest failing order, whose `cause` is the error that `body` threw.
   */
  explore(bullmq: BullMQ, body: ExploreBody, options?: ExploreOptions): Promise<ExploreResult>;
  /** Returns the faults that have not fired yet. */
  unusedFaults(): Promise<UnusedFault[]>;
  /** Injects a fault into the next `count` adds or acknowledgments in a queue. The default is 1, and 0 cancels the fault. */
  fault(queue: string, fault: Fault, count?: number): Promise<void>;
  /** Adds a job to a bunqueue queue and returns the decision. An add that `extend` or `replace` rejects is a decision too; an invalid add throws. */
  add(queue: string, name: string, data?: unknown, options?: AddOptions): Promise<Decision>;
  /** Returns the logged adds of one queue or all queues, oldest first. */
  adds(queue?: string): Promise<LoggedAdd[]>;
  /** Returns the held deduplication keys of one queue or all queues, oldest first. */
  keys(queue?: string): Promise<HeldKey[]>;
  /** Returns the jobs of one queue or all queues, oldest first. */
  jobs(queue?: string): Promise<Job[]>;
  /** Returns the jobs that have been removed, for example by `removeOnComplete`, as far as the add log has them. Oldest first. */
  removedJobs(queue?: string): Promise<RemovedJob[]>;
  /** Returns the environment variables that make `Date` in a worker's own process follow this broker. Needs `shiftDate`. */
  workerEnv(): Record<string, string>;
  /** Stops the broker and waits for its process to exit. Warns of faults that never fired. Can be called more than once. */
  stop(): Promise<void>;
}

export interface IdleOptions {
  /** Wait only for this queue. */
  queue?: string;
  /** How long to wait in real time. The default is `$ONCEOVER_IDLE_TIMEOUT`, or else 4s. */
  timeout?: Duration;
  /** Also wait until no client has sent a request for this long. For listeners in other processes. */
  quiet?: Duration;
}

/** The BullMQ module that the application uses, as in `import * as bullmq from 'bullmq'`. */
export type BullMQ = Record<'Queue' | 'QueueEvents' | 'Worker' | 'Job' | 'FlowProducer', { prototype: object }>;

/** Starts the application with fresh state, uses it, and throws if the result is wrong. */
export type ExploreBody = (run: ExploreRun) => unknown;

export interface ExploreRun {
  /** Registers a cleanup for the end of this run. Cleanups run in reverse order, even after a failure. */
  after(cleanup: () => unknown): void;
  /** Lets workers and their listeners finish, and skips up to 1h of delays. With a duration, lets exactly that time pass, and runs schedules. */
  settle(duration?: Duration): Promise<void>;
  /** Settles, then retries an assertion until it passes or `timeout` ends. For work that no handler or listener awaits. */
  eventually<T>(assertion: () => T | Promise<T>): Promise<T>;
}

/**
 * - `stall`, `redeliver` and `duplicate-add` work as in `fault()`.
 * - `overlap` runs a handler twice at the same time.
 * - `late-duplicate` repeats an add after its job has finished.
 * - `fail` fails a job permanently, if a later add has the same key or job ID.
 */
export type ExploreFault = 'stall' | 'redeliver' | 'overlap' | 'duplicate-add' | 'late-duplicate' | 'fail';

export interface ExploreOptions {
  /** The faults to try as well. The default is none. */
  faults?: readonly ExploreFault[];
  /** How many timing changes and faults one order may combine. The default is 1. */
  maxDeviations?: number;
  /** Stop after this many orders. The default is 200. */
  maxOrders?: number;
  /** How much time may be skipped between two calls, so that a delayed job starts. The default is 1h. */
  maxGap?: Duration;
  /** How long to wait for a handler or listener before assuming that it is blocked. The default is 2s. */
  handlerTimeout?: Duration;
  /** How long a run may make no progress. The default is `$ONCEOVER_IDLE_TIMEOUT`, or else 4s. */
  timeout?: Duration;
  /** Run only this order, as printed by a failure. */
  only?: string;
}

export interface ExploreResult {
  /** How many orders ran. */
  orders: number;
  /** Whether `maxOrders` stopped the search. */
  limitReached: boolean;
  /** The orders that could not be set up, because a handler exceeded `handlerTimeout`, a delay exceeded `maxGap`, or a call was not awaited. */
  notReached: string[];
}

export interface UnusedFault {
  queue: string;
  fault: Fault;
  /** How many more times the fault would fire. */
  count: number;
}

/**
 * - `duplicate-add` applies an add twice.
 * - `drop-response` applies an add, and closes the connection before responding.
 * - `redeliver` delivers a job again after it was acknowledged.
 * - `stall` makes a job lose its lock just before it would complete.
 */
export type Fault = 'duplicate-add' | 'drop-response' | 'redeliver' | 'stall';

/** Set one of `id`, `key` and `hash`. */
export interface Deduplication {
  /** The deduplication key. */
  id?: string | number;
  /** An alias for `id`. */
  key?: string | number;
  /** Derive the key from the payload, unless `id` or `key` is set. */
  hash?: boolean;
  /** How long the key is held, in milliseconds. By default it is held until the job finishes. */
  ttl?: number;
  /** A duplicate resets the TTL. */
  extend?: boolean;
  /** A duplicate replaces the job that holds the key. */
  replace?: boolean;
  /** If the job that holds the key is active, defer the add until that job finishes. */
  keepLastIfActive?: boolean;
}

/** Times are in milliseconds. For other job options, use an official client. */
export interface AddOptions {
  deduplication?: Deduplication;
  /** An alias for `deduplication`. */
  dedup?: Deduplication;
  jobId?: string | number;
  delay?: number;
  priority?: number;
  attempts?: number;
  backoff?: number | { type: 'fixed' | 'exponential'; delay: number; maxDelay?: number };
  timeout?: number;
  lifo?: boolean;
  removeOnComplete?: boolean;
  removeOnFail?: boolean;
}

export type DecisionCode =
  | 'created'
  | 'created.freed'
  | 'created.twin'
  | 'created.again'
  | 'created.marked'
  | 'existing.key'
  | 'existing.hash'
  | 'existing.job_id'
  | 'existing.elsewhere'
  | 'extended'
  | 'extended.no_ttl'
  | 'replaced'
  | 'moved'
  | 'next.held'
  | 'next.updated'
  | 'rejected.extend'
  | 'rejected.dependents'
  | 'rejected.invalid'
  | 'rejected.limit'
  | 'rejected.storage'
  | 'unknown';

/** What the broker did with an add. */
export interface Decision {
  /** `created` includes an add that replaced a job. `unknown` is for a BullMQ script whose writes Onceover does not recognize. */
  outcome: 'created' | 'deduplicated' | 'rejected' | 'unknown';
  decision: DecisionCode;
  /** The explanation that the web UI shows. */
  why: string;
  /** The new job, or the existing job if the add was deduplicated. Null if the add was rejected. */
  jobId: string | null;
  /** The ID of the job that `replace` removed. */
  replaced?: string;
}

/** An entry in the add log. */
export interface LoggedAdd extends Decision {
  seq: number;
  /** Milliseconds since the epoch, on the broker's clock. */
  at: number;
  queue: string;
  name: string;
  client: string;
  /** The payload, if the add had one and the log kept it. */
  data?: unknown;
  deduplicationId: string | null;
  /** The `jobId` option of the add. */
  customId: string | null;
  /** Set only for an add from Bull. */
  library?: 'bull';
  /** The fault that was injected into this add. */
  fault?: Fault;
  /** Options that the broker or library does not know. */
  ignored?: string[];
  /** True if the add was deduplicated although its payload differed from that of the existing job. */
  payloadDiscarded?: boolean;
  /** The state that the existing job had when the add arrived, or `gone`. */
  ownerState?: string;
  /** Whether the payload ran. `not-run` means that it never did, and that nothing newer took its place. */
  status: 'completed' | 'pending' | 'failed' | 'repeated' | 'superseded' | 'not-run' | 'unknown';
  /** True if the add arrived after its job had started, and no job with its key or ID has started since. */
  late?: boolean;
  /** Which options would have changed the decision, and at what cost. */
  advice?: string;
  /** The lines that made the add, innermost first, if its program ran under `onceover run`. */
  callers?: { file: string; line: number }[];
  /** For a duplicate, the lines that added the existing job. */
  firstCallers?: { file: string; line: number }[];
  /** The size of the payload. bunqueue only, as are the remaining fields. */
  dataBytes?: number | null;
  /** Why the add was invalid. */
  error?: string;
  /** The field of the queue's rule that the payload lacked. */
  missingRuleField?: string;
  /** The first payload field whose number was rounded. */
  roundedField?: string;
}

/** A deduplication key that is held. Times are in milliseconds, on the broker's clock. */
export interface HeldKey {
  queue: string;
  key: string;
  /** The job that holds the key. */
  jobId: string;
  /** The state of that job, such as `waiting`, `delayed`, `active` or `completed`. */
  state: string;
  /** Null if the key is held until its job finishes, as are `expiresAt` and `remainingMs`. */
  ttl: number | null;
  registeredAt: number;
  expiresAt: number | null;
  remainingMs: number | null;
  /** The number of adds that this key has deduplicated. */
  hits: number;
  stuck: boolean;
  /** How the key handles a duplicate. bunqueue only, as are the remaining fields. */
  strategy?: string;
  /** How many duplicates have reset the TTL, and when the last one did. */
  extended?: number;
  renewedAt?: number;
  /** When the job finished. */
  finishedAt?: number;
  /** Whether `keepLastIfActive` has deferred an add. */
  hasDeferredAdd?: boolean;
  /** The failed or missing job that keeps the key's job from running. */
  blockedBy?: { queue: string; jobId: string; state: string; depth: number };
}

/** A job that the broker still has. Times are in milliseconds since the epoch. */
export interface Job {
  queue: string;
  id: string;
  name: string;
  /** `waiting`, `prioritized`, `delayed`, `waiting-children`, `active`, `completed` or `failed`. */
  state: string;
  data: unknown;
  /** What the handler returned, or null. */
  result: unknown;
  /** The message of the last failed attempt, or null if there is none or the job has completed. */
  error: string | null;
  /** The number of finished attempts. */
  attempts: number;
  deduplicationId: string | null;
  addedAt: number;
  /** When a delayed job becomes ready. */
  runsAt: number | null;
}

/** A job that no longer exists. Its `state` is `completed`, `failed`, or `gone` if it was removed unfinished. */
export interface RemovedJob extends Job {
  finishedAt: number | null;
  removedAt: number;
  logs: string[];
  /** The newest 100 runs, oldest first. */
  runs: Run[];
  omittedRuns: number;
  /** The number of the add that has replayed the job, if that replay is pending or has completed. */
  replayedBy?: number;
}

export interface Run {
  startedAt: number;
  endedAt: number | null;
  worker: string | null;
  /** `completed`, `failed`, `stalled`, `disconnected`, `requeued`, `redelivered` or `unknown`. */
  outcome: string;
  error?: string;
  stack?: string;
}

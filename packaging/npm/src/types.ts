// The package's public types. They use no Node or Bun types, so a project needs neither to check them.

/** Milliseconds, or a string with units such as `'500ms'`, `'45s'`, `'1h 30m'` or `'3d'`. */
export type Duration = number | string;

export interface BrokerOptions {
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
  /** Makes `Date` in this process follow the broker's clock, as BullMQ and Bull need in order to skip time. Timers stay real. */
  shiftDate?: boolean;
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

/** A running in-memory broker. */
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
  /** Removes all jobs, keys, rules, schedules, faults and logged adds, and returns the clock to real time. Clients stay connected. */
  reset(): Promise<void>;
  /** Moves the broker's clock forward and returns the new time. Does not wait for workers, so call `idle()` next. */
  advance(duration: Duration): Promise<Date>;
  /** Moves the clock forward like `advance()`, but stops whenever a job is due and waits for the workers. The options apply to each wait. */
  runFor(duration: Duration, options?: IdleOptions): Promise<Date>;
  /** Waits until no job is ready or active. After the timeout, rejects with an error that names the busy queues. */
  idle(options?: IdleOptions): Promise<void>;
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
  /** Returns the environment variables that make `Date` in a worker's own process follow this broker. Needs `shiftDate`. */
  workerEnv(): Record<string, string>;
  /** Stops the broker and waits for its process to exit. Can be called more than once. */
  stop(): Promise<void>;
}

export interface IdleOptions {
  /** Wait only for this queue. */
  queue?: string;
  /** How long to wait in real time. The default is `$ONCEOVER_IDLE_TIMEOUT`, or else 4s. */
  timeout?: Duration;
}

/**
 * - `duplicate-add` applies an add twice.
 * - `drop-response` applies an add, and closes the connection before responding.
 * - `redeliver` delivers a job again after it was acknowledged.
 */
export type Fault = 'duplicate-add' | 'drop-response' | 'redeliver';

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
  /** The fault that was injected into this add. */
  fault?: Fault;
  /** Options that the broker does not know. */
  ignored?: string[];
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

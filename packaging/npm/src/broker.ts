// `startBroker()`, and the methods of the broker that it returns.
import { ClientClock } from './clock.js';
import { send, type Response } from './http.js';
import { BrokerProcess } from './process.js';
import type { Broker, BrokerOptions, Decision, DecisionCode, HeldKey, IdleOptions, Job, LoggedAdd } from './types.js';
import { checkAddOptions, checkBrokerOptions, checkIdleOptions, checkInteger, checkQueueInPath, checkString, toMilliseconds } from './validate.js';

/** Just under the 5s that Bun and Jest allow a test, so that the broker's error is shown instead of theirs. */
const IDLE_TIMEOUT = '4s';
const PAGE_SIZE = 1_000;

interface AddResponse {
  id?: string;
  replaced?: string;
  decision?: { code: DecisionCode; why: string };
}

/**
 * Starts an in-memory broker on free ports, and resolves when it accepts connections.
 * The broker exits with this process, even after `kill -9`.
 */
export async function startBroker(options: BrokerOptions = {}): Promise<Broker> {
  checkBrokerOptions(options);
  const child = new BrokerProcess(options);
  const { host, port, httpUrl, uiUrl, redisUrl } = await child.ready(options.startTimeoutMs);
  const token = options.env?.AUTH_TOKENS?.split(',').map((part) => part.trim()).find(Boolean);
  const api = new Api(child, httpUrl, token);
  const clock = options.shiftDate ? ClientClock.start() : undefined;
  const redis = new URL(redisUrl);
  if (token) redis.password = encodeURIComponent(token);
  return {
    connection: { host, port, ...(token && { token }) },
    redis: { host: redis.hostname, port: Number(redis.port), ...(token && { password: token }) },
    redisUrl: redis.href,
    httpUrl,
    uiUrl,
    pid: child.pid,
    async reset() {
      if (clock) clock.offsetMs = 0;
      await api.call('/testing/reset', {});
    },
    advance: async (duration) => advance(api, clock, toMilliseconds('duration', duration)),
    async runFor(duration, options = {}) {
      const wait = toWait(options);
      let remainingMs = toMilliseconds('duration', duration);
      for (;;) {
        const { nextDueMs } = await api.call<{ nextDueMs: number | null }>('/testing/next-due', wait);
        if (remainingMs === 0) return advance(api, clock, 0);
        const stepMs = Math.min(nextDueMs ?? remainingMs, remainingMs);
        await advance(api, clock, stepMs);
        remainingMs -= stepMs;
      }
    },
    async idle(options = {}) {
      await api.call('/testing/idle', toWait(options));
    },
    async fault(queue, fault, count = 1) {
      checkString('queue', queue);
      checkInteger('count', count, 0);
      await api.call('/testing/faults', { queue, fault, count });
    },
    async add(queue, name, data = null, options = {}) {
      checkQueueInPath(queue);
      checkString('name', name);
      checkAddOptions(options);
      return toDecision(await api.send<AddResponse>(`/queues/${encodeURIComponent(queue)}/jobs`, { ...options, name, data }));
    },
    async adds(queue) {
      const adds = [...(await listAdds(api, queue)), ...(await listRows<LoggedAdd>(api, '/testing/redis/adds', queue))];
      return adds.sort((a, b) => a.at - b.at).map((add) => ({ ...add, outcome: outcomeOf(add.decision) }));
    },
    async keys(queue) {
      return [...(await listKeys(api, queue)), ...(await listRows<HeldKey>(api, '/testing/redis/keys', queue))];
    },
    jobs: (queue) => listRows<Job>(api, '/testing/jobs', queue),
    workerEnv() {
      child.assertRunning();
      if (!clock) throw new Error('workerEnv() needs a broker that was started with { shiftDate: true }.');
      return clock.workerEnv();
    },
    stop() {
      clock?.stop();
      return child.stop();
    },
  };
}

async function advance(api: Api, clock: ClientClock | undefined, advanceMs: number): Promise<Date> {
  api.assertRunning();
  clock?.assertInEffect();
  // Date moves first, because the broker wakes the workers before it responds.
  if (clock) clock.offsetMs += advanceMs;
  try {
    const { now, offsetMs } = await api.call<{ now: number; offsetMs: number }>('/testing/clock', { advanceMs });
    // The broker is further ahead if time was also skipped in the web UI.
    if (clock && clock.offsetMs < offsetMs) clock.offsetMs = offsetMs;
    return new Date(now);
  } catch (error) {
    if (clock) clock.offsetMs = Math.max(0, clock.offsetMs - advanceMs);
    throw error;
  }
}

function toWait(options: IdleOptions): { queue?: string; timeoutMs: number } {
  checkIdleOptions(options);
  const { queue, timeout = process.env.ONCEOVER_IDLE_TIMEOUT || IDLE_TIMEOUT } = options;
  return { queue, timeoutMs: toMilliseconds('timeout', timeout) };
}

/** The HTTP API of one broker. */
class Api {
  constructor(
    private readonly child: BrokerProcess,
    private readonly url: string,
    private readonly token: string | undefined,
  ) {}

  assertRunning(): void {
    this.child.assertRunning();
  }

  /** Returns the response, even if it reports an error. */
  async send<T>(path: string, body?: object): Promise<Response & T> {
    this.child.assertRunning();
    const json = body && JSON.stringify(body);
    try {
      return await send<T>(this.url + path, this.token, json);
    } catch (cause) {
      this.child.assertRunning();
      throw new Error(`The request to ${this.url}${path} failed: ${(cause as Error).message}`, { cause });
    }
  }

  /** Returns a successful response, or throws the broker's error. */
  async call<T>(path: string, body?: object): Promise<T> {
    const response = await this.send<T>(path, body);
    if (!response.ok) throw new Error(response.error);
    return response;
  }
}

function outcomeOf(code: DecisionCode): Decision['outcome'] {
  if (code === 'unknown') return code;
  if (code.startsWith('rejected')) return 'rejected';
  return /^(created|replaced|moved)/.test(code) ? 'created' : 'deduplicated';
}

function toDecision({ id, replaced, decision, error }: Response & AddResponse): Decision {
  if (!decision || decision.code === 'rejected.invalid') throw new Error(error);
  const { code, why } = decision;
  return { outcome: outcomeOf(code), decision: code, why, jobId: id ?? null, ...(replaced && { replaced }) };
}

function pageQuery(queue: string | undefined, after: string | number | undefined): string {
  const query = new URLSearchParams({ limit: String(PAGE_SIZE) });
  if (after !== undefined) query.set('after', String(after));
  if (queue !== undefined) {
    checkString('queue', queue);
    query.set('queue', queue);
  }
  return query.toString();
}

async function listRows<T>(api: Api, path: string, queue: string | undefined): Promise<T[]> {
  if (queue !== undefined) checkString('queue', queue);
  return (await api.call<{ rows: T[] }>(path, { queue })).rows;
}

/** Returns whether the name is one that only BullMQ allows. */
function isRedisOnly(queue: string | undefined): boolean {
  return typeof queue === 'string' && /[^\w.:-]/.test(queue);
}

async function listAdds(api: Api, queue: string | undefined): Promise<LoggedAdd[]> {
  const adds: LoggedAdd[] = [];
  if (isRedisOnly(queue)) return adds;
  for (;;) {
    const query = pageQuery(queue, adds.at(-1)?.seq ?? 0);
    const page = await api.call<{ adds: LoggedAdd[]; hasMore: boolean }>(`/adds?${query}`);
    adds.push(...page.adds);
    if (!page.hasMore) return adds;
  }
}

async function listKeys(api: Api, queue: string | undefined): Promise<HeldKey[]> {
  const keys: HeldKey[] = [];
  if (isRedisOnly(queue)) return keys;
  let after: string | number | undefined;
  do {
    const page = await api.call<{ keys: HeldKey[]; next: string | number | null }>(`/deduplication-keys?${pageQuery(queue, after)}`);
    keys.push(...page.keys);
    after = page.next ?? undefined;
  } while (after !== undefined);
  return keys;
}

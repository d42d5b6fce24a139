// `startBroker()`, and the methods of the broker that it returns.
import { Api } from './api.js';
import { ClientClock } from './clock.js';
import { Control } from './control.js';
import { currentAttempt, explore, isSearching, stopSearch } from './explore/search.js';
import { Faults } from './faults.js';
import type { Response } from './http.js';
import { BrokerProcess } from './process.js';
import type { Broker, BrokerOptions, Decision, DecisionCode, HeldKey, Job, LoggedAdd, RemovedJob } from './types.js';
import { checkAddOptions, checkBrokerOptions, checkIdleOptions, checkQueueInPath, checkResetOptions, checkString, toClockStart, toMilliseconds } from './validate.js';

const PAGE_SIZE = 1_000;

interface AddResponse {
  id?: string;
  replaced?: string;
  decision?: { code: DecisionCode; why: string };
}

/**
 * Starts an ephemeral broker on free ports, and resolves when it accepts connections.
 * The broker exits with this process, even after `kill -9`.
 */
export async function startBroker(options: BrokerOptions = {}): Promise<Broker> {
  checkBrokerOptions(options);
  const start = toClockStart(options);
  const child = new BrokerProcess(options);
  const { host, port, httpUrl, uiUrl, redisUrl } = await child.ready(options.startTimeoutMs);
  const token = options.env?.AUTH_TOKENS?.split(',').map((part) => part.trim()).find(Boolean);
  const api = new Api(child, httpUrl, token);
  const control = new Control(api);
  const faults = new Faults(control);
  const hasOwnTime = start.now !== undefined || start.frozen;
  if (options.shiftDate ?? hasOwnTime) control.clock = ClientClock.start(options.shiftDate !== 'now');
  if (hasOwnTime) await control.reset(start);
  const redis = new URL(redisUrl);
  if (token) redis.password = encodeURIComponent(token);
  return {
    connection: { host, port, ...(token && { token }) },
    redis: { host: redis.hostname, port: Number(redis.port), ...(token && { password: token }) },
    redisUrl: redis.href,
    httpUrl,
    uiUrl,
    pid: child.pid,
    async reset(overrides = {}) {
      checkResetOptions(overrides);
      if (!control.clock && options.shiftDate === undefined && (overrides.startDate !== undefined || overrides.freezeTime)) {
        throw new Error('startDate and freezeTime need a broker that was started with { shiftDate: true }.');
      }
      if (isSearching(control)) throw new Error("Cannot reset the broker while explore() is running, which resets it for each order. If a test timed out, raise the runner's timeout.");
      await faults.noteUnused();
      await control.reset({ ...start, ...toClockStart(overrides) });
    },
    async advance(duration) {
      const ms = toMilliseconds('duration', duration);
      currentAttempt(control)?.noteSkip(ms);
      return new Date(await control.advance(ms));
    },
    async runFor(duration, options = {}) {
      checkIdleOptions(options);
      const [ms, attempt] = [toMilliseconds('duration', duration), currentAttempt(control)];
      return new Date(await (attempt ? attempt.settle(ms).then(() => control.advance(0)) : control.runFor(ms, options)));
    },
    async idle(options = {}) {
      checkIdleOptions(options);
      await (currentAttempt(control)?.settle(0) ?? control.idle(options));
    },
    trackListeners(source) {
      child.assertRunning();
      control.listeners.track(source);
    },
    async explore(bullmq, body, options = {}) {
      await faults.noteUnused();
      return explore(control, start, bullmq, body, options);
    },
    fault: (queue, fault, count = 1) => faults.set(queue, fault, count),
    unusedFaults: () => faults.unused(),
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
    removedJobs: (queue) => listRows<RemovedJob>(api, '/testing/jobs', queue, { removed: true }),
    workerEnv() {
      child.assertRunning();
      if (!control.clock) throw new Error('workerEnv() needs a broker that was started with { shiftDate: true }.');
      return control.clock.workerEnv();
    },
    async stop() {
      if (isSearching(control)) await stopSearch();
      control.clock?.stop();
      control.listeners.stop();
      await faults.warnOfUnused();
      await child.stop();
    },
  };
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

async function listRows<T>(api: Api, path: string, queue: string | undefined, fields: object = {}): Promise<T[]> {
  if (queue !== undefined) checkString('queue', queue);
  return (await api.call<{ rows: T[] }>(path, { queue, ...fields })).rows;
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

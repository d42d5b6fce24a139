// `startBroker()`, and the methods of the broker that it returns.
import { send, type Response } from './http.js';
import { BrokerProcess } from './process.js';
import type { Broker, BrokerOptions, Decision, DecisionCode, HeldKey, LoggedAdd } from './types.js';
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
  const { host, port, httpUrl, uiUrl } = await child.ready(options.startTimeoutMs);
  const token = options.env?.AUTH_TOKENS?.split(',').map((part) => part.trim()).find(Boolean);
  const api = new Api(child, httpUrl, token);
  return {
    connection: { host, port, ...(token && { token }) },
    httpUrl,
    uiUrl,
    pid: child.pid,
    async reset() {
      await api.call('/testing/reset', {});
    },
    async advance(duration) {
      const { now } = await api.call<{ now: number }>('/testing/clock', { advanceMs: toMilliseconds('duration', duration) });
      return new Date(now);
    },
    async idle(options = {}) {
      checkIdleOptions(options);
      const { queue, timeout = process.env.ONCEOVER_IDLE_TIMEOUT || IDLE_TIMEOUT } = options;
      await api.call('/testing/idle', { queue, timeoutMs: toMilliseconds('timeout', timeout) });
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
    adds: (queue) => listAdds(api, queue),
    keys: (queue) => listKeys(api, queue),
    stop: () => child.stop(),
  };
}

/** The HTTP API of one broker. */
class Api {
  constructor(
    private readonly child: BrokerProcess,
    private readonly url: string,
    private readonly token: string | undefined,
  ) {}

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

async function listAdds(api: Api, queue: string | undefined): Promise<LoggedAdd[]> {
  const adds: LoggedAdd[] = [];
  for (;;) {
    const query = pageQuery(queue, adds.at(-1)?.seq ?? 0);
    const page = await api.call<{ adds: Omit<LoggedAdd, 'outcome'>[]; hasMore: boolean }>(`/adds?${query}`);
    adds.push(...page.adds.map((add) => ({ ...add, outcome: outcomeOf(add.decision) })));
    if (!page.hasMore) return adds;
  }
}

async function listKeys(api: Api, queue: string | undefined): Promise<HeldKey[]> {
  const keys: HeldKey[] = [];
  let after: string | number | undefined;
  do {
    const page = await api.call<{ keys: HeldKey[]; next: string | number | null }>(`/deduplication-keys?${pageQuery(queue, after)}`);
    keys.push(...page.keys);
    after = page.next ?? undefined;
  } while (after !== undefined);
  return keys;
}

// The link to the broker and what is known of it: connected or not, live or paused, the overview.
// A change hint only says that something is different; screens ask again for what they show, at their own pace.
import { flushSync, untrack } from 'svelte';
import type { Action } from '../bindings/Action';
import type { Envelope } from '../bindings/Envelope';
import type { Overview } from '../bindings/Overview';
import {
  HostError,
  theHost,
  uncheckedHost,
  type ActionRequest,
  type Link,
  type ReadRequest,
  type ReplyTo,
} from '../platform';
import type { Request } from '../bindings/Request';
import { brokerNow, forgetClock, learnClock } from './clock.svelte';
import type { HarmlessRequest, PermissionRequest } from './harmless';
import { pageUrl, reachable } from './endpoint';
import { currentTarget, LOCAL, resetConnectionState, route, type Target } from './route.svelte';

/** Least time between two looks at what has changed, in ms: what is on the screen moves in steps that can be followed. */
const STEP_MS = 250;
/** The same while more than `BUSY_PER_S` adds come in a second, when every row is another one in each step. */
const BUSY_STEP_MS = 750;
const BUSY_PER_S = 500;
/** The same above `FLOOD_PER_S`, where rows cannot be read without pausing. It keeps the page under 10% of a core. */
const FLOOD_STEP_MS = 1_500;
const FLOOD_PER_S = 2_000;
/** The same while nobody can see the page. */
const HIDDEN_STEP_MS = 1_000;
/** A change is looked at once more so much later, in ms: the size of the file follows it. */
const SETTLED_AFTER_MS = 1_000;
/** When a place elsewhere is asked again after nobody answered for it, in ms. */
const LOOK_AGAIN_MS = 1_000;
/** Longest time that is waited for a moment that the broker named, in ms; timers have a bound. */
const WAIT_MAX_MS = 3_600_000;
/** How often the screen of an idle connection is refreshed, in ms. Each refresh can send commands to the server. */
const IDLE_REFRESH_MS = 60_000;

const clamp = (ms: number, least: number, most: number) => Math.max(least, Math.min(ms, most));

class Live {
  link = $state<Link>({ state: 'connected' });
  paused = $state(false);
  /** Counts the reasons to ask again. Stands still while paused, and while the page is hidden. */
  pulse = $state(0);
  /** Of the place that is looked at. */
  overview = $state.raw<Overview | null>(null);
  /** Of the own broker, as it was last. */
  home = $state.raw<Overview | null>(null);
  /** Whether the place that is looked at has to be opened first. */
  closed = $state(false);
  /** How often the current address has led to another server. Each time, everything on the screen is created again. */
  serverChanges = $state(0);
  /** Adds counted when the window was paused. */
  pausedAtAdds = $state(0);

  /** Between `start` and its end. */
  private listens = false;
  private newest = 0;
  /** The next step, and when it is due. */
  private timer: ReturnType<typeof setTimeout> | undefined;
  private dueAt = Infinity;
  private steppedAt = 0;
  /** The time of the last pulse, and the newest revision that was known then. */
  private pulsed = { at: 0, revision: 0 };
  /** The overview request in flight, and whether another one is due after it. */
  private loading: { again: boolean; response: Promise<Overview> } | undefined;
  /** Counts the finished actions. An overview that was requested before the latest one may not show its effect. */
  private actions = 0;
  /** Where the window looked last. */
  private at: string | undefined;
  /** The poll in flight. The response to any other poll is ignored. */
  private looking: symbol | undefined;
  private lookTimer: ReturnType<typeof setTimeout> | undefined;

  /** Whether what is on the screen is what is true now. */
  get connected(): boolean {
    return this.link.state === 'connected' && !this.overview?.place?.trouble?.away;
  }

  /** Whether this window may only look: then actions are absent, not disabled. */
  get readOnly(): boolean {
    return this.overview?.readOnly ?? false;
  }

  /** Where programs connect. */
  get address(): { host: string; port: number } {
    return this.overview ? reachable(this.overview, pageUrl()) : { host: '127.0.0.1', port: 6789 };
  }

  /** Whether actions are possible at all. A broker that no client can reach still runs and takes them. */
  get canAct(): boolean {
    const state = this.overview?.broker.state;
    const runs = state === 'listening' || state === 'portTaken' || state === 'notListening';
    return this.connected && runs && !this.readOnly;
  }

  /** Whether the place that is looked at has such an action, possible now or not. */
  offers(action: Action | undefined): boolean {
    const place = this.overview?.place;
    return !place || place.can.some((one) => one.action === action);
  }

  /** Listens to the host. Returns the way to stop. */
  start(): () => void {
    this.listens = true;
    const stop = theHost().onChanged(
      (hint) => {
        if (route.place.at) return;
        learnClock(hint.now);
        this.newest = hint.revision;
        this.stepIn(0);
      },
      (link) => {
        this.link = link;
        // Also the first time: something may have changed between the first answers and this moment.
        if (link.state === 'connected') this.refreshAll();
      },
    );
    const seen = () => {
      if (document.hidden) return;
      this.refreshAll();
      void this.look();
    };
    document.addEventListener('visibilitychange', seen);
    void this.loadOverview();
    return () => {
      this.listens = false;
      stop();
      document.removeEventListener('visibilitychange', seen);
      this.forgetStep();
      clearTimeout(this.lookTimer);
    };
  }

  /** The window looks at another place than before. */
  move(): void {
    if (this.at === route.place.at) return;
    this.at = route.place.at;
    this.overview = route.place.at ? null : this.home;
    this.closed = false;
    this.paused = false;
    this.newest = 0;
    this.looking = this.loading = undefined;
    forgetClock();
    if (!this.listens) return;
    this.steppedAt = 0;
    this.stepIn(0);
    void this.look();
    if (this.at && !this.home) void this.loadHome();
  }

  /** The place that is looked at was opened, for the first time or anew. */
  opened(): void {
    this.closed = false;
    this.looking = this.loading = undefined;
    this.refreshAll();
    void this.look();
  }

  /** Has the place elsewhere read what is new, again and again for as long as somebody sees the window. */
  async look(): Promise<void> {
    const at = route.place.at;
    clearTimeout(this.lookTimer);
    if (!at || !this.listens || this.looking || document.hidden) return;
    const poll = (this.looking = Symbol());
    let againMs = LOOK_AGAIN_MS;
    try {
      const looked = await ask({ type: 'look' });
      againMs = looked.againMs;
      if (this.looking === poll && looked.revision !== this.newest) {
        this.newest = looked.revision;
        this.stepIn(0);
      }
    } catch (reason) {
      if (this.looking === poll) this.closed = reason instanceof HostError && reason.code === 'notOpen';
    }
    // The window may have gone elsewhere meanwhile.
    if (this.looking !== poll) return;
    this.looking = undefined;
    if (!this.closed) this.lookTimer = setTimeout(() => void this.look(), againMs);
  }

  private async loadHome(): Promise<void> {
    // The link tells when that does not work.
    const home = await theHost()
      .rpc({ type: 'overview' })
      .catch(() => null);
    this.home ??= home;
  }

  setPaused(paused: boolean): void {
    this.paused = paused;
    this.pausedAtAdds = this.overview?.counts.adds ?? 0;
    if (!paused) this.refreshAll();
  }

  /** Asks again for everything on the screen, unless it is paused. */
  refreshAll(): void {
    this.forgetStep();
    this.pulsed.at = 0;
    this.step();
  }

  /** Refreshes the screen after an action, and discards any overview that is still in flight. */
  refreshAfterAction(): void {
    this.actions += 1;
    this.refreshAll();
  }

  /** Looks at what has changed in `ms`, or earlier, but not too soon after the last time. */
  private stepIn(ms: number): void {
    const pause = Math.max(this.stepMs, document.hidden ? HIDDEN_STEP_MS : 0);
    const dueAt = Math.max(Date.now() + ms, this.steppedAt + pause);
    if (!this.listens || dueAt >= this.dueAt) return;
    this.forgetStep();
    this.dueAt = dueAt;
    this.timer = setTimeout(() => {
      this.forgetStep();
      this.step();
    }, dueAt - Date.now());
  }

  private forgetStep(): void {
    clearTimeout(this.timer);
    this.dueAt = Infinity;
  }

  private get stepMs(): number {
    const rate = this.overview?.addsPerS ?? 0;
    return rate > FLOOD_PER_S ? FLOOD_STEP_MS : rate > BUSY_PER_S ? BUSY_STEP_MS : STEP_MS;
  }

  private step(): void {
    this.steppedAt = Date.now();
    together = [];
    const isRecent = this.pulsed.revision === this.newest && Date.now() - this.pulsed.at < IDLE_REFRESH_MS;
    if (!this.paused && !document.hidden && !(this.overview?.place?.idle && isRecent)) {
      this.pulsed = { at: Date.now(), revision: this.newest };
      flushSync(() => (this.pulse += 1));
    }
    void this.loadOverview();
    together = null;
  }

  /** Waits for the current server's first overview, if it is in flight. Rows that appeared before it would allow no actions. */
  async awaitFirstOverview(): Promise<void> {
    if (!this.overview) await this.loading?.response.catch(() => null);
  }

  private async loadOverview(): Promise<void> {
    if (this.loading) return void (this.loading.again = true);
    const [asked, at, actions] = [this.newest, route.place.at, this.actions];
    const request = (this.loading = { again: false, response: ask({ type: 'overview' }, at ?? LOCAL) });
    try {
      const before = this.overview;
      const now = await request.response;
      if (this.loading !== request) return;
      if (at !== route.place.at || actions !== this.actions) {
        this.loading = undefined;
        return void this.loadOverview();
      }
      this.overview = now;
      if (before?.place && now.place && before.place.epoch !== now.place.epoch) {
        this.serverChanges += 1;
        resetConnectionState();
      }
      if (!at) this.home = now;
      if (now.revision !== before?.revision) this.stepIn(SETTLED_AFTER_MS);
      else if (now.staleAt !== null) this.stepIn(clamp(now.staleAt - brokerNow(), SETTLED_AFTER_MS, WAIT_MAX_MS));
    } catch {
      // The link tells why; the last overview stays.
    }
    if (this.loading !== request) return;
    this.loading = undefined;
    if (request.again || this.newest !== asked) this.stepIn(0);
  }
}

export const live = new Live();

/** A question that takes long is asked so many times its own time apart. */
const REST_PER_WORK = 4;
/** Never longer apart than this, in ms: a question also seems long when the machine slept in the middle of it. */
const RENEWED_WITHIN_MS = 1_000;

/** How long to wait between two renewals of a list that wants one every `everyMs` and whose last one took `tookMs`. */
export function renewalPause(everyMs: number, tookMs: number): number {
  return Math.max(everyMs, Math.min(REST_PER_WORK * tookMs, RENEWED_WITHIN_MS));
}

/** What is asked in the present step. Its answers are handed out together, so that the screen is drawn once for all. */
let together: Promise<unknown>[] | null = null;

/** Requests that concern no broker or server. Every other request goes to its target, which refuses what it cannot do. */
const UNTARGETED: ReadonlySet<Request['type']> = new Set(['places', 'playground', 'scenarios']);

/** Requests that keep a connection's state current, or change it. */
const NEVER_QUEUED: ReadonlySet<Request['type']> = new Set(['look', 'overview', 'allowChanges']);

/** The queries that connections are working on. Repeats of one are merged into `next`, so that a slow server gets one at a time. */
const inFlight = new Map<string, { response: Promise<unknown>; next?: Promise<unknown> }>();

/**
 * Sends a request to `target` and learns its clock on the way. Without a target the request goes to the current connection, and
 * rejects if the UI switches meanwhile, so that one server's data never starts an action on another.
 */
export function ask<R extends ReadRequest | PermissionRequest>(
  request: R,
  target?: Target,
): Promise<ReplyTo<R['type']>> {
  const at = target ?? currentTarget();
  if (at === LOCAL || UNTARGETED.has(request.type) || NEVER_QUEUED.has(request.type)) return transmit(request, target);
  const id = JSON.stringify([at, target, request]);
  const running = inFlight.get(id);
  if (!running) {
    const response = transmit(request, target).finally(() => inFlight.delete(id));
    inFlight.set(id, { response });
    return response;
  }
  running.next ??= Promise.allSettled([running.response]).then(() => {
    if (target === undefined && at !== currentTarget()) throw new HostError('refused', SWITCHED);
    return ask(request, target);
  });
  return running.next as Promise<ReplyTo<R['type']>>;
}

async function transmit<R extends Request>(request: R, target?: Target): Promise<ReplyTo<R['type']>> {
  const given = UNTARGETED.has(request.type) ? LOCAL : target;
  const at = given ?? currentTarget();
  try {
    const envelope = (at === LOCAL ? request : { ...request, at }) as R & Envelope;
    const [answer, others] = [uncheckedHost().rpc(envelope), together ?? []];
    others.push(answer);
    const reply = await answer;
    await Promise.allSettled(others);
    if (given === undefined && request.type !== 'look') await live.awaitFirstOverview();
    if (at !== currentTarget()) {
      if (given === undefined) throw new HostError('refused', SWITCHED);
    } else if ('now' in reply) learnClock(reply.now);
    return reply;
  } catch (reason) {
    if (reason instanceof HostError && reason.code === 'unauthorized') live.link = { state: 'unauthorized' };
    throw reason;
  }
}

export const SWITCHED = 'Canceled because you switched to another connection.';

/** Sends a change that needs no confirmation. */
export const act = (request: HarmlessRequest, target?: Target) => actUnchecked(request, target);

/** Runs an action, then shows its effect at once instead of with the next hint. */
export async function actUnchecked<R extends ActionRequest>(
  request: R,
  target = currentTarget(),
): Promise<ReplyTo<R['type']>> {
  const epoch = target === currentTarget() ? live.overview?.place?.epoch : undefined;
  const result = await transmit(epoch === undefined ? request : { ...request, epoch }, target);
  live.refreshAfterAction();
  return result;
}

/** Runs `run` on every pulse, at most once in `minMs`, for as long as the calling component lives. */
export function followPulse(minMs: number | (() => number), run: () => void): void {
  const pause = typeof minMs === 'number' ? () => minMs : minMs;
  let timer: ReturnType<typeof setTimeout> | undefined;
  let ranAt = 0;
  let seen = untrack(() => live.pulse);
  $effect(() => {
    if (live.pulse === seen || timer !== undefined) return;
    const fire = () => {
      timer = undefined;
      ranAt = Date.now();
      seen = live.pulse;
      run();
    };
    const wait = ranAt + untrack(pause) - Date.now();
    if (wait > 0) timer = setTimeout(fire, wait);
    // At once, so that what is asked for in one step also comes together.
    else untrack(fire);
  });
  $effect(() => () => clearTimeout(timer));
}

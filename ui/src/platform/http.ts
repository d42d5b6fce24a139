// The browser's door: POST /rpc for requests, a stream at GET /changes for hints, and a session that POST /session
// gives once for the token in the printed link. The token leaves the address bar at once and is kept nowhere. The session is
// kept where other tabs of this port find it: a browser sends a cookie to every port of the machine.
import type { Changed } from '../bindings/Changed';
import type { ApiError } from '../bindings/ApiError';
import { HostError, type Host, type Link } from './types';

/** Waits between attempts to reach the broker again, in ms; the last one repeats. */
const RETRY_MS = [500, 1000, 2000, 3000, 5000];
/** The broker sends a heartbeat every 10s. A longer silence means that it is frozen, or that the network has dropped the connection. */
const SILENCE_MAX_MS = 25_000;

/** The path under which a proxy serves the page; empty at the site's root. Every request stays below it. */
const base = (): string => location.pathname.replace(/\/[^/]*$/, '');

const sessionKey = (): string => `onceover.session${base()}`;
const session = () => localStorage.getItem(sessionKey()) ?? '';

const WINDOW = 'onceover.window';
/** Identifies this tab to the broker, which keeps passwords and write permission for each tab separately. */
let windowId = '';

/** Keeps the ID across a reload. It is not in `sessionStorage` while the page is open, because a duplicated tab copies that. */
function claimWindowId(): string {
  const id = sessionStorage.getItem(WINDOW) ?? crypto.getRandomValues(new Uint32Array(4)).join('-');
  sessionStorage.removeItem(WINDOW);
  addEventListener('pagehide', () => sessionStorage.setItem(WINDOW, id));
  addEventListener('pageshow', () => sessionStorage.removeItem(WINDOW));
  return id;
}

export function httpHost(): Host {
  windowId ||= claimWindowId();
  const ready = openSession();
  // The printed link pasted into a page that is open already only changes the fragment.
  addEventListener('hashchange', () => {
    if (tokenInAddress()) void openSession().then(() => location.reload());
  });
  return {
    async rpc(request) {
      await ready;
      const response = await post('/rpc', request, request.type === 'allowChanges');
      if (response.ok) return response.json();
      throw await failureOf(response);
    },
    save: (name, parts, media) => Promise.resolve(download(name, parts, media)),
    onChanged(changed, link) {
      const feed = new Feed(changed, link);
      void ready.then(() => feed.open());
      return () => feed.stop();
    },
  };
}

/** Time after which the text of a download may be forgotten, in ms. */
const FORGET_AFTER_MS = 60_000;

function download(name: string, parts: string[], media: string): string {
  const link = document.createElement('a');
  link.href = URL.createObjectURL(new Blob(parts, { type: media }));
  link.download = name;
  document.body.append(link);
  link.click();
  link.remove();
  setTimeout(() => URL.revokeObjectURL(link.href), FORGET_AFTER_MS);
  return `${name} in your downloads folder`;
}

function tokenInAddress(): string | undefined {
  return /^#token=([^&,]+)/.exec(location.hash)?.[1];
}

/** Trades the token in the fragment for a session. Without a token an earlier session may still do. */
async function openSession(): Promise<void> {
  const token = tokenInAddress();
  if (!token) return;
  history.replaceState(null, '', location.pathname + location.search);
  // A refused or failed exchange shows itself at the first request, as 401 or as an unreachable broker.
  const response = await post('/session', { token: decodeURIComponent(token) }).catch(() => null);
  if (!response?.ok) return;
  const given = (await response.json()) as { session: string };
  localStorage.setItem(sessionKey(), given.session);
}

/** With `keepalive`, the request is also sent while the tab is closing. */
async function post(path: string, body: unknown, keepalive = false): Promise<Response> {
  try {
    return await fetch(base() + path, {
      method: 'POST',
      credentials: 'omit',
      cache: 'no-store',
      keepalive,
      headers: {
        'content-type': 'application/json',
        authorization: `Bearer ${session()}`,
        'x-onceover-window': windowId,
      },
      body: JSON.stringify(body),
    });
  } catch {
    throw new HostError('unreachable', 'The broker did not respond. The request may or may not have been processed.');
  }
}

async function failureOf(response: Response): Promise<HostError> {
  const failure = (await response.json().catch(() => null)) as ApiError | null;
  if (failure?.code) return new HostError(failure.code, failure.message, failure.field);
  if (response.status === 401)
    return new HostError('unauthorized', 'Not authorized. Open the link that onceoverd printed.');
  return new HostError('internal', `The broker returned HTTP status ${response.status}.`);
}

/** The stream of change hints, opened anew whenever it breaks. Not an event source: that would put the session into the address,
 * which proxies write into their logs. */
class Feed {
  private request: AbortController | undefined;
  private isStopped = false;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private since = 0;
  private attempts = 0;

  constructor(
    private readonly changed: (hint: Changed) => void,
    private readonly link: (link: Link) => void,
  ) {}

  async open(): Promise<void> {
    if (this.isStopped) return;
    const status = await this.read().catch(() => 0);
    clearTimeout(this.timer);
    if (this.isStopped) return;
    if (status === 401 || status === 403) this.link({ state: 'unauthorized' });
    else this.lost();
  }

  stop(): void {
    this.isStopped = true;
    this.request?.abort();
    clearTimeout(this.timer);
  }

  private abortIfSilent(): void {
    clearTimeout(this.timer);
    this.timer = setTimeout(() => this.request?.abort(), SILENCE_MAX_MS);
  }

  /** Passes hints on until the stream ends, and returns its status. */
  private async read(): Promise<number> {
    const headers = { authorization: `Bearer ${session()}` };
    this.request = new AbortController();
    const { signal } = this.request;
    // A proxy that buffers the stream never responds to the first request, but the rest of the UI works through it.
    if (this.since) this.abortIfSilent();
    const response = await fetch(`${base()}/changes`, { credentials: 'omit', cache: 'no-store', headers, signal });
    if (!response.ok || !response.body) return response.status;
    this.since = 0;
    this.attempts = 0;
    this.link({ state: 'connected' });
    const [reader, decoder] = [response.body.getReader(), new TextDecoder()];
    let text = '';
    for (;;) {
      this.abortIfSilent();
      const { value, done } = await reader.read();
      if (done) return response.status;
      const lines = (text + decoder.decode(value, { stream: true })).split('\n');
      text = lines.pop() ?? '';
      for (const line of lines) {
        if (line.startsWith('data:')) this.changed(JSON.parse(line.slice(5)) as Changed);
      }
    }
  }

  private lost(): void {
    this.since ||= Date.now();
    this.link({ state: 'lost', since: this.since, attempts: this.attempts });
    const wait = RETRY_MS[Math.min(this.attempts, RETRY_MS.length - 1)];
    this.attempts += 1;
    this.timer = setTimeout(() => void this.open(), wait);
  }
}

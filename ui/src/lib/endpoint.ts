// Works out how a program on the user's computer reaches the broker.
import type { Overview } from '../bindings/Overview';
import { theHost } from '../platform';

/** What a client needs to connect. */
export interface Endpoint {
  host: string;
  port: number;
  /** Null while the HTTP API is off. */
  httpUrl: string | null;
  /** Where Redis clients connect, if they can. */
  redis?: { host: string; port: number } | undefined;
  needsToken: boolean;
  needsTls: boolean;
}

export const isLoopback = (host: string): boolean => /^(127\.|\[?::1\]?$|localhost$)/.test(host);
export const isWildcard = (host: string): boolean => host === '0.0.0.0' || host === '::';

/** Returns the web UI's URL, or null in the desktop app. */
export const pageUrl = (): URL | null => (theHost().shell ? null : new URL(location.href));

/**
 * Returns the addresses that clients can connect to. `page` is the web UI's URL, or null in the desktop app. It is known to
 * reach the broker's computer, unlike a wildcard address or the loopback address of the HTTP API.
 */
export function reachable(
  { host, port, httpUrl }: Pick<Overview, 'host' | 'port' | 'httpUrl'>,
  page: URL | null,
): Pick<Endpoint, 'host' | 'port' | 'httpUrl'> {
  const pageHost = page?.hostname.replace(/^\[|\]$/g, '') ?? '127.0.0.1';
  const base = page && `${page.origin}${page.pathname.replace(/\/[^/]*$/, '')}`;
  return { host: isWildcard(host) ? pageHost : host, port, httpUrl: httpUrl && (base ?? httpUrl) };
}

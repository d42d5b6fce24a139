// Picks the host: the desktop window or the browser. Nothing outside this folder knows which one it is.
import { httpHost } from './http';
import { tauriHost } from './tauri';
import type { Host, ReadRequest, ReplyTo } from './types';

export type { ActionRequest, Host, Link, ReadRequest, ReplyTo, Shell, ShellReply } from './types';
export { HostError } from './types';

let host: Host | null = null;

type ReadingHost = Omit<Host, 'rpc'> & { rpc<R extends ReadRequest>(request: R): Promise<ReplyTo<R['type']>> };

/** The host of this window, without the requests that change a queue. */
export const theHost = (): ReadingHost => uncheckedHost();

export function uncheckedHost(): Host {
  host ??= '__TAURI_INTERNALS__' in window ? tauriHost() : httpHost();
  return host;
}

/** Puts another host in place; tests bring their own. */
export function useHost(other: Host): void {
  host = other;
}

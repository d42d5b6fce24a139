// Opens connections. The UI stays on the current one until the next has responded.
import type { ParsedAddress } from '../bindings/ParsedAddress';
import { ask, live } from '../lib/live.svelte';
import { places, savedConnection } from '../lib/places.svelte';
import { currentTarget, goAt, onSwitch, redirect, route, type Screen } from '../lib/route.svelte';
import { settings } from '../lib/settings.svelte';
import { toasts } from '../lib/toasts.svelte';
import { HostError, theHost } from '../platform';
import { askForPassword, connectionDialogs } from './dialog.svelte';
import { loadSaved, migrateSaved } from './saved';

export interface Credentials {
  password: string | null;
  sentinelPassword?: string;
}

/** The address that is being opened, and the last one that failed. */
export const connecting = $state<{
  address: string | null;
  failure: { address: string; message: string; isSentinel?: boolean } | null;
}>({
  address: null,
  failure: null,
});
onSwitch(cancelConnecting);

/** Ignores the result of the attempt in progress, so that a slow server cannot take the user away later. */
export function cancelConnecting(): void {
  connecting.address = null;
}

export const messageOf = (error: unknown): string => (error instanceof Error ? error.message : String(error));

export const needsPassword = (error: unknown): boolean => error instanceof HostError && error.code === 'password';

export const needsSentinelPassword = (error: unknown): boolean =>
  error instanceof HostError && error.field === 'sentinelPassword';

/** Has the host parse an address. The UI has no address rules of its own, so it cannot change what an address means. */
export function parseAddress(text: string): Promise<ParsedAddress> {
  return theHost().rpc({ type: 'parseAddress', address: text, password: null });
}

/** Shows a connection that the host has opened. */
export function showConnection(address: string, screen: Screen = 'keys'): void {
  if (address === currentTarget()) live.opened();
  else goAt(address, screen);
}

/** Runs a delayed switch, such as the one at startup, without closing a Connections dialog that the user has opened meanwhile. */
function keepingEditor(switchConnection: () => void): void {
  const { editor } = connectionDialogs;
  switchConnection();
  connectionDialogs.editor = editor;
}

/** Opens a connection and shows it. Rejects if that fails, unless the attempt was canceled or replaced by another. */
export async function openConnection(
  address: string,
  credentials: Credentials = { password: null },
  screen?: Screen,
  keepsEditor = false,
): Promise<void> {
  Object.assign(connecting, { address, failure: null });
  try {
    const opened = await theHost().rpc({ type: 'openPlace', address, ...credentials });
    if (connecting.address !== address) return;
    if (keepsEditor) keepingEditor(() => showConnection(opened.address, screen));
    else showConnection(opened.address, screen);
  } catch (error) {
    if (connecting.address === address) throw error;
  } finally {
    if (connecting.address === address) cancelConnecting();
  }
}

/** Opens a connection whose address has no password. Asks for the password or reports the error, as needed. */
export async function connectTo(address: string, screen?: Screen): Promise<void> {
  if (connecting.address === address) return;
  try {
    await openConnection(address, undefined, screen, true);
  } catch (error) {
    const message = messageOf(error);
    connecting.failure = { address, message, isSentinel: needsSentinelPassword(error) };
    if (needsPassword(error)) askForPassword(address);
    else if (connectionDialogs.editor) toasts.error(message);
    // For the current address, the screen itself shows the failure.
    else if (address !== currentTarget()) editConnection(address, message);
  }
}

/** Opens the Connections dialog on an address, whether it is saved or not. */
export function editConnection(address: string, error?: string): void {
  const start = savedConnection(address) ? { saved: address } : { text: address };
  connectionDialogs.editor = { ...start, ...(error && { error }) };
}

/** Loads the saved connections, and opens the server that the program was started with or showed last. */
export async function startConnections(hasRoute: boolean): Promise<void> {
  const [{ screen }, lastConnection] = [route.place, places.loaded ? '' : settings.lastConnection];
  const [view] = await Promise.all([ask({ type: 'places' }).catch(() => null), redactBookmark()]);
  places.allowed = view?.allowed ?? false;
  if (places.allowed) {
    const report = (error: unknown): void => toasts.error(`Cannot load the saved connections. ${messageOf(error)}`);
    await migrateSaved().catch(report);
    await loadSaved().catch(report);
  } else {
    connectionDialogs.editor = null;
  }
  places.loaded = true;
  if (!view?.asked) {
    const last = places.saved.find(({ id }) => id === lastConnection);
    if (last && theHost().shell && !hasRoute) keepingEditor(() => goAt(last.address, screen));
    return;
  }
  // The web UI receives its startup server on every load, but a reload must keep the current view.
  if (theHost().shell || !hasRoute || currentTarget() === view.asked) await connectTo(view.asked);
}

/** Removes a password that an earlier version left in a bookmark, such as `?password=`. */
async function redactBookmark(): Promise<void> {
  const target = currentTarget();
  const parsed = target ? await parseAddress(target).catch(() => null) : null;
  if (parsed?.hasSecret && target === currentTarget()) redirect({ ...route.place, at: parsed.address });
}

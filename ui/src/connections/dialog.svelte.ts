// Which of the connection dialogs is open.
import { connectionState, currentTarget } from '../lib/route.svelte';

export interface DialogStart {
  /** The address of the saved connection to edit. */
  saved?: string;
  /** The URL of a new connection, which may contain a password. */
  text?: string;
  /** Why connecting has just failed. */
  error?: string;
}

export const connectionDialogs = connectionState<{ editor: DialogStart | null; passwordFor: string | null }>({
  editor: null,
  passwordFor: null,
});

/** Opens the dialog on a new connection. `text` may contain a password. */
export function openConnectionDialog(text = ''): void {
  connectionDialogs.editor = { text };
}

/** Opens the dialog on a saved connection, or on the first one if this address is not saved. */
export function manageConnections(address = currentTarget()): void {
  connectionDialogs.editor = { saved: address };
}

/** Asks for a connection's password, and then connects. */
export function askForPassword(address: string): void {
  connectionDialogs.passwordFor = address;
}

// Opens the Connections dialog.
import { goAt } from '../lib/route.svelte';

export const connectionDialog = $state({ address: '' });

/** Opens the dialog on a new connection. `address` may contain a password. */
export function openConnectionDialog(address = ''): void {
  connectionDialog.address = address;
  goAt('', 'connect');
}

/** Opens the dialog on a saved connection. */
export function manageConnections(address = ''): void {
  openConnectionDialog(address);
}

/** Asks for the password of a saved connection. */
export function askForPassword(address: string): void {
  openConnectionDialog(address);
}

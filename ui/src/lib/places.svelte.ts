// The current connection: its name and environment, and whether this window may change it.
import type { Environment } from '../bindings/Environment';
import type { SavedConnection } from '../bindings/SavedConnection';
import { ENVIRONMENTS, shortAddress } from '../connections/labels';
import { second } from './clock.svelte';
import { act, ask, live } from './live.svelte';
import { currentTarget, goAt, onSwitch, route, type Screen, type Target } from './route.svelte';

export interface Place {
  /** Without a password. */
  address: string;
  name: string;
  environment: Environment;
}

/** How long changes are allowed in production, in ms. */
export const ALLOWED_MS = 15 * 60_000;

/** `allowed` is whether this UI may connect to servers. `loaded` is set once `allowed` and `saved` are known. */
export const places = $state({ saved: [] as SavedConnection[], allowed: false, loaded: false });
/** The question whether changes are allowed here, while it is open. */
export const leave = $state<{ answer: ((yes: boolean) => void) | null }>({ answer: null });
onSwitch(() => leave.answer?.(false));

/** The connection on which this window has allowed changes. */
let allowedOn: Target | null = null;
onSwitch(endPermission);
addEventListener('pagehide', endPermission);

function endPermission(): void {
  if (allowedOn !== null) void revoke(allowedOn);
  allowedOn = null;
}

/** Connections that are saved as writable stay so. If this request is lost, the permission expires on the server. */
async function revoke(target: Target): Promise<void> {
  if (savedConnection(target)?.readOnly === false) return;
  await ask({ type: 'allowChanges', allowed: false, forMs: null }, target).catch(() => null);
}

/** Allows changes on a connection that the window has left, only for the duration of `change`. */
export async function withPermission(target: Target, change: () => Promise<unknown>): Promise<void> {
  await ask({ type: 'allowChanges', allowed: true, forMs: ALLOWED_MS }, target);
  await change();
  await revoke(target);
}

export const savedConnection = (address: Target) => places.saved.find((one) => one.address === address);

/** Returns the current connection, or null for the local broker. */
export const here = () => placeOf(route.place.at ?? '');

/** Returns the connection that a target names, or null for the local broker. An unsaved one is treated as production. */
export function placeOf(address: Target): Place | null {
  if (!address) return null;
  return savedConnection(address) ?? { address, name: shortAddress(address), environment: 'production' };
}

export const isProduction = (place: Place) => place.environment === 'production';

export const nameOf = (place: Place) => place.name;

export const colorOf = (place: Place) => ENVIRONMENTS[place.environment].tone;

/** Goes back to the own broker, whose clients noticed nothing. */
export function goHome(screen: Screen = 'adds'): void {
  goAt('', screen);
}

/** What is left of a time that the overview told, in ms: it counts down until the next one. */
export function stillLeft(ms: number | null | undefined): number | null {
  const { overview } = live;
  return ms == null || !overview ? null : Math.max(0, ms - Math.max(0, second() - overview.now));
}

/** Whether nothing may be changed here yet. */
export function isLookingOnly(): boolean {
  const place = live.overview?.place;
  return place !== undefined && !place.mayChange;
}

/** Allows changes on a target: until the window leaves it, and in production for at most `ALLOWED_MS`. */
export async function allowChanges(target = currentTarget()): Promise<void> {
  const place = placeOf(target);
  if (!place) return;
  const lasts = !isProduction(place);
  await act({ type: 'allowChanges', allowed: true, forMs: lasts ? null : ALLOWED_MS }, target);
  if (target !== currentTarget()) return void revoke(target);
  allowedOn = target;
  know(true);
}

export async function lookOnly(): Promise<void> {
  if (!here()) return;
  allowedOn = null;
  know(false);
  await act({ type: 'allowChanges', allowed: false, forMs: null });
}

/** Before the next overview says so. */
function know(mayChange: boolean): void {
  const { overview } = live;
  if (overview?.place) live.overview = { ...overview, place: { ...overview.place, mayChange } };
}

/** Asks the user for permission if the target is the current, read-only connection. Any other target enforces its own state. */
export async function mayChange(target = currentTarget()): Promise<boolean> {
  if (target !== currentTarget() || !isLookingOnly()) return true;
  const yes = await new Promise<boolean>((answer) => (leave.answer = answer));
  leave.answer = null;
  if (yes) await allowChanges(target);
  return yes;
}

/** Explains why the current connection's list of keys, adds or queues lacks rows. */
export function incompleteNote(list: string): string | undefined {
  return live.overview?.place?.incomplete?.find((one) => one.list === list)?.text;
}

// The remote connections that this window has opened, with their names and whether they are production.
// Addresses are kept without passwords; these never leave the program's memory.
import type { ParsedAddress } from '../bindings/ParsedAddress';
import { HostError, theHost, visitLink } from '../platform';
import { second } from './clock.svelte';
import { act, ask, live } from './live.svelte';
import { currentTarget, goAt, onSwitch, replaceTarget, route, type Screen, type Target } from './route.svelte';

export interface Place {
  /** Without a password. */
  address: string;
  /** What it is and where. */
  title: string;
  /** Null until somebody said so. */
  production: boolean | null;
}

const STORAGE_KEY = 'onceover.places';
const RECENT_MAX = 10;
/** How long changes are allowed in production, in ms. */
export const ALLOWED_MS = 15 * 60_000;

/** `home` is the server that `onceoverd ADDRESS` serves this UI for. */
export const places = $state<{ recent: Place[]; allowed: boolean; home: string | null }>({
  recent: load(),
  allowed: false,
  home: null,
});
/** The last attempt to open a place: its address without a password, and what came of it. */
export const attempt = $state({ address: '', busy: false, code: '', message: '' });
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

/** If this request is lost, the permission expires on the server. */
async function revoke(target: Target): Promise<void> {
  await ask({ type: 'allowChanges', allowed: false, forMs: null }, target).catch(() => null);
}

/** Allows changes on a connection that the window has left, only for the duration of `change`. */
export async function withPermission(target: Target, change: () => Promise<unknown>): Promise<void> {
  await ask({ type: 'allowChanges', allowed: true, forMs: ALLOWED_MS }, target);
  await change();
  await revoke(target);
}

function load(): Place[] {
  try {
    return JSON.parse(localStorage.getItem(STORAGE_KEY) ?? '[]') as Place[];
  } catch {
    return [];
  }
}

function keep(place: Place): void {
  const others = places.recent.filter((one) => one.address !== place.address);
  places.recent = [place, ...others].slice(0, RECENT_MAX);
  save();
}

function save(): void {
  try {
    localStorage.setItem(STORAGE_KEY, JSON.stringify(places.recent));
  } catch {
    // Without storage they are known as long as the window.
  }
}

export function forget(address: string): void {
  places.recent = places.recent.filter((one) => one.address !== address);
  save();
}

/** The place that is looked at; null for the own broker. */
export const here = () => placeOf(route.place.at ?? '');

/** Returns the connection that a target names, or null for the local broker. */
export function placeOf(address: Target): Place | null {
  if (!address) return null;
  const known = places.recent.find((one) => one.address === address);
  return known ?? { address, title: '', production: null };
}

/** Whether it has to be treated as production: until somebody says No, every place is. */
export const isProduction = (place: Place) => place.production !== false;

/** What the window calls it. */
export const nameOf = (place: Place) => (isProduction(place) ? 'Production' : place.address);

export const colorOf = (place: Place) => (isProduction(place) ? 'danger' : 'accent');

/** Has the program parse an address. The UI has no address rules of its own, so it cannot change what an address means. */
export function parseAddress(text: string): Promise<ParsedAddress> {
  return theHost().rpc({ type: 'parseAddress', address: text, password: null });
}

/** Removes passwords that earlier versions left in bookmarks and saved addresses, such as `?password=`. */
export async function redactSaved(): Promise<void> {
  const target = currentTarget();
  const current = target ? await parseAddress(target).catch(() => null) : null;
  if (current?.hasSecret && target === currentTarget()) replaceTarget(current.address);
  for (const { address } of places.recent) {
    const parsed = await parseAddress(address).catch((reason: unknown) => {
      // An invalid address cannot be opened, and its options may contain a password.
      if (reason instanceof HostError && reason.code === 'notFound' && address.includes('=')) forget(address);
      return null;
    });
    if (!parsed?.hasSecret) continue;
    const others = places.recent.filter((one) => one.address !== parsed.address);
    places.recent = others.map((one) => (one.address === address ? { ...one, address: parsed.address } : one));
    save();
  }
}

/**
 * Opens a place and goes there; a distant Onceover has a page of its own, which opens in a window of its own. What does not work is
 * shown where it can be mended.
 */
export async function visit(text: string, password: string | null = null): Promise<void> {
  if (attempt.busy) return;
  const isSaved = places.recent.some((one) => one.address === text);
  Object.assign(attempt, { address: isSaved ? text : '', busy: true, code: '', message: '' });
  try {
    // Opening reports what is wrong with an invalid address.
    const parsed = await parseAddress(text).catch(() => null);
    attempt.address = parsed?.address ?? '';
    await (parsed?.link && text !== places.home ? visitLink(parsed.link) : open(text, password));
  } catch (reason) {
    attempt.code = reason instanceof HostError ? reason.code : 'internal';
    attempt.message = reason instanceof Error ? reason.message : String(reason);
    if (route.place.at !== text && route.place.screen !== 'connect') goAt('', 'connect');
  }
  attempt.busy = false;
}

async function open(address: string, password: string | null): Promise<void> {
  const opened = await theHost().rpc({ type: 'openPlace', address, password });
  // A saved connection may be spelled differently, or contain a password, if an earlier version saved it.
  const before = [opened.address, address]
    .map((name) => places.recent.find((one) => one.address === name))
    .find(Boolean);
  forget(address);
  const place = { production: null, ...before, ...opened };
  keep(place);
  const stays = route.place.at === opened.address && route.place.screen !== 'connect';
  if (stays) live.opened();
  else goAt(opened.address, 'keys');
}

/** Goes back to the own broker, whose clients noticed nothing. */
export function goHome(screen: Screen = 'adds'): void {
  goAt('', screen);
}

/** Says whether the present place is production. */
export function setProduction(production: boolean): void {
  const place = here();
  if (place) keep({ ...place, production });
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

/** Starts live capture for a time, or stops it. Starting it needs write permission. */
export async function watchClosely(forMs: number | null): Promise<void> {
  await act({ type: 'watch', forMs });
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

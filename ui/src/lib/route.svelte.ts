// The place in the program, kept in the address: `#/keys?q=queue%3Async&chip=attention&open=...`.
// So Back works, a state can be shared, and a test can start anywhere.
import { untrack } from 'svelte';
import type { ExactMatch } from '../bindings/ExactMatch';
import { setSetting } from './settings.svelte';

export const SCREENS = [
  'start',
  'adds',
  'keys',
  'jobs',
  'queues',
  'schedules',
  'clients',
  'history',
  'whatif',
  'playground',
  'settings',
  'connect',
] as const;
export type Screen = (typeof SCREENS)[number];

export interface Place {
  /** Address of the place elsewhere that is looked at; absent for the own broker. */
  at?: string;
  screen: Screen;
  /** Filter, chip, sort and open item, by their short names. */
  params: Record<string, string>;
}

export function parsePlace(hash: string): Place | null {
  const [path = '', query = ''] = hash.replace(/^#\/?/, '').split('?');
  const elsewhere = /^at\/([^/]+)\/(.*)$/.exec(path);
  const screen = SCREENS.find((s) => s === (elsewhere?.[2] ?? path));
  if (!screen) return null;
  const at = elsewhere?.[1] && new URLSearchParams(`at=${elsewhere[1]}`).get('at');
  return { ...(at && { at }), screen, params: Object.fromEntries(new URLSearchParams(query)) };
}

export function formatPlace(place: Place): string {
  const kept = Object.entries(place.params).filter(([, value]) => value !== '');
  const query = new URLSearchParams(kept).toString();
  const at = place.at ? `at/${encodeURIComponent(place.at)}/` : '';
  return `#/${at}${place.screen}${query ? `?${query}` : ''}`;
}

export const route = $state<{ place: Place }>({ place: { screen: 'start', params: {} } });

const switchListeners: (() => void)[] = [];

/** Calls `listener` whenever the UI switches to another connection, before anything is rendered for it. For module-level state. */
export function onSwitch(listener: () => void): void {
  switchListeners.push(listener);
}

/** Creates module-level state that belongs to one connection, such as an open dialog. A switch resets it to `initial`. */
export function connectionState<T extends object>(initial: T): T {
  const state = $state({ ...initial });
  onSwitch(() => Object.assign(state, initial));
  return state;
}

/** The server that a request is sent to: a connection's address, or the empty string for the local broker. */
export type Target = string;
export const LOCAL: Target = '';

/** Returns the target of the current connection. Not tracked, so an effect that sends a request does not rerun on navigation. */
export const currentTarget = (): Target => untrack(() => route.place.at ?? LOCAL);

/** Follows the address from now on, starting at `fallback` when it names no place. Returns the way to stop. */
export function startRoute(fallback: Screen): () => void {
  const read = () => {
    enter(parsePlace(location.hash) ?? { screen: fallback, params: {} });
  };
  read();
  addEventListener('hashchange', read);
  return () => removeEventListener('hashchange', read);
}

/** Goes to a screen of the place that is looked at, with a step in the history. */
export function go(screen: Screen, params: Record<string, string> = {}): void {
  goAt(route.place.at ?? '', screen, params);
}

/** Returns a check that is true until the user navigates. Call it before a request whose response would navigate. */
export function watchPlace(): () => boolean {
  const current = () => untrack(() => formatPlace(route.place));
  const before = current();
  return () => current() === before;
}

/** Goes to a screen of a place elsewhere; an empty address is the own broker's. */
export function goAt(at: string, screen: Screen, params: Record<string, string> = {}): void {
  set({ ...(at && { at }), screen, params }, true);
}

/** Changes parts of the present place. Opening an item is a step in the history, typing a filter is not. */
export function setParams(params: Record<string, string>, step = false): void {
  set({ ...route.place, params: { ...route.place.params, ...params } }, step);
}

/** Replaces the current route without a step in the history. */
export function redirect(place: Place): void {
  set(place, false);
}

function set(place: Place, step: boolean): void {
  const hash = formatPlace(place);
  if (hash === location.hash && hash === formatPlace(route.place)) return;
  try {
    if (step) history.pushState(null, '', hash);
    else history.replaceState(null, '', hash);
  } catch {
    // WebKit refuses more than 100 changes in a few seconds, which holding an arrow key reaches. The next change updates the URL.
  }
  enter(parsePlace(hash) ?? place);
}

function enter(place: Place): void {
  const switches = (place.at ?? LOCAL) !== currentTarget();
  const isNewScreen = place.screen !== untrack(() => route.place.screen);
  route.place = place;
  if (isNewScreen && place.screen !== 'connect') untrack(() => setSetting('lastScreen', place.screen));
  if (switches) resetConnectionState();
}

/** Discards the dialogs and other state that belong to the current server. */
export function resetConnectionState(): void {
  for (const listener of switchListeners) listener();
}

/** An item's two-part name in one parameter. */
export function joinKey(queue: string, key: string): string {
  return `${encodeURIComponent(queue)}/${encodeURIComponent(key)}`;
}

export function splitKey(joined: string): { queue: string; key: string } {
  const [queue = '', key = ''] = joined.split('/');
  return { queue: decodeURIComponent(queue), key: decodeURIComponent(key) };
}

/** Returns a job's own ID. In rows and requests, the ID of a remote job or a local BullMQ job starts with its queue. */
export const plainId = (id: string) => id.replace(route.place.at ? /^[^/]*\// : /^[^/]*@bullmq(-\d+)?\//, '');

/** The one key or job that a list is narrowed to by its place. */
export function exactlyOf(params: Record<string, string>): ExactMatch | null {
  if (params.key) return { by: 'key', ...splitKey(params.key) };
  return params.job ? { by: 'job', id: params.job } : null;
}

/** A filter's value as plain text: without quotes, spaces, commas and stars mean something. */
export const quoted = (value: string) => `"${value.replace(/["\\]/g, '\\$&')}"`;

/** A filter term for this text, in any case or exactly as it is. */
export function term(field: string, value: string, exactly: '' | '=' = ''): string {
  return `${field}:${exactly}${/[\s",*'‘’‚“”„«»]|^=/.test(value) ? quoted(value) : value}`;
}

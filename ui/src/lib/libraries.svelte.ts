// Which libraries the local broker's queues use, and how the UI tells their queues apart.
import type { QueueRow } from '../bindings/QueueRow';
import { visible } from './format';
import { ask, live } from './live.svelte';
import { databaseOf, isBullMq, queueLabel } from './queueId';
import { route, term } from './route.svelte';
import { textWidth } from './textWidth';

/** A badge's padding and the gap before it, in px. */
const BADGE_PX = 14;

class LocalQueues {
  /** The navigation reloads these whenever the screen or the number of queues changes. */
  rows = $state.raw<QueueRow[]>([]);
  libraries = $derived(new Map(this.rows.map(({ name, library }) => [name, library])));
  isMixed = $derived(new Set(this.rows.filter(({ name }) => !isSample(name)).map(({ library }) => library)).size > 1);
}

export const localQueues = new LocalQueues();

/** Reloads the queues so that `libraryOf` is right for a Redis queue that is new, or was recreated by the other library. */
export async function refreshLibrary(id: string): Promise<void> {
  if (isBullMq(id)) localQueues.rows = (await ask({ type: 'queues' })).rows;
}

export function libraryOf(id: string): string {
  return isBullMq(id) ? (localQueues.libraries.get(id) ?? 'BullMQ') : 'bunqueue';
}

/** Counts the local queues without the demo's, which say nothing about the user's library. */
export function ownQueueCount(): number {
  return (live.home?.counts.queues ?? 0) - (live.home?.demo?.queues.length ?? 0);
}

const isSample = (id: string): boolean => !!live.home?.demo?.queues.includes(id);

export function usesOnlyBullMq(): boolean {
  const { home } = live;
  return !!home?.redis.queues && home.redis.queues === ownQueueCount();
}

/** Returns the port on which the local broker serves Redis clients, or null if there is none. */
export function redisPort(): number | null {
  return live.home && (live.home.redis.shared ? live.home.port : live.home.redis.port);
}

/** Marks a sample queue, or names a queue's library if several are in use, and its database unless that is 0. */
export function queueBadge(id: string, withLibrary = localQueues.isMixed): string {
  if (route.place.at || !id) return '';
  if (isSample(id)) return 'demo';
  const database = databaseOf(id);
  return [withLibrary && libraryOf(id), database && `db ${database}`].filter(Boolean).join(', ');
}

/** Formats a queue as `mail` or `mail (BullMQ, db 3)`. */
export function queueText(id: string, quote = ''): string {
  const badge = queueBadge(id);
  return `${quote}${visible(queueLabel(id))}${quote}${badge && ` (${badge})`}`;
}

export const quotedQueue = (id: string): string => queueText(id, '"');

export const badgeWidth = (id: string): number => (queueBadge(id) ? textWidth(queueBadge(id)) + BADGE_PX : 0);
export const queueWidth = (id: string): number => textWidth(visible(queueLabel(id))) + badgeWidth(id);

/** Returns the filter term for one queue. It contains the ID only if the name is ambiguous. */
export function queueTerm(id: string): string {
  const namesakes = localQueues.rows.filter(({ name }) => queueLabel(name) === queueLabel(id));
  return term('queue', namesakes.length === 1 && namesakes[0]?.name === id ? queueLabel(id) : id, '=');
}

// On the local broker, a BullMQ or Bull queue has an ID such as `mail@bullmq`, or `mail@bullmq-3` in database 3. Its jobs have IDs
// such as `mail@bullmq/7`. Must match `QueueSystem::local_id` in crates/backend/src/queue_identity.rs.
import { plainId, route } from './route.svelte';

const SUFFIX = /@bullmq(?:-(\d+))?$/;

/** Returns whether a queue ID or job ID belongs to a BullMQ or Bull queue of the local broker. */
export const isBullMq = (id: string): boolean => !route.place.at && (SUFFIX.test(id) || plainId(id) !== id);

/** Returns the name by which users know a queue. */
export const queueLabel = (id: string): string => (route.place.at ? id : id.replace(SUFFIX, ''));

export const databaseOf = (id: string): number => Number(SUFFIX.exec(id)?.[1] ?? 0);

/** Returns the local ID for `NAME` or `PREFIX:NAME`. */
export function bullMqId(name: string, database = 0): string {
  return `${name.replace(/^bull:(?=[^:]+$)/, '')}@bullmq${database ? `-${database}` : ''}`;
}

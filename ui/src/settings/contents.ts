import { count, plural } from '../lib/format';
import { live } from '../lib/live.svelte';

/** Describes what the local database contains, for example `3 queues with 20 jobs (12 in BullMQ or Bull queues)`. */
export function databaseContents(): string {
  if (!live.home) return 'its queues and jobs';
  const { counts, redis } = live.home;
  const share =
    redis.jobs > 0 && redis.queues < counts.queues ? ` (${count(redis.jobs)} in BullMQ or Bull queues)` : '';
  return `${plural(counts.queues, 'queue')} with ${plural(counts.jobs, 'job')}${share}`;
}

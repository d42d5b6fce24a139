// Version 0.3 showed the local broker's BullMQ queues as a connection. Links to that connection lead to the same local rows.
import type { Overview } from '../bindings/Overview';
import { bullMqId } from './queueId';
import type { Place } from './route.svelte';

const LOOPBACK_REDIS = /^redis:\/\/(?:127\.0\.0\.1|localhost)(?::(\d+))?(?:\/(\d*))?$/;
const QUEUE_TERM = /(\bqueue:=?)(?:"([^"\\]+)"|([^\s"*,]+))(?=\s|$)/g;

/** Returns the local route for a link to the local broker's own Redis address, or null for any other link. */
export function localLink({ at = '', screen, params }: Place, home: Pick<Overview, 'port' | 'redis'>): Place | null {
  const [isLoopback, port = 6379, database] = LOOPBACK_REDIS.exec(at) ?? [];
  if (!isLoopback || ![home.redis.shared && home.port, home.redis.port].includes(Number(port))) return null;

  const queue = (name: string) => name && bullMqId(name, Number(database));
  const job = (id = '') => id.replace(/^[^/]+/, queue);
  const key = (id = '') => job(id.replace(/^bull%3A(?![^/]*%3A)/, '')).replace(/@(?=bullmq[-\d]*\/)/, '%40');
  return {
    screen,
    params: {
      ...params,
      queue: queue(params.queue ?? ''),
      key: key(params.key),
      job: job(params.job),
      // The connection numbered its adds differently.
      open: screen === 'keys' ? key(params.open) : screen === 'jobs' ? job(params.open) : '',
      q: (params.q ?? '').replace(QUEUE_TERM, (_, field: string, quoted: string | undefined, plain: string) =>
        quoted ? `${field}"${queue(quoted)}"` : field + queue(plain),
      ),
    },
  };
}

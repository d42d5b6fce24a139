// The queue system behind the current connection.
import type { RuleSet } from '../bindings/RuleSet';
import type { CodeTarget } from '../code/program';
import { address } from './broker';
import { libraryOf, usesOnlyBullMq } from './libraries.svelte';
import { live } from './live.svelte';
import { databaseOf, isBullMq } from './queueId';
import { route } from './route.svelte';

/**
 * Returns the system that runs a queue, or null until a remote connection has identified its server. Without a queue, the local
 * broker counts as BullMQ if it has no other queues.
 */
export function connectedSystem(queue = ''): RuleSet | null {
  if (route.place.at) return live.overview?.place?.ruleSet ?? null;
  return (queue ? isBullMq(queue) : usesOnlyBullMq()) ? 'bullmq' : 'onceover';
}

/** Returns the server that generated code for `system` connects to: the current one, if it runs that system. */
export function codeTarget(system: RuleSet, queue = ''): CodeTarget {
  if (route.place.at) return system === connectedSystem() ? { system, address: route.place.at } : { system };
  if (system === 'onceover') return { system, place: live.address };
  const { home } = live;
  if (system !== 'bullmq' || !home) return { system };
  const server = home.redis.shared ? address(home) : `127.0.0.1:${home.redis.port ?? home.port}`;
  return { system, address: `redis://${server}/${databaseOf(queue)}`, isBull: libraryOf(queue) === 'Bull' };
}

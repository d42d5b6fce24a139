// The queue system behind the current connection.
import type { RuleSet } from '../bindings/RuleSet';
import type { CodeTarget } from '../code/program';
import { live } from './live.svelte';
import { route } from './route.svelte';

/** Returns the connected system, or null until a remote connection has identified its server. */
export function connectedSystem(): RuleSet | null {
  return route.place.at ? (live.overview?.place?.ruleSet ?? null) : 'onceover';
}

/** Returns the server that generated code for `system` connects to: the current one, if it runs that system. */
export function codeTarget(system: RuleSet): CodeTarget {
  if (system !== connectedSystem()) return { system };
  return route.place.at ? { system, address: route.place.at } : { system, place: live.address };
}

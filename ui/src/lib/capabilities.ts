// What the current connection supports. Screens ask here instead of testing which kind of server they show.
import type { CapabilitiesView } from '../bindings/CapabilitiesView';
import { live } from './live.svelte';
import { route } from './route.svelte';

/** Returns whether the current connection has a capability. A remote connection has none until its overview arrives. */
export function supports(capability: keyof CapabilitiesView): boolean {
  if (!route.place.at) return capability !== 'liveCapture';
  return live.overview?.place?.capabilities[capability].supported ?? false;
}

import { formatPlace, route, type Screen } from './route.svelte';

/** Returns the URL of a screen on the current connection. */
export function hrefTo(screen: Screen, params: Record<string, string> = {}): string {
  return formatPlace({ ...route.place, screen, params });
}

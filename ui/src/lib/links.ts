import { shortId } from './format';
import { formatPlace, plainId, route, type Screen } from './route.svelte';

/** Returns the URL of a screen on the current connection. */
export function hrefTo(screen: Screen, params: Record<string, string> = {}): string {
  return formatPlace({ ...route.place, screen, params });
}

/** Returns the texts by which a sentence can refer to a job, each with the job's URL. */
export function jobLinks(id: string | null | undefined, name = ''): [string, string][] {
  return id ? [shortId(plainId(id)), plainId(id), name].map((text) => [text, hrefTo('jobs', { open: id })]) : [];
}

// The filter text of the current list, as it is sent to the server.
import { brokerNow } from './clock.svelte';
import { withUtcOffsets } from './filterInput';
import { route } from './route.svelte';
import { settings } from './settings.svelte';

/** Returns the filter in the URL, with the displayed time zone added to times that name none. */
export function listFilter(): string {
  return withUtcOffsets(route.place.params.q ?? '', settings.times === 'utc', brokerNow());
}

// What can be done about an alarm: follow it, or mute its cause.
import type { AlertCause } from '../bindings/AlertCause';
import { act } from '../lib/live.svelte';
import { go, term } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';

/** Goes to the rows that an alarm is about. */
export function follow(cause: AlertCause, queue: string): void {
  if (cause === 'stuck_keys') go('keys', { chip: 'attention', q: term('queue', queue, '=') });
  else if (cause === 'postponed_jobs') go('keys', { q: `${term('queue', queue, '=')} alert:starving` });
  else go('jobs', { queue, state: cause === 'failures_rise' ? 'failed' : '' });
}

/** Not by `perform`: it changes nothing at a place elsewhere, and so needs no permission there. */
export async function mute(cause: AlertCause, muted: boolean): Promise<void> {
  const failed = (reason: Error) => ({ ok: false, message: reason.message });
  const result = await act({ type: 'muteAlarm', cause, muted }).catch(failed);
  if (!result.ok) toasts.error(result.message);
}

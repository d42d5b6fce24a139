// What the buttons of the Alerts panel do.
import { tick } from 'svelte';
import type { ActiveAlert } from '../bindings/ActiveAlert';
import type { AlertCause } from '../bindings/AlertCause';
import type { AlertKind } from '../bindings/AlertKind';
import type { PastAlert } from '../bindings/PastAlert';
import { periodSince } from '../history/periods';
import { askAboutOpenKey, bulk } from '../keys/keyActions.svelte';
import { rowId } from '../keys/why';
import { brokerNow } from '../lib/clock.svelte';
import { queueTerm } from '../lib/libraries.svelte';
import { act, live } from '../lib/live.svelte';
import { isBullMq, queueLabel } from '../lib/queueId';
import { currentTarget, go, type Target } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';
import { closeAlerts } from './panel.svelte';

export type Mute =
  | { type: 'muteQueue'; queue: string; kind?: AlertKind; muted: boolean; forMs?: number }
  | { type: 'muteAlarm'; cause: AlertCause; muted: boolean };

const canRelease = (): boolean => !live.readOnly && live.offers('release');

export function fixLabel({ fix }: ActiveAlert): string {
  if (fix.action !== 'releaseKeys' || canRelease()) return fix.label;
  return fix.key === null ? 'View keys' : 'View key';
}

/** Opens the rows that an alert is about. A release also opens its preview, and changes nothing until that is confirmed. */
export async function openFix({ queue, kind, fix }: ActiveAlert): Promise<void> {
  closeAlerts();
  if (fix.action === 'viewQueue') return go('jobs', { queue, q: fix.filter ?? '' });
  if (fix.action === 'viewSchedules') return go('schedules', { q: queueLabel(queue) });
  if (fix.action === 'viewFailedJobs') return go('jobs', { queue, state: 'failed' });
  if (fix.action === 'viewAdds') return go('adds', { q: `${queueTerm(queue)} ${fix.filter ?? ''}`.trim() });
  // The Keys screen explains any ID that is searched for, even one that it does not list.
  if (!fix.filter) return go('keys', { q: `${queueTerm(queue)} "${fix.key?.replace(/[\\"]/g, '\\$&')}"` });
  const isJobId = fix.action === 'viewJobIds' || kind === 'stuck_job_ids';
  const open = fix.key === null ? '' : rowId(queue, fix.key, isJobId);
  const q = fix.filter.replace(`queue:="${queue}"`, (exact) => (isBullMq(queue) ? queueTerm(queue) : exact));
  go('keys', { q, chip: isJobId ? 'jobIds' : '', open });
  if (fix.action !== 'releaseKeys' || !canRelease()) return;
  // The release dialog loads its preview when the selection changes, so it must be mounted first.
  await tick();
  if (open) askAboutOpenKey('release');
  else bulk.keys = { by: 'matching', filter: fix.filter, chip: 'all' };
}

/** Opens the History screen on the alert's queue, with the time of the alert selected. */
export function openHistory({ queue, startedAt, endedAt }: PastAlert): void {
  closeAlerts();
  const period = periodSince(startedAt, brokerNow());
  go('history', { queue, period, from: String(startedAt), to: String(endedAt + 1) });
}

/** Mutes or unmutes alerts. This changes nothing on a remote server, so it needs no write permission. */
export async function setMuted(request: Mute, target: Target = currentTarget()): Promise<void> {
  try {
    const { ok, message } = await act(request, target);
    if (!ok) toasts.error(message, null, target);
    else if (request.muted) toasts.undoable(message, () => void setMuted(unmute(request), target), target);
  } catch (reason) {
    toasts.error(reason instanceof Error ? reason.message : String(reason), null, target);
  }
}

function unmute(request: Mute): Mute {
  return request.type === 'muteQueue'
    ? { type: 'muteQueue', queue: request.queue, kind: request.kind, muted: false }
    : { ...request, muted: false };
}

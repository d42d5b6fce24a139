// Describes when an alert started and how long it lasted.
import type { PastAlert } from '../bindings/PastAlert';
import type { Severity } from '../bindings/Severity';
import { dayAndTime } from '../lib/calendar';
import { duration } from '../lib/format';

export const toneOf = (severity: Severity): 'danger' | 'warn' => (severity === 'error' ? 'danger' : 'warn');

/** Formats an alert's duration in whole seconds below a minute, and in whole minutes above. */
export function alertDuration({ startedAt, endedAt }: PastAlert): string {
  const ms = endedAt - startedAt;
  return duration(Math.max(1_000, ms - (ms % (ms < 60_000 ? 1_000 : 60_000))));
}

/** Returns whether the problem may have begun before the alert's start or continued after its end. */
export const isLowerBound = (alert: PastAlert): boolean => !alert.startKnown || alert.end === 'lastSeen';

/** Formats an alert's details as `Today at 09:18 · lasted 21m · 200 jobs failed`. */
export function alertDetails(alert: PastAlert, now: number, utc: boolean): string {
  const length = `${isLowerBound(alert) ? 'at least ' : ''}${alertDuration(alert)}`;
  const parts = [
    dayAndTime(alert.startedAt, now, utc),
    `${alert.end === 'active' ? 'active for' : 'lasted'} ${length}`,
  ];
  return [...parts, alert.peak].filter((part) => part !== '').join(' · ');
}

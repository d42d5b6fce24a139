// The periods of the History screen, and the time range that is selected in one.
import type { HistoryPeriod } from '../bindings/HistoryPeriod';
import type { HistoryView } from '../bindings/HistoryView';
import { isoLocal } from '../lib/format';

const HOUR_MS = 3_600_000;
/** The fewest intervals in a chart. */
const POINTS_MIN = 2;

export const PERIODS: { value: HistoryPeriod; label: string; ms: number }[] = [
  { value: 'hour', label: '1h', ms: HOUR_MS },
  { value: 'day', label: '24h', ms: 24 * HOUR_MS },
  { value: 'week', label: '7d', ms: 7 * 24 * HOUR_MS },
  { value: 'month', label: '30d', ms: 30 * 24 * HOUR_MS },
];

/** Timestamps in milliseconds. `to` is exclusive. */
export interface TimeRange {
  from: number;
  to: number;
}

/** Returns the shortest period that includes `at` and a little of the time before it. */
export function periodSince(at: number, now: number): HistoryPeriod {
  return PERIODS.find(({ ms }) => now - at < ms * 0.95)?.value ?? 'month';
}

export const rangeOf = (view: HistoryView): TimeRange => ({
  from: view.total.at,
  to: view.total.at + view.points.length * view.stepMs,
});

/** Drops the intervals before the first data. A gap after data in the previous period is an outage, and stays. */
export function fitToData(view: HistoryView): HistoryView {
  const first = Math.min(
    view.points.findIndex((point) => !point.gap),
    view.points.length - POINTS_MIN,
  );
  if (first <= 0 || !view.totalBefore.gap) return view;
  const total = { ...view.total, at: view.total.at + first * view.stepMs };
  return { ...view, total, points: view.points.slice(first), before: view.before.slice(first) };
}

/** Parses the range in a route. Returns null if there is none, or if it is not a valid range of dates. */
export function parseRange(params: Record<string, string>): TimeRange | null {
  const [from, to] = [Number(params.from), Number(params.to)];
  const isValid = [from, to].every((at) => Number.isInteger(at) && at > 0 && at < Date.UTC(9999, 0));
  return isValid && from < to ? { from, to } : null;
}

/** Builds the list filter for the adds or jobs in a range. */
export function rangeFilter(field: 'added' | 'ended', { from, to }: TimeRange): string {
  const text = (at: number): string => isoLocal(at).replace('.000', '');
  return `${field}:>=${text(from)} ${field}:<${text(to)}`;
}

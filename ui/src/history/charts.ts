// What each chart of the history shows, and its shapes. A step is one unit wide; the height is 100, with the top at 0.
import type { HistoryPoint } from '../bindings/HistoryPoint';
import { clock, isoLocal } from '../lib/format';

export interface Series {
  of: Exclude<keyof HistoryPoint, 'at'>;
  label: string;
  /** A colour token without its dashes. */
  color: string;
}

export interface ChartSpec {
  id: string;
  title: string;
  /** Counts are stacked bars, durations are lines. */
  kind: 'counts' | 'durations';
  series: Series[];
}

/** From its first moment up to the first one behind it, in ms. */
export interface TimeSpan {
  from: number;
  to: number;
}

const counted = (of: Series['of'], color: string): Series => ({ of, label: of, color });
const percentiles = (of: 'waited' | 'ran'): Series[] => [
  { of: `${of}Median`, label: 'median', color: 'accent' },
  { of: `${of}P95`, label: '95th percentile', color: 'moved' },
];

export const CHARTS: ChartSpec[] = [
  {
    id: 'adds',
    title: 'Adds',
    kind: 'counts',
    series: [
      counted('created', 'created'),
      { of: 'absorbed', label: 'deduplicated', color: 'ctl' },
      counted('replaced', 'replaced'),
      counted('rejected', 'rejected'),
    ],
  },
  {
    id: 'jobs',
    title: 'Finished jobs',
    kind: 'counts',
    series: [counted('completed', 'created'), counted('failed', 'rejected')],
  },
  { id: 'waited', title: 'Wait time', kind: 'durations', series: percentiles('waited') },
  { id: 'ran', title: 'Run time', kind: 'durations', series: percentiles('ran') },
  {
    id: 'oldest',
    title: 'Oldest waiting job',
    kind: 'durations',
    series: [{ of: 'oldestWait', label: 'longest wait', color: 'extended' }],
  },
];

const sum = (point: HistoryPoint, series: Series[]) => series.reduce((all, { of }) => all + (point[of] ?? 0), 0);
const y = (value: number, top: number) => +(100 - (100 * value) / (top || 1)).toFixed(2);

/** How high a point reaches; null where nothing happened. */
export function reach(spec: ChartSpec, point: HistoryPoint): number | null {
  if (spec.kind === 'counts') return sum(point, spec.series) || null;
  const known = spec.series.map(({ of }) => point[of]).filter((value) => value !== null);
  return known.length > 0 ? Math.max(...known) : null;
}

/** The bars of one series, standing on those before it. */
export function bars(points: HistoryPoint[], series: Series[], at: number, top: number): string {
  const bar = (point: HistoryPoint, step: number) => {
    const [low, high] = [sum(point, series.slice(0, at)), sum(point, series.slice(0, at + 1))];
    return high > low ? `M${step}.1 ${y(low, top)}V${y(high, top)}h.8V${y(low, top)}z` : '';
  };
  return points.map(bar).join('');
}

/** A line of steps, with gaps where there is no value. */
export function line(values: (number | null)[], top: number): string {
  const piece = (value: number | null, step: number) =>
    value === null ? '' : `${values[step - 1] == null ? `M${step} ` : 'V'}${y(value, top)}h1`;
  return values.map(piece).join('');
}

/** A moment to the minute. */
export const toMinute = (at: number, now: number, utc: boolean) => clock(at, now, utc, false).slice(0, -3);

/** A filter for the rows of a time. */
export function during(field: 'added' | 'ended', { from, to }: TimeSpan): string {
  const text = (at: number) => isoLocal(at).replace('.000', '');
  return `${field}:>=${text(from)} ${field}:<${text(to)}`;
}

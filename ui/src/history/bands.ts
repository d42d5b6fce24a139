// Lays out what the charts draw behind their data: alerts, and periods without data.
import { alertDuration, isLowerBound, toneOf } from '../alerts/alertText';
import type { HistoryView } from '../bindings/HistoryView';
import type { PastAlert } from '../bindings/PastAlert';
import { middle, visible } from '../lib/format';
import { queueLabel } from '../lib/queueId';
import { valueOf, type ChartSpec } from './chartModel';
import type { TimeRange } from './periods';

export interface Band extends TimeRange {
  tone: 'danger' | 'warn';
  /** Alerts about keys can last for days, so they are drawn as a thin strip that hides no outage. */
  thin: boolean;
}

export interface BandLabel {
  text: string;
  tone: Band['tone'];
  /** In pixels from the left of the plot. */
  left: number;
  width: number;
}

const isOutage = (alert: PastAlert): boolean => ['no_worker', 'failures_rise', 'long_wait'].includes(alert.kind);

export const alertRange = (alert: PastAlert): TimeRange => ({ from: alert.startedAt, to: alert.endedAt + 1 });

export const overlaps = (a: TimeRange, b: TimeRange): boolean => a.from < b.to && b.from < a.to;

/** Merges ranges that overlap or touch. */
function merge(ranges: TimeRange[]): TimeRange[] {
  const merged: TimeRange[] = [];
  for (const range of [...ranges].sort((a, b) => a.from - b.from)) {
    const last = merged.at(-1);
    if (last && range.from <= last.to) last.to = Math.max(last.to, range.to);
    else merged.push({ ...range });
  }
  return merged;
}

/** Returns the bands of the alerts. Overlapping alerts share a band, so that their tints do not add up. */
export function alertBands(alerts: PastAlert[]): Band[] {
  return [false, true].flatMap((thin) =>
    (['warn', 'danger'] as const).flatMap((tone) => {
      const matching = alerts.filter((alert) => toneOf(alert.severity) === tone && isOutage(alert) !== thin);
      return merge(matching.map(alertRange)).map((range) => ({ ...range, tone, thin }));
    }),
  );
}

/** Returns the ranges that were not recorded. A duration is also absent when no job finished, which is not a gap in the record. */
export function unrecordedRanges(spec: ChartSpec, view: HistoryView): TimeRange[] {
  const missing = view.points.filter((point) =>
    spec.kind === 'lines' ? point.gap : spec.series.every(({ metric }) => valueOf(point, metric) === null),
  );
  return merge(missing.map(({ at }) => ({ from: at, to: at + view.stepMs })));
}

/** Returns the position of a timestamp in a range, from 0 to 1. */
export const fractionOf = (at: number, { from, to }: TimeRange): number =>
  Math.max(0, Math.min(1, (at - from) / (to - from)));

/** Places as many labels as fit without overlapping. Outages go first, then longer alerts. */
export function bandLabels(alerts: PastAlert[], range: TimeRange, plotWidth: number, withQueue: boolean): BandLabel[] {
  const [CHARACTER_PX, PADDING_PX] = [6.6, 14];
  const length = (alert: PastAlert): number => alert.endedAt - alert.startedAt;
  const ranked = [...alerts].sort((a, b) => Number(isOutage(b)) - Number(isOutage(a)) || length(b) - length(a));
  const labels: BandLabel[] = [];
  for (const alert of ranked) {
    const queue = withQueue ? ` (queue "${middle(visible(queueLabel(alert.queue)), 16)}")` : '';
    const text = `${alert.label} for ${alertDuration(alert)}${isLowerBound(alert) ? '+' : ''}${queue}`;
    const width = text.length * CHARACTER_PX + PADDING_PX;
    const center = ((fractionOf(alert.startedAt, range) + fractionOf(alert.endedAt, range)) / 2) * plotWidth;
    const left = Math.max(0, Math.min(plotWidth - width, center - width / 2));
    const isFree = labels.every((other) => left > other.left + other.width || other.left > left + width);
    if (isFree && width <= plotWidth) labels.push({ text, tone: toneOf(alert.severity), left, width });
  }
  return labels;
}

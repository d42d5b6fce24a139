// Describes one interval of a chart, for its tooltip and for screen readers.
import { toneOf } from '../alerts/alertText';
import type { HistoryView } from '../bindings/HistoryView';
import { timeRange } from '../lib/calendar';
import { plural, visible } from '../lib/format';
import { alertRange, overlaps } from './bands';
import { comparedAt, formatValue, shownSeries, valueOf, type ChartSpec } from './chartModel';

const MAX_ALERTS = 3;

export interface Readout {
  time: string;
  values: { label: string; value: string; tone: string }[];
  /** Values that are not among the chart's series. */
  related: { label: string; value: string }[];
  notes: { text: string; tone: string }[];
}

export interface ReadoutOptions {
  compare: boolean;
  utc: boolean;
}

export function readoutAt(
  spec: ChartSpec,
  view: HistoryView,
  index: number,
  { compare, utc }: ReadoutOptions,
): Readout {
  const [point, before] = [view.points[index] ?? view.total, view.before[index]];
  const interval = { from: point.at, to: point.at + view.stepMs };
  const related: [string, number | null][] = [];
  if (spec.kind === 'area' && !point.gap) {
    related.push(['Created', valueOf(point, 'created')], ['Finished', point.completed + point.failed]);
  }
  if (compare && before) related.push(['Previous period', comparedAt(spec, before)]);

  const alerts = view.alerts.filter((alert) => overlaps(alertRange(alert), interval));
  const notes: Readout['notes'] = alerts
    .slice(0, MAX_ALERTS)
    .map((alert) => ({ text: visible(alert.title), tone: toneOf(alert.severity) }));
  if (alerts.length > MAX_ALERTS) notes.push({ text: plural(alerts.length - MAX_ALERTS, 'more alert'), tone: 'gray' });
  if (spec.kind === 'bars' && interval.to > view.now) notes.push({ text: 'Interval in progress', tone: 'gray' });

  return {
    time: timeRange(interval.from, interval.to, view.now, utc),
    values: shownSeries(spec, view).map(({ metric, label, tone }) => ({
      label,
      tone,
      value: formatValue(spec, valueOf(point, metric)),
    })),
    related: related.map(([label, value]) => ({ label, value: formatValue(spec, value) })),
    notes,
  };
}

export function readoutText({ time, values, related, notes }: Readout): string {
  const parts = [...values, ...related].map(({ label, value }) => `${label} ${value}`);
  return `${time}: ${[...parts, ...notes.map((note) => note.text)].join(', ')}`;
}

/** Summarizes a chart's shape for screen readers. */
export function chartSummary(spec: ChartSpec, view: HistoryView, utc: boolean): string {
  const values = view.points.map((point) => comparedAt(spec, point));
  const known = values.filter((value) => value !== null);
  if (known.length === 0) return 'No data in this period.';
  const [lowest, highest] = [Math.min(...known), Math.max(...known)];
  const peakAt = view.total.at + values.indexOf(highest) * view.stepMs;
  const peakTime = timeRange(peakAt, peakAt + view.stepMs, view.now, utc);
  return `Lowest ${formatValue(spec, lowest)}, highest ${formatValue(spec, highest)} at ${peakTime}.`;
}

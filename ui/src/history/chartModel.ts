// Defines the charts of the History screen, and computes their values and scales.
import type { HistoryPoint } from '../bindings/HistoryPoint';
import type { HistoryView } from '../bindings/HistoryView';
import { brief, count, span, took } from '../lib/format';

const ADD_METRICS = ['created', 'absorbed', 'replaced', 'rejected'] as const;
type Metric = Exclude<keyof HistoryPoint, 'at' | 'gap' | 'addsUnknown'>;

export interface Series {
  metric: Metric;
  label: string;
  tone: 'accent' | 'ok' | 'warn' | 'danger' | 'dedup' | 'gray';
  /** Whether to leave the series out of the legend and tooltip if it has no values in the period. */
  optional?: boolean;
}

export interface ChartSpec {
  id: string;
  title: string;
  /** An area shows a level, stacked bars show counts per interval, and lines show durations. */
  kind: 'area' | 'bars' | 'lines';
  series: Series[];
}

export const CHARTS: ChartSpec[] = [
  {
    id: 'queueDepth',
    title: 'Queue depth',
    kind: 'area',
    series: [{ metric: 'depth', label: 'Waiting jobs', tone: 'accent' }],
  },
  {
    id: 'waited',
    title: 'Wait time',
    kind: 'lines',
    series: [
      { metric: 'waitedMedian', label: 'Median', tone: 'accent' },
      { metric: 'waitedP95', label: 'p95', tone: 'dedup' },
      { metric: 'oldestWait', label: 'Oldest job', tone: 'warn', optional: true },
    ],
  },
  {
    id: 'adds',
    title: 'Adds',
    kind: 'bars',
    series: [
      { metric: 'created', label: 'Created', tone: 'gray' },
      { metric: 'absorbed', label: 'Deduplicated', tone: 'dedup' },
      { metric: 'replaced', label: 'Replaced', tone: 'accent', optional: true },
      { metric: 'rejected', label: 'Rejected', tone: 'danger', optional: true },
    ],
  },
  {
    id: 'jobs',
    title: 'Finished jobs',
    kind: 'bars',
    series: [
      { metric: 'completed', label: 'Completed', tone: 'ok' },
      { metric: 'failed', label: 'Failed', tone: 'danger' },
    ],
  },
  {
    id: 'ran',
    title: 'Run time',
    kind: 'lines',
    series: [
      { metric: 'ranMedian', label: 'Median', tone: 'accent' },
      { metric: 'ranP95', label: 'p95', tone: 'dedup' },
    ],
  },
];

/** Returns a metric's value, or null if it is unknown. The response has zeros as placeholders for unknown counts. */
export function valueOf(point: HistoryPoint, metric: Metric): number | null {
  const isUnknown = point.gap || (point.addsUnknown && ADD_METRICS.some((name) => name === metric));
  return isUnknown ? null : point[metric];
}

/** Returns a metric's value for the whole period, or null if no interval has one. */
export function totalOf(view: HistoryView, metric: Metric): number | null {
  return view.points.some((point) => valueOf(point, metric) !== null) ? view.total[metric] : null;
}

export const shownSeries = (spec: ChartSpec, view: HistoryView): Series[] =>
  spec.series.filter((series) => !series.optional || totalOf(view, series.metric));

/** Returns the height of each series at a point. Bars stand on the series before them. */
export function heightsAt(spec: ChartSpec, point: HistoryPoint): (number | null)[] {
  let base = 0;
  return spec.series.map(({ metric }) => {
    const value = valueOf(point, metric);
    return value !== null && spec.kind === 'bars' ? (base += value) : value;
  });
}

/** Returns the value that is compared with the previous period: the total of the bars, or else the first series. */
export const comparedAt = (spec: ChartSpec, point: HistoryPoint): number | null =>
  heightsAt(spec, point).at(spec.kind === 'bars' ? -1 : 0) ?? null;

export function titleOf(spec: ChartSpec, stepMs: number): string {
  const step = span(stepMs);
  return spec.kind === 'bars' ? `${spec.title} per ${{ '1m': 'minute', '1h': 'hour' }[step] ?? step}` : spec.title;
}

export function formatValue(spec: ChartSpec, value: number | null): string {
  if (value === null) return 'No data';
  return spec.kind === 'lines' ? took(value) : count(value);
}

export function formatTick(spec: ChartSpec, value: number): string {
  if (value === 0) return '0';
  return spec.kind === 'lines' ? took(value).replace(' ', '') : brief(value);
}

const MAX_INTERVALS = 4;
const decimalSteps = (unit: number, powers: number): number[] =>
  Array.from({ length: powers }, (_, power) => [1, 2, 5].map((digit) => digit * 10 ** power * unit)).flat();
const COUNT_STEPS = decimalSteps(1, 16);
const DURATION_STEPS = [
  ...decimalSteps(1, 3),
  ...[1_000, 60_000].flatMap((unit) => [1, 2, 5, 10, 15, 30].map((factor) => factor * unit)),
  ...[1, 2, 3, 6, 12].map((hours) => hours * 3_600_000),
  ...decimalSteps(86_400_000, 8),
];

/** Returns round values for the y axis, from zero to at least `max`. */
export function axisTicks(spec: ChartSpec, max: number): number[] {
  const steps = spec.kind === 'lines' ? DURATION_STEPS : COUNT_STEPS;
  const top = max > 0 ? max : spec.kind === 'lines' ? 1_000 : 1;
  const step = steps.find((candidate) => candidate * MAX_INTERVALS >= top) ?? top;
  return Array.from({ length: Math.ceil(top / step) + 1 }, (_, index) => index * step);
}

export interface ChartData {
  /** The middle of each interval. */
  times: number[];
  /** One column for each series. */
  columns: (number | null)[][];
  previous: (number | null)[];
  ticks: number[];
}

export function chartData(spec: ChartSpec, view: HistoryView, compare: boolean): ChartData {
  const heights = view.points.map((point) => heightsAt(spec, point));
  const previous = view.before.map((point) => (compare ? comparedAt(spec, point) : null));
  return {
    times: view.points.map((point) => point.at + view.stepMs / 2),
    columns: spec.series.map((_, index) => heights.map((row) => row[index] ?? null)),
    previous,
    ticks: axisTicks(spec, Math.max(0, ...[...heights.flat(), ...previous].map((value) => value ?? 0))),
  };
}

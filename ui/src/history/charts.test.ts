import { expect, it } from 'vitest';
import { alertDetails } from '../alerts/alertText';
import type { HistoryPoint } from '../bindings/HistoryPoint';
import type { HistoryView } from '../bindings/HistoryView';
import type { PastAlert } from '../bindings/PastAlert';
import { alertBands, bandLabels, unrecordedRanges } from './bands';
import { axisTicks, chartData, CHARTS, formatTick, totalOf } from './chartModel';
import { fitToData, parseRange, periodSince, rangeOf } from './periods';
import { readoutAt, readoutText } from './readout';

const MINUTE = 60_000;
const chart = (id: string) => CHARTS.find((spec) => spec.id === id)!;

function point(minute: number, fields: Partial<HistoryPoint> = {}): HistoryPoint {
  const counts = { created: 0, absorbed: 0, replaced: 0, rejected: 0, completed: 0, failed: 0 };
  const times = { waitedMedian: null, waitedP95: null, ranMedian: null, ranP95: null, oldestWait: null };
  return { at: minute * MINUTE, ...counts, ...times, depth: 0, gap: false, addsUnknown: false, ...fields };
}

function alert(from: number, to: number, fields: Partial<PastAlert> = {}): PastAlert {
  const text = {
    queue: 'mail',
    title: 'No workers on queue "mail"',
    label: 'No workers',
    peak: 'peak backlog: 4 jobs',
  };
  const times = { startedAt: from * MINUTE, startKnown: true, endedAt: to * MINUTE };
  return { kind: 'no_worker', severity: 'error', end: 'resolved', ...text, ...times, ...fields };
}

function view(points: HistoryPoint[], alerts: PastAlert[] = []): HistoryView {
  const totals = { total: point(0), totalBefore: point(0), depthNow: 0 };
  return { now: 60 * MINUTE, queues: [], stepMs: MINUTE, points, before: points, notes: [], alerts, ...totals };
}

it('draws unknown counts as gaps, and known ones as stacked bars', () => {
  const history = view([
    point(0, { gap: true, addsUnknown: true, depth: null }),
    point(1, { addsUnknown: true, completed: 2 }),
    point(2),
    point(3, { created: 5, absorbed: 2 }),
  ]);
  expect(chartData(chart('adds'), history, false).columns.slice(0, 2)).toEqual([
    [null, null, 0, 5],
    [null, null, 0, 7],
  ]);
  expect(chartData(chart('jobs'), history, true).previous).toEqual([null, 2, 0, 0]);
  expect(unrecordedRanges(chart('adds'), history)).toEqual([{ from: 0, to: 2 * MINUTE }]);
  expect(unrecordedRanges(chart('ran'), history)).toEqual([{ from: 0, to: MINUTE }]);
  expect(totalOf(view(history.points.slice(0, 2)), 'created')).toBeNull();
});

it('reads out an interval with its alerts', () => {
  const history = view([point(0), point(1, { depth: 4, addsUnknown: true, completed: 3 })], [alert(1.5, 9)]);
  const text = (index: number) =>
    readoutText(readoutAt(chart('queueDepth'), history, index, { compare: false, utc: true }));
  expect(text(0)).toBe('00:00–00:01 UTC: Waiting jobs 0, Created 0, Finished 0');
  expect(text(1)).toBe('00:01–00:02 UTC: Waiting jobs 4, Created No data, Finished 3, No workers on queue "mail"');
});

it('labels the y axis with round values', () => {
  const labels = (id: string, max: number) => axisTicks(chart(id), max).map((tick) => formatTick(chart(id), tick));
  expect(labels('queueDepth', 0)).toEqual(['0', '1']);
  expect(labels('queueDepth', 1_374)).toEqual(['0', '500', '1,000', '1,500']);
  expect(labels('waited', 11 * MINUTE)).toEqual(['0', '5m', '10m', '15m']);
  expect(labels('ran', 1_100)).toEqual(['0', '500ms', '1s', '1.5s']);
});

it('merges overlapping bands, and labels an outage before a longer key alert', () => {
  const alerts = [alert(0, 60, { kind: 'stuck_keys', label: 'Stuck keys' }), alert(20, 32), alert(30, 35)];
  expect(alertBands(alerts)).toEqual([
    { from: 20 * MINUTE, to: 35 * MINUTE + 1, tone: 'danger', thin: false },
    { from: 0, to: 60 * MINUTE + 1, tone: 'danger', thin: true },
  ]);
  const labels = bandLabels(alerts, { from: 0, to: 60 * MINUTE }, 600, false);
  expect(labels.map((label) => label.text)).toEqual(['No workers for 12m']);
});

it('does not state the exact length of an alert whose start or end was not seen', () => {
  const details = (fields: Partial<PastAlert>) => alertDetails(alert(4, 10.5, fields), 0, true);
  expect(details({})).toBe('Today at 00:04 UTC · lasted 6m · peak backlog: 4 jobs');
  expect(details({ end: 'lastSeen' })).toContain('lasted at least 6m');
  expect(details({ end: 'active', startKnown: false })).toContain('active for at least 6m');
});

it('chooses the shortest period that shows a time, and ignores an invalid range', () => {
  expect([10, 59, 1_430, 20_000].map((ago) => periodSince(0, ago * MINUTE))).toEqual(['hour', 'day', 'week', 'month']);
  expect(parseRange({ from: '5', to: '9' })).toEqual({ from: 5, to: 9 });
  for (const [from, to] of [
    ['', '9'],
    ['9', '5'],
    ['5', '1e30'],
    ['5.5', '9'],
  ] as const)
    expect(parseRange({ from, to })).toBeNull();
});

it('starts the range at the first data, unless the previous period has data', () => {
  const fitted = (first: number, hasEarlierData = false) => {
    const points = Array.from({ length: 60 }, (_, minute) => point(minute, { gap: minute < first || minute === 57 }));
    const totalBefore = point(-60, { gap: !hasEarlierData });
    const view = fitToData({ stepMs: MINUTE, points, before: points, total: point(0), totalBefore } as HistoryView);
    return [rangeOf(view).from / MINUTE, rangeOf(view).to / MINUTE, view.before.length];
  };
  expect(fitted(55)).toEqual([55, 60, 5]);
  expect(fitted(59)).toEqual([58, 60, 2]);
  for (const whole of [fitted(0), fitted(60), fitted(55, true)]) expect(whole).toEqual([0, 60, 60]);
});

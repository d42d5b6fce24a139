import { expect, test } from 'vitest';
import { eventTicks, knotsOf, positionOf } from './eventAxis';

const DAY = 86_400_000;

test('evenly spaced events keep a linear axis', () => {
  const knots = knotsOf([0, 1_000, 2_000]);
  expect([-5, 0, 500, 2_000, 9_000].map((t) => positionOf(knots, t))).toEqual([0, 0, 0.25, 1, 1]);
});

test('events a millisecond apart can be told apart', () => {
  expect(positionOf(knotsOf([0, 1, 2_000]), 1)).toBeGreaterThan(0.1);
});

test('a pause of a day is shortened and labeled', () => {
  const knots = knotsOf([0, 1_000, DAY + 1_000, DAY + 2_000]);
  expect(knots.map(({ position }) => position)).toEqual([0, 0.4, 0.6, 1]);
  const ticks = eventTicks(knots, (t) => positionOf(knots, t) * 400, 400, 0, true).sort((a, b) => a.x - b.x);
  expect(ticks.map(({ label }) => label)).toEqual(['00:00:00', '+1s', '1d', '00:00:01', '+1s']);
});

test('times that round to the same label are labeled once', () => {
  const knots = knotsOf([0, 2_500, 2_510]);
  const ticks = eventTicks(knots, (t) => positionOf(knots, t) * 800, 800, 0, true);
  expect(ticks.map(({ label }) => label)).toEqual(['00:00:00', '+2.5s']);
});

test('regular traffic does not break the axis', () => {
  const knots = knotsOf([0, 8, 14, 20, 26, 32, 38, 44].map((seconds) => seconds * 1_000));
  expect(knots.filter(({ pauseMs }) => pauseMs > 0)).toEqual([]);
});

// The time axis of a real history, whose events can be a millisecond or a day apart. Long pauses are shortened, and events that
// are close together are spread out, so the labels stand at events instead of at regular intervals.
import { clock, duration } from '../lib/format';

/** A pause is shortened if it is longer than this, and `PAUSE_RATIO` times as long as all shorter gaps together. */
const PAUSE_MIN_MS = 3_000;
const PAUSE_RATIO = 1.5;
const PAUSES_MAX = 8;
const REGULAR_RATIO = 2;
/** A shortened pause is at least as wide as a gap of this length. */
const PAUSE_WIDTH_MIN_MS = 40;
/** Every gap gets at least this fraction of the average width. */
const GAP_SHARE_MIN = 0.8;
const LABEL_CHAR_PX = 6.3;
const LABEL_GAP_PX = 9;

/** The time of an event, and its position from 0 to 1. */
export interface Knot {
  t: number;
  position: number;
  /** The length of the shortened pause that ends here, or 0. */
  pauseMs: number;
}

export interface Tick {
  x: number;
  label: string;
  /** The center of the label, if that is not `x`. */
  labelX?: number;
  /** Whether the tick stands in a shortened pause. */
  isPause?: boolean;
}

const sum = (numbers: number[]) => numbers.reduce((total, number) => total + number, 0);

/** Formats a duration with one unit, unless that would be off by more than a tenth. */
function roughly(ms: number): string {
  const rounded = [86_400_000, 3_600_000, 60_000, 1_000]
    .filter((unit) => unit < ms * 1.01)
    .map((unit) => Math.round(ms / unit) * unit);
  return duration(rounded.find((time) => Math.abs(time - ms) < ms / 10) ?? ms);
}

/** Places ascending, distinct times. */
export function knotsOf(times: number[]): Knot[] {
  const gaps = times.map((t, index) => t - (times[index - 1] ?? t));
  const longest = [...gaps].sort((a, b) => b - a).slice(0, PAUSES_MAX);
  let [rest, shortestPause, pauseWidth] = [sum(gaps), Infinity, 0];
  for (const [index, gap] of longest.entries()) {
    rest -= gap;
    // Three gaps of similar length are regular traffic.
    if ((longest[index - 2] ?? Infinity) < gap * REGULAR_RATIO) break;
    if (gap > Math.max(PAUSE_MIN_MS, rest * PAUSE_RATIO)) {
      [shortestPause, pauseWidth] = [gap, Math.max(PAUSE_WIDTH_MIN_MS, rest / (4 + index))];
    }
  }
  const shortened = gaps.map((gap) => (gap >= shortestPause ? pauseWidth : gap));
  const least = (GAP_SHARE_MIN * sum(shortened)) / gaps.length;
  const widths = shortened.map((width) => width && Math.max(width, least));
  const total = sum(widths) || 1;
  let covered = 0;
  return gaps.map((gap, index) => ({
    t: times[index] ?? 0,
    position: (covered += widths[index] ?? 0) / total,
    pauseMs: gap >= shortestPause ? gap : 0,
  }));
}

/** Returns the position of any time, from 0 to 1. */
export function positionOf(knots: Knot[], t: number): number {
  let [low, high] = [0, knots.length];
  while (low < high) {
    const middle = (low + high) >> 1;
    if ((knots[middle]?.t ?? t) < t) low = middle + 1;
    else high = middle;
  }
  const [before, after] = [knots[low - 1], knots[low]];
  if (!before || !after) return after ? 0 : 1;
  return before.position + ((after.position - before.position) * (t - before.t)) / (after.t - before.t);
}

/** Labels each pause with its length, the next event with its time of day, and later events with the time since then. */
export function eventTicks(
  knots: Knot[],
  at: (t: number) => number,
  width: number,
  startedAt: number,
  utc: boolean,
): Tick[] {
  const [pauses, starts, offsets]: [(Tick & { pauseMs: number })[], Tick[], Tick[]] = [[], [], []];
  let [origin, previous] = [0, ''];
  for (const [index, { t, pauseMs }] of knots.entries()) {
    const x = at(t);
    if (pauseMs) pauses.push({ x: at(t - pauseMs / 2), label: roughly(pauseMs), isPause: true, pauseMs });
    if (pauseMs || index === 0) {
      [origin, previous] = [t, ''];
      const label = clock(startedAt + t, startedAt + t, utc, false);
      starts.push({ x, label, labelX: x + (label.length * LABEL_CHAR_PX) / 2 - 4 });
    } else {
      const label = `+${duration(t - origin)}`;
      if (label !== previous) offsets.push({ x, label });
      previous = label;
    }
  }
  pauses.sort((a, b) => b.pauseMs - a.pauseMs);
  const taken: [center: number, half: number][] = [];
  return [...pauses, ...starts, ...offsets].flatMap((tick) => {
    const half = (tick.label.length * LABEL_CHAR_PX) / 2;
    const labelX = Math.max(half, Math.min(tick.labelX ?? tick.x, width - half));
    if (taken.some(([center, other]) => Math.abs(center - labelX) < half + other + LABEL_GAP_PX)) {
      return tick.isPause ? [{ ...tick, label: '' }] : [];
    }
    taken.push([labelX, half]);
    return [{ ...tick, labelX }];
  });
}

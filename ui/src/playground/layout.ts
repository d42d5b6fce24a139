// Where things stand in a lane's picture: turns time into pixels, and gives jobs rows and crowded marks levels.
// Pure functions. What is drawn is what the broker's run says; nothing is decided here.
import type { Chip } from '../bindings/Chip';
import type { Decision } from '../bindings/Decision';
import type { LaneEnding } from '../bindings/LaneEnding';
import type { LaneJob } from '../bindings/LaneJob';
import type { LaneKey } from '../bindings/LaneKey';
import type { PlayRun } from '../bindings/PlayRun';
import { span, took, visible } from '../lib/format';
import { STATES } from '../lib/words';
import { eventTicks, knotsOf, positionOf, type Knot, type Tick } from './eventAxis';
import {
  columns,
  payloadLabel,
  payloadName,
  SHAPE_LABELS,
  shortened,
  spansOf,
  ttlResets,
  type DrawnSpan,
  type Lane,
} from './labels';

/** Height of the marks of adds, of the jobs and of the key bands, in px. */
export const ADDS_PX = 28;
export const JOBS_PX = 42;
export const KEYS_PX = 13;
export const LANE_PX = ADDS_PX + JOBS_PX + KEYS_PX;

/** The width of the rows' labels, in px. */
export const ROW_LABELS_PX = 30;
/** Each row's label, and the y of its baseline in px. */
export const ROW_LABELS = [
  ['Adds', ADDS_PX - 3],
  ['Jobs', ADDS_PX + 12],
  ['Key', LANE_PX - 4],
] as const;

/** Later times are formatted as hours, minutes and seconds. */
const SECONDS_MAX_MS = 600_000;
const SPAN_MIN_MS = 6_000;
/** Icons of adds closer than this stand at different levels, in px. */
const MARK_PX = 13;
const MARK_LEVELS = 2;
const ROW_MAX_PX = 18;
const BAR_MIN_PX = 3;
const GAP_PX = 2;
const EDGE_PX = 8;
const BAND_ROWS = 3;
/** Rows of jobs in a real history. Further jobs share the last row. */
const REAL_ROWS_MAX = 3;
/** The estimated width of a label's character, and the height that a label needs. */
const LABEL_CHAR_PX = 6.2;
const LABEL_H_PX = 11;
const LABEL_COLUMNS_MAX = 12;

/** Estimates the width of a label on a timeline, in px. */
export const labelWidth = (label: string) =>
  (columns(label) + (label.match(/[A-Z\d%@mw]/g)?.length ?? 0) / 4) * LABEL_CHAR_PX;

/** A stretch of time, in ms since the start of the run. */
export interface Domain {
  from: number;
  to: number;
  /** Set for a real history, whose axis is not linear. */
  real?: RealAxis | undefined;
}

export interface RealAxis {
  knots: Knot[];
  /** The timestamp of time zero. */
  startedAt: number;
}

/** Returns the part of a real history between `from` and `to`. `times` are those of its events. */
export function realDomain(times: number[], from: number, to: number, startedAt: number): Domain {
  const knots = knotsOf([from, ...times.filter((t) => t > from && t < to), Math.max(to, from + 1)]);
  return { from, to, real: { knots, startedAt } };
}

/** Returns the whole run, so that the axis stands still while the position moves. */
export function domainOf({ scenario, times, endMs }: PlayRun): Domain {
  if (scenario.recording) return realDomain(times, 0, endMs, scenario.recording.startedAt);
  // The custom scenario leaves room for more adds.
  return { from: 0, to: scenario.id === 'custom' || endMs === 0 ? Math.max(endMs, SPAN_MIN_MS) : endMs };
}

/** Ticks of the time axis, as close as their labels allow. */
export function axisOf(domain: Domain, width: number, utc = false): Tick[] {
  if (domain.real) return eventTicks(domain.real.knots, scale(domain, width), width, domain.real.startedAt, utc);
  const steps = [500, 1_000, 2_000, 5_000, 10_000, 20_000, 30_000, 60_000];
  const at = scale(domain, width);
  const step = steps.find((ms) => at(domain.from + ms) - at(domain.from) >= 44) ?? 120_000;
  const places = [];
  for (let t = Math.ceil(domain.from / step) * step; t <= domain.to; t += step) {
    places.push({ x: at(t), label: span(t) });
  }
  return places;
}

/** Formats a time on the run's clock: `2.1s`, or `2.15s` where a tenth is not enough, and `24:00:03` in a long recording. */
export function seconds(ms: number): string {
  if (ms > SECONDS_MAX_MS) return `${Math.floor(ms / 3_600_000)}${new Date(ms).toISOString().slice(13, 19)}`;
  return `${(ms / 1000).toFixed(ms % 100 === 0 ? 1 : 2)}s`;
}

/** Turns a moment into its x in px. The edges are kept free, so that a mark at the start is not cut. */
export function scale(domain: Domain, width: number): (t: number) => number {
  const { real } = domain;
  const span = Math.max(0, width - 2 * EDGE_PX);
  if (real) return (t) => EDGE_PX + positionOf(real.knots, t) * span;
  const perMs = span / (domain.to - domain.from);
  return (t) => EDGE_PX + Math.max(0, Math.min(span, (t - domain.from) * perMs));
}

/** A stretch of the picture, in px. One that has not ended has no width: it reaches to the present moment. */
export interface Stretch {
  x: number;
  w: number | null;
}

export interface BarPart extends Stretch {
  /** `lost` = active, but its worker is gone. */
  kind: DrawnSpan['state'] | 'lost';
}

export interface Bar extends Stretch {
  /** Index in the lane's jobs. */
  job: number;
  /** Version of the job's data. */
  v: number;
  y: number;
  h: number;
  label: string;
  parts: BarPart[];
  end: LaneEnding | null;
}

export interface Mark {
  /** Index in the lane's adds. */
  add: number;
  x: number;
  decision: Decision | null;
  chip: Chip;
  /** 0 at the bottom; null where there is no room for an icon. */
  level: number | null;
  /** The payload's label, or null if the next icon leaves no room for it. */
  label: string | null;
  /** Whether the label stands to the left of the icon. */
  isFlipped?: boolean;
}

export interface Band extends Stretch {
  /** Index in the lane's keys. */
  key: number;
  y: number;
  h: number;
  /** Where its owner has ended, within the band. */
  idle: Stretch | null;
  /** Where its window ends, in px, while it is held. */
  until: number | null;
}

export interface Picture {
  bars: Bar[];
  marks: Mark[];
  bands: Band[];
  /** The x in px of each add that reset the TTL. */
  resets: number[];
}

/** The x in px up to which something is drawn. What has only just begun counts with its least width. */
export function reachOf({ bars, bands }: Picture): number {
  return Math.max(0, ...[...bars, ...bands].map(({ x, w }) => x + (w ?? BAR_MIN_PX)));
}

/**
 * Returns the part of a bar that gets its label: the active part if it has room, or else the first with room. `now` returns the
 * current x in px. It is called only for open parts, so that finished bars are not recomputed while the clock runs.
 */
export function labelled(bar: Bar, now: () => number): BarPart | undefined {
  if (bar.h < LABEL_H_PX) return undefined;
  const roomy = bar.parts.filter(({ x, w }) => (w ?? now() - x) >= labelWidth(bar.label) + 6);
  return roomy.find((part) => part.kind === 'active' || part.kind === 'failedRun') ?? roomy[0];
}

/** The whole picture, except for what depends on the present moment. */
export function pictureOf(lane: Lane, domain: Domain, width: number, payloads: string[] = []): Picture {
  const at = scale(domain, width);
  const label = (v: number) => shortened(visible(payloadLabel(payloads, v)), LABEL_COLUMNS_MAX);
  return {
    bars: barsOf(lane.jobs, at, domain, label),
    marks: domain.real ? realMarksOf(lane, at, domain, label) : marksOf(lane, at, domain, label),
    bands: bandsOf(lane.keys, at, domain),
    resets: [
      ...new Set(
        ttlResets(lane)
          .filter((t) => t >= domain.from)
          .map((t) => Math.round(at(t))),
      ),
    ],
  };
}

/** The new picture, with the old object for everything that looks as before, so that only changes are drawn again. */
export function steady(before: Picture | undefined, picture: Picture): Picture {
  if (!before) return picture;
  const keep = <T>(old: T[], fresh: T[]) =>
    fresh.map((one, i) => (old[i] !== undefined && same(old[i], one) ? old[i] : one));
  return {
    bars: keep(before.bars, picture.bars),
    marks: keep(before.marks, picture.marks),
    bands: keep(before.bands, picture.bands),
    resets: picture.resets,
  };
}

function same(a: unknown, b: unknown): boolean {
  if (a === b) return true;
  if (typeof a !== 'object' || typeof b !== 'object' || a === null || b === null) return false;
  const [left, right] = [Object.entries(a), b as Record<string, unknown>];
  return left.length === Object.keys(b).length && left.every(([name, value]) => same(value, right[name]));
}

function stretch(at: (t: number) => number, from: number, to: number | null, min = BAR_MIN_PX): Stretch {
  return { x: at(from), w: to === null ? null : Math.max(min, at(to) - at(from)) };
}

/**
 * Returns a filter for the intervals of a real history, in time order. It drops those after the domain, and those that would be
 * drawn on top of the previous one of their kind, so that the size of the picture does not depend on the number of adds.
 */
function thinner(domain: Domain, at: (t: number) => number) {
  const ends = new Map<string, number>();
  return (from: number, to: number | null | undefined, kind = '') => {
    if (!domain.real) return true;
    const end = at(to ?? domain.to);
    if (from > domain.to || (end - at(from) < BAR_MIN_PX && Math.abs(end - (ends.get(kind) ?? Infinity)) < BAR_MIN_PX))
      return false;
    ends.set(kind, end);
    return true;
  };
}

function barsOf(jobs: LaneJob[], at: (t: number) => number, domain: Domain, label: (v: number) => string): Bar[] {
  const inView = jobs
    .map((job, index) => ({ job, index, place: stretch(at, job.spans[0]?.from ?? 0, job.end?.t ?? null) }))
    .filter(({ job }) => job.end === null || job.end.t >= domain.from);
  const isDistinct = thinner(domain, at);
  const shown = inView.filter(({ job }) => isDistinct(job.spans[0]?.from ?? 0, job.end?.t, job.end?.how));
  // A real job that was replaced at once is drawn only as its strike, so that many of them form one line.
  const isSliver = ({ job, place }: (typeof shown)[number]) =>
    domain.real && job.end?.how === 'removed' && place.w === BAR_MIN_PX;
  const rows = packed(shown.map((one) => (isSliver(one) ? { ...one.place, w: -GAP_PX } : one.place)));
  if (domain.real) rows.count = Math.min(rows.count, REAL_ROWS_MAX);
  const height = Math.min(ROW_MAX_PX, JOBS_PX / Math.max(1, rows.count));
  return shown.map(({ job, index, place }, n) => ({
    ...place,
    job: index,
    v: job.v,
    y: ADDS_PX + Math.min(rows.of[n]!, rows.count - 1) * height,
    h: height - GAP_PX,
    label: label(job.v),
    parts: (isSliver(shown[n]!) ? [] : spansOf(job))
      .filter(({ from, to }) => !domain.real || (from <= domain.to && (to ?? Infinity) >= domain.from))
      .flatMap((span) => partsOf(span, at)),
    end: job.end?.how ?? null,
  }));
}

function partsOf({ state, from, to, workerGone }: DrawnSpan, at: (t: number) => number): BarPart[] {
  const part = (a: number, b: number | null, kind: BarPart['kind']) => ({ ...stretch(at, a, b, 1), kind });
  if (workerGone === null) return [part(from, to, state)];
  return [part(from, workerGone, state), part(workerGone, to, 'lost')];
}

/** Puts each stretch into the first row in which it touches no other; an open one keeps its row to itself. */
export function packed(stretches: Stretch[]): { of: number[]; count: number } {
  const ends: number[] = [];
  const of = stretches.map(({ x, w }) => {
    const free = ends.findIndex((end) => end + GAP_PX <= x);
    const row = free === -1 ? ends.length : free;
    ends[row] = w === null ? Infinity : x + w;
    return row;
  });
  return { of, count: ends.length };
}

function marksOf(lane: Lane, at: (t: number) => number, domain: Domain, label: (v: number) => string): Mark[] {
  const last: (Mark | undefined)[] = Array.from({ length: MARK_LEVELS });
  const iconEnd = (mark?: Mark) => (mark ? mark.x + MARK_PX : -Infinity);
  const labelEnd = (mark?: Mark) => iconEnd(mark) + (mark?.label ? labelWidth(mark.label) + GAP_PX : 0);
  return lane.adds.flatMap((add, index) => {
    if (add.t < domain.from) return [];
    const mark: Mark = { add: index, x: at(add.t), decision: add.decision, chip: add.chip, level: null, label: null };
    const free = last.findIndex((before) => labelEnd(before) <= mark.x);
    // Without a free level, the icon replaces an earlier label.
    const level = free === -1 ? last.findIndex((before) => iconEnd(before) <= mark.x) : free;
    if (level === -1) return [mark];
    if (free === -1) last[level]!.label = null;
    const text = label(add.v);
    const fits = iconEnd(mark) + labelWidth(text) <= at(domain.to) + EDGE_PX;
    return [(last[level] = { ...mark, level, label: fits ? text : null })];
  });
}

/** Gives icons and labels first to the newest add and those that created a job. The rest get the room that is left. */
function realMarksOf(lane: Lane, at: (t: number) => number, domain: Domain, label: (v: number) => string): Mark[] {
  const adds = lane.adds.map((add, index) => ({ ...add, index })).filter(({ t }) => t >= domain.from && t <= domain.to);
  const right = at(Infinity) + EDGE_PX;
  const isCrowded = adds.length > right / MARK_PX;
  const rank = ({ index, chip }: (typeof adds)[number]) =>
    index === adds.at(-1)?.index ? 1 : chip === 'created' ? 2 : 3;
  const taken: [number, number][][] = Array.from({ length: MARK_LEVELS }, () => []);
  // The ticks of the other adds take the lower level.
  if (isCrowded) taken[0]!.push([0, right]);
  const placed = new Map<number, Partial<Mark>>();
  for (const add of [...adds].sort((a, b) => rank(a) - rank(b))) {
    if (isCrowded && rank(add) === 3) break;
    const [x, text] = [at(add.t) - MARK_PX / 2, label(add.v)];
    const room = labelWidth(text) + 2 * GAP_PX;
    for (const side of isCrowded ? [room, -room] : [room, -room, 0]) {
      const [from, to] = [x + Math.min(side, 0), x + MARK_PX + Math.max(side, 0)];
      const level = taken.findIndex((others) => others.every(([a, b]) => b <= from || a >= to));
      if (level === -1 || from < 0 || to > right) continue;
      taken[level]!.push([from, to]);
      placed.set(add.index, { level, label: side ? text : null, isFlipped: side < 0 });
      break;
    }
  }
  const isDistinct = thinner(domain, at);
  return adds
    .filter(({ t, chip, index }) => isDistinct(t, t, chip) || placed.has(index))
    .map(({ index, t, decision, chip }) => ({
      add: index,
      x: at(t),
      decision,
      chip,
      level: null,
      label: null,
      ...placed.get(index),
    }));
}

function bandsOf(keys: LaneKey[], at: (t: number) => number, domain: Domain): Band[] {
  const isDistinct = thinner(domain, at);
  const shown = keys
    .map((key, index) => ({ key, index }))
    .filter(({ key }) => key.to === null || key.to >= domain.from)
    .filter(({ key }) => isDistinct(key.from, key.to));
  // One px is left between two holdings of the same key, so that a change of hands shows.
  const place = ({ from, to }: LaneKey) => {
    const { x, w } = stretch(at, from, to);
    return { x, w: w === null ? null : Math.max(BAR_MIN_PX, w - 1) };
  };
  const names = [...new Set(shown.map(({ key }) => `${key.queue}\n${key.key}`))];
  // Holdings of one key follow each other; only different keys at once need lines of their own.
  const overlap = names.length > 1 && packed(shown.map(({ key }) => place(key))).count > 1;
  const height = KEYS_PX / (overlap ? Math.min(names.length, BAND_ROWS) : 1);
  return shown.map(({ key, index }) => {
    const row = overlap ? names.indexOf(`${key.queue}\n${key.key}`) % BAND_ROWS : 0;
    const next = keys[index + 1];
    const { x, w } = place(key);
    // BullMQ's `replace` gives the key another owner, but keeps its TTL.
    const continues = w !== null && key.until !== null && next?.from === key.to && next.until === key.until;
    return {
      x,
      w: continues ? w + 1 : w,
      key: index,
      y: LANE_PX - KEYS_PX + row * height,
      h: Math.min(9, height - 1),
      idle: key.ownerEnded === null ? null : stretch(at, key.ownerEnded, key.to, 0),
      until: key.to === null && key.until !== null ? at(key.until) : null,
    };
  });
}

/** Something in a lane that can be pointed at. */
export interface Thing {
  kind: 'add' | 'job' | 'key';
  index: number;
  /** When it began, for the order of the arrow keys. */
  t: number;
}

/** Everything in a lane in order of time; at the same moment the add comes before what it made. */
export function thingsOf(lane: Lane): Thing[] {
  const kinds = ['add', 'job', 'key'] as const;
  const things: Thing[] = [
    ...lane.adds.map((add, index) => ({ kind: 'add' as const, index, t: add.t })),
    ...lane.jobs.map((job, index) => ({ kind: 'job' as const, index, t: job.spans[0]?.from ?? 0 })),
    ...lane.keys.map((key, index) => ({ kind: 'key' as const, index, t: key.from })),
  ];
  return things.sort((a, b) => a.t - b.t || kinds.indexOf(a.kind) - kinds.indexOf(b.kind) || a.index - b.index);
}

/** A job's life in words: `v3 in mail: waiting for 400ms, active for 1.2s, completed at 2.8s.` */
export function jobText(job: LaneJob, t: number, payloads: string[] = [], time = seconds): string {
  const spans = spansOf(job).map(({ state, from, to, workerGone }) => {
    const gone = workerGone === null ? '' : ` (worker crashed at ${seconds(workerGone)})`;
    return `${state === 'gone' ? 'unknown state' : state === 'retry' || state === 'failedRun' ? SHAPE_LABELS[state] : STATES[state].text} for ${took((to ?? t) - from)}${gone}`;
  });
  const end =
    job.end === null
      ? 'not finished yet'
      : job.end.how === 'unknown'
        ? 'outcome unknown'
        : `${job.end.how === 'failed' ? 'failed permanently' : job.end.how} at ${time(job.end.t)}`;
  return `${payloadName(payloads, job.v)} in ${visible(job.queue)}: ${spans.join(', ')}, ${end}.`;
}

/** Describes how long a key is held. `retained` marks a job ID that stays in use after its job has finished. */
export function keyText(key: LaneKey, payloads: string[] = [], retained = false, time = seconds): string {
  const held = `Key \`${key.key}\` in ${visible(key.queue)}: held by ${payloadName(payloads, key.v)} from ${time(key.from)}`;
  const to = key.to === null ? '' : ` to ${time(key.to)}`;
  const release = retained || key.ownerEnded !== null ? ' until the job is removed' : ' until the job finishes';
  const window = key.until === null ? release : ` until its TTL expires at ${time(key.until)}`;
  const idle = key.ownerEnded === null ? '' : `, even though the job finished at ${time(key.ownerEnded)}`;
  return `${held}${to}${key.to === null ? `${window}${idle}` : idle}.`;
}

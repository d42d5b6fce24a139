// Draws a run as an SVG image for slides. The image has no style sheet, script or external reference, and always uses the
// light theme, so it looks the same in every program that opens it.
import type { PlayRun } from '../bindings/PlayRun';
import { ICONS } from '../lib/icons';
import { CHIPS, type Word } from '../lib/words';
import { answerOf, legendOf, quoted } from './labels';
import {
  ADDS_PX,
  axisOf,
  domainOf,
  labelled,
  labelWidth,
  KEYS_PX,
  LANE_PX,
  pictureOf,
  ROW_LABELS,
  ROW_LABELS_PX,
  scale,
} from './layout';
import type { Band, Bar, Domain, Mark, Stretch } from './layout';
import { Column, element, escaped, text, type Attributes } from './svg';

const WIDTH = 1280;
/** 16:9. Long text makes the image taller. */
const MIN_HEIGHT = 720;
const MARGIN = 40;
const TEXT_WIDTH = WIDTH - 2 * MARGIN;
const HEAD_WIDTH = 210;
const RESULT_WIDTH = 260;
const GAP = 20;
/** Timelines are laid out as on the screen, and then enlarged by this factor. */
const ZOOM = 1.4;
const TIMELINE_X = MARGIN + HEAD_WIDTH + ROW_LABELS_PX * ZOOM;
const RESULT_X = WIDTH - MARGIN - RESULT_WIDTH;
const TIMELINE_WIDTH = (RESULT_X - GAP - TIMELINE_X) / ZOOM;

/** The light theme's tokens, by their names in `styles/tokens.css`. */
export const COLORS = {
  bg1: '#fff',
  line2: '#d1d5dc',
  ctl: '#7b8492',
  text: '#14181f',
  text2: '#434c59',
  accent: '#0a61b8',
  ok: '#116e3c',
  warn: '#915000',
  danger: '#b8231e',
  dedup: '#6b3fc9',
  'warn-fill': '#f2a516',
  'dedup-fill': '#966cf0',
};
const SHAPES = {
  waiting: { fill: 'none', stroke: COLORS.ctl },
  retry: { fill: 'none', stroke: COLORS.danger, 'stroke-dasharray': '3 2' },
  delayed: { fill: 'none', stroke: COLORS.warn, 'stroke-dasharray': '3 2' },
  active: { fill: COLORS.accent, stroke: COLORS.accent },
  failedRun: { fill: COLORS.danger, stroke: COLORS.danger },
  reset: { fill: COLORS.text, width: 2 },
  lost: { fill: COLORS.accent, 'fill-opacity': 0.2, stroke: COLORS.accent },
  key: { fill: COLORS['dedup-fill'], 'fill-opacity': 0.85 },
  idle: { fill: COLORS['dedup-fill'], 'fill-opacity': 0.38 },
} satisfies Record<string, Attributes>;
const HIGHLIGHT = { fill: COLORS['warn-fill'], 'fill-opacity': 0.22 };
const RED_LINE = { stroke: COLORS.danger, 'stroke-width': 1.5, fill: 'none' };

/** Returns the SVG document for a run that has reached time `t`. */
export function slideOf(run: PlayRun, t: number): string {
  const domain = domainOf(run);
  const heading = new Column(MARGIN, 24, TEXT_WIDTH).add(run.scenario.title, 26, COLORS.text, true);
  for (const line of run.scenario.text) heading.add(quoted(line), 18, COLORS.text2);
  const parts = [heading.markup, axis(domain, heading.y + 18)];
  let y = heading.y + 26;
  for (const [index, lane] of run.lanes.entries()) {
    const head = new Column(MARGIN, y + 12, HEAD_WIDTH);
    head.add(lane.title, 22, COLORS.text, true);
    for (const option of lane.options.split(', ')) head.add(option, 15, COLORS.text2);
    const result = new Column(RESULT_X, y + 12, RESULT_WIDTH);
    result.add(lane.figures.ran, 22, COLORS.text, true).add(lane.figures.counts, 15, COLORS.text2);
    if (lane.caption) result.add(quoted(lane.caption), 15, COLORS.text);
    const transform = `translate(${TIMELINE_X} ${y + 6}) scale(${ZOOM})`;
    const picture = element('g', { transform, 'font-size': 11 }, timeline(run, index, domain, t));
    parts.push(rule(y), head.markup, picture, result.markup);
    y = Math.max(y + LANE_PX * ZOOM + 12, head.y, result.y);
  }
  const notes = new Column(MARGIN, y + 42, TEXT_WIDTH);
  for (const line of answerOf(run)) notes.add(quoted(line), 17, COLORS.text);
  const height = Math.max(MIN_HEIGHT, Math.ceil(notes.y + 16));
  const root = { xmlns: 'http://www.w3.org/2000/svg', width: WIDTH, height, viewBox: `0 0 ${WIDTH} ${height}` };
  return element(
    'svg',
    { ...root, role: 'img', 'font-family': 'Inter, Helvetica, Arial, sans-serif' },
    element('title', {}, escaped(run.scenario.title)),
    element('rect', { width: WIDTH, height, fill: COLORS.bg1 }),
    ...[...parts, rule(y), legend(run, y + 12), notes.markup],
  );
}

const rule = (y: number) => element('line', { x1: MARGIN, x2: WIDTH - MARGIN, y1: y, y2: y, stroke: COLORS.line2 });
const colorOf = ({ color }: Word) => COLORS[color as keyof typeof COLORS];

function axis(domain: Domain, y: number): string {
  const style = { y, 'font-size': 13, fill: COLORS.text2, 'text-anchor': 'middle' };
  const ticks = axisOf(domain, TIMELINE_WIDTH);
  return ticks.map(({ x, label, labelX }) => text(label, { x: TIMELINE_X + (labelX ?? x) * ZOOM, ...style })).join('');
}

function timeline(run: PlayRun, index: number, domain: Domain, t: number): string {
  const { bars, marks, bands, resets } = pictureOf(run.lanes[index]!, domain, TIMELINE_WIDTH, run.scenario.payloads);
  const at = scale(domain, TIMELINE_WIDTH);
  const highlights = run.differences
    .filter(({ lanes }) => lanes.includes(index))
    .map(({ t }) => element('rect', { x: at(t) - 8, width: 16, height: LANE_PX - 4, rx: 4, ...HIGHLIGHT }));
  return [
    ...highlights,
    ...marks.map(mark),
    ...bands.map((one) => band(one, at(t))),
    ...bars.map((one) => bar(one, at(t))),
    ...resets.map((x) => element('rect', { x: x - 1, y: LANE_PX - KEYS_PX - 2, height: 13, ...SHAPES.reset })),
    ...ROW_LABELS.map(([label, y]) => text(label, { x: -2, y, 'text-anchor': 'end', fill: COLORS.text2 })),
  ].join('');
}

/** Returns the position of an interval. One that is still open ends at `now`. */
const extent = ({ x, w }: Stretch, now: number) => ({ x, width: Math.max(1, w ?? now - x) });

function icon(word: Word, x: number, y: number, size: number): string {
  const stroke = { stroke: colorOf(word), 'stroke-width': word.icon === 'dots' ? 3 : 2, 'stroke-linecap': 'round' };
  const transform = `translate(${x.toFixed(1)} ${y.toFixed(1)}) scale(${size / 16})`;
  return element('path', { d: ICONS[word.icon], transform, fill: 'none', ...stroke });
}

function mark({ x, level, chip, label, isFlipped }: Mark): string {
  const color = colorOf(CHIPS[chip]);
  const y = ADDS_PX - 1 - (level ?? 0) * 13;
  const stem = element('line', {
    x1: x,
    x2: x,
    y1: ADDS_PX - 1,
    y2: LANE_PX - 7,
    stroke: color,
    'stroke-opacity': 0.3,
  });
  if (level === null) return stem;
  return (
    stem +
    icon(CHIPS[chip], x - 6, y - 12, 12) +
    (label ? text(label, { x: isFlipped ? x - 8 - labelWidth(label) : x + 8, y: y - 2, fill: color }) : '')
  );
}

function band(one: Band, now: number): string {
  const row = { y: one.y, height: one.h };
  const held = element('rect', { ...extent(one, now), ...row, ...SHAPES.key });
  if (!one.idle) return held;
  return held + element('rect', { ...extent(one.idle, now), ...row, fill: COLORS.bg1, 'fill-opacity': 0.55 });
}

function bar(one: Bar, now: number): string {
  const parts = one.parts.map((part) => {
    const shape = part.kind in SHAPES ? SHAPES[part.kind as keyof typeof SHAPES] : SHAPES.waiting;
    return element('rect', { ...extent(part, now), y: one.y + 0.5, height: Math.max(2, one.h - 1), rx: 2, ...shape });
  });
  const labelPart = labelled(one, () => now);
  const [end, middle] = [one.x + extent(one, now).width, one.y + one.h / 2];
  if (labelPart) {
    const fill = labelPart.kind === 'active' || labelPart.kind === 'failedRun' ? COLORS.bg1 : COLORS.text;
    parts.push(text(one.label, { x: labelPart.x + 4, y: middle + 4, fill }));
  }
  if (one.end === 'removed') {
    const x1 = labelPart ? Math.min(labelPart.x + 7 + labelWidth(one.label), end - 3) : one.x - 2;
    parts.push(element('line', { x1, x2: end + 2, y1: middle, y2: middle, ...RED_LINE }));
  }
  return parts.join('');
}

/** Draws a legend of the symbols that occur in the run. */
function legend({ lanes, scenario }: PlayRun, y: number): string {
  const { words, shapes } = legendOf(lanes);
  let x = MARGIN;
  let markup = '';
  const add = (label: string, symbol: string) => {
    markup += symbol + text(label, { x: x + 21, y: y + 13, 'font-size': 13, fill: COLORS.text2 });
    x += 42 + label.length * 7;
  };
  for (const word of words) add(word.text, icon(word, x, y, 16));
  for (const [id, label] of shapes) {
    if (id === 'removed') add(label, element('line', { x1: x, x2: x + 16, y1: y + 8, y2: y + 8, ...RED_LINE }));
    else
      add(label, element('rect', { x, y: y + 3, width: 16, height: 10, rx: 2, ...SHAPES[id as keyof typeof SHAPES] }));
  }
  if (scenario.recording) add('(not to scale)', '');
  return markup;
}

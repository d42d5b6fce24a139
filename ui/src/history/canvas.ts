// Draws a chart's axes and series with uPlot. Everything that follows the pointer is HTML, so the canvas is redrawn only when its
// data, size or theme changes.
import './validLocale';
import uPlot from 'uplot';
import 'uplot/dist/uPlot.min.css';
import { shortDate, timeOfDay } from '../lib/calendar';
import { formatTick, type ChartData, type ChartSpec, type Series } from './chartModel';
import type { TimeRange } from './periods';

/** The space around the plot area, in pixels. The axes are drawn in it. */
export const MARGIN = { top: 22, right: 16, bottom: 22, left: 46 };

const FONT = "11px 'Inter Variable', system-ui, sans-serif";
const [MINUTE, HOUR, DAY] = [60_000, 3_600_000, 86_400_000];
const TIME_STEPS = [1, 2, 5, 10, 15, 30]
  .map((minutes) => minutes * MINUTE)
  .concat([1, 2, 3, 6, 12].map((hours) => hours * HOUR))
  .concat([1, 2, 3, 5, 7, 10, 15].map((days) => days * DAY));

export interface Drawing extends ChartData {
  range: TimeRange;
  utc: boolean;
}

const token = (name: string): string => getComputedStyle(document.documentElement).getPropertyValue(`--${name}`).trim();
const colorOf = ({ tone }: Series): string => token(tone === 'gray' ? 'ctl' : `${tone}-fill`);

/** Returns the values that have a gap on both sides, which a line cannot show. */
function isolatedPoints(plot: uPlot, series: number): number[] | null {
  const values = plot.data[series] ?? [];
  const has = (index: number): boolean => typeof values[index] === 'number';
  const isolated = [...Array(values.length).keys()].filter((index) => has(index) && !has(index - 1) && !has(index + 1));
  return isolated.length > 0 ? isolated : null;
}

/** Builds bars that stand on those of the next column, aligned to whole pixels so that narrow ones stay sharp. */
function stackedBars(isLowest: boolean): uPlot.Series.PathBuilder {
  return (plot, series) => {
    const [fill, tops] = [new Path2D(), plot.data[series] ?? []];
    const step = plot.bbox.width / tops.length;
    const xOf = (index: number): number => Math.round(plot.bbox.left + index * step);
    const yOf = (value: number): number => Math.round(plot.valToPos(value, 'y', true));
    for (let index = 0; index < tops.length; index += 1) {
      const [top, bottom] = [tops[index] ?? 0, isLowest ? 0 : (plot.data[series + 1]?.[index] ?? 0)];
      const width = xOf(index + 1) - xOf(index) - Math.floor(step / 3);
      const height = Math.max(1, yOf(bottom) - yOf(top));
      if (top > bottom) fill.rect(xOf(index), yOf(bottom) - height, width, height);
    }
    return { fill, stroke: null };
  };
}

function seriesOptions(spec: ChartSpec, series: Series): uPlot.Series {
  const color = (): string => colorOf(series);
  if (spec.kind === 'bars') {
    return { width: 0, fill: color, paths: stackedBars(series === spec.series[0]), points: { show: false } };
  }
  return {
    width: 1.6,
    stroke: color,
    fill: spec.kind === 'area' ? () => `${color()}24` : undefined,
    points: { show: false, filter: isolatedPoints, size: 4, width: 0, fill: color },
  };
}

export class ChartCanvas {
  private readonly plot: uPlot;
  private readonly themeObserver = new MutationObserver(() => this.plot.redraw());
  private readonly sizeObserver: ResizeObserver;

  constructor(
    element: HTMLElement,
    spec: ChartSpec,
    private drawing: Drawing,
  ) {
    const size = (): { width: number; height: number } => ({
      width: element.clientWidth,
      height: element.clientHeight,
    });
    this.plot = new uPlot({ ...size(), ...this.options(spec) }, this.columns(), element);
    this.sizeObserver = new ResizeObserver(() => {
      const { width, height } = size();
      if (width > 0 && (width !== this.plot.width || height !== this.plot.height)) this.plot.setSize({ width, height });
    });
    this.sizeObserver.observe(element);
    this.themeObserver.observe(document.documentElement, { attributeFilter: ['data-theme'] });
    if (!document.fonts.check(FONT)) void document.fonts.load(FONT).then(() => this.plot.redraw());
  }

  update(drawing: Drawing): void {
    if (drawing === this.drawing) return;
    this.drawing = drawing;
    this.plot.setData(this.columns());
    this.plot.redraw(false, true);
  }

  destroy(): void {
    this.sizeObserver.disconnect();
    this.themeObserver.disconnect();
    this.plot.destroy();
  }

  /** The series are drawn last to first, so that the first one is on top. */
  private columns(): uPlot.AlignedData {
    return [this.drawing.times, ...[...this.drawing.columns].reverse(), this.drawing.previous];
  }

  private timeLabel(at: number, step: number): string {
    const time = timeOfDay(at, this.drawing.utc);
    return step >= DAY || time === '00:00' ? shortDate(at, this.drawing.utc) : time;
  }

  private options(spec: ChartSpec): Omit<uPlot.Options, 'width' | 'height'> {
    const axis: uPlot.Axis = { font: FONT, stroke: () => token('text3'), ticks: { show: false }, gap: 6 };
    return {
      ms: 1,
      tzDate: (at) => (this.drawing.utc ? uPlot.tzDate(new Date(at), 'Etc/UTC') : new Date(at)),
      padding: [MARGIN.top, MARGIN.right, 0, 0],
      legend: { show: false },
      cursor: { show: false },
      select: { show: false, left: 0, top: 0, width: 0, height: 0 },
      scales: {
        x: { range: () => [this.drawing.range.from, this.drawing.range.to] },
        y: { range: () => [0, this.drawing.ticks.at(-1) ?? 1] },
      },
      axes: [
        {
          ...axis,
          size: MARGIN.bottom,
          space: 56,
          incrs: TIME_STEPS,
          grid: { show: false },
          values: (_plot, ticks, _axis, _space, step) => ticks.map((at) => this.timeLabel(at, step)),
        },
        {
          ...axis,
          size: MARGIN.left,
          space: 1,
          grid: { stroke: () => token('line'), width: 1 },
          splits: () => this.drawing.ticks,
          values: (_plot, ticks) => ticks.map((value) => formatTick(spec, value)),
        },
      ],
      series: [
        {},
        ...spec.series.map((series) => seriesOptions(spec, series)).reverse(),
        {
          width: 1,
          dash: [2, 3].map((px) => px * devicePixelRatio),
          stroke: () => token('text2'),
          points: { show: false },
        },
      ],
    };
  }
}

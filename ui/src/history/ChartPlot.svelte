<!-- @component A chart's plot. The pointer or the arrow keys show an interval's values, and dragging or Shift selects a range. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { HistoryView } from '../bindings/HistoryView';
  import { settings } from '../lib/settings.svelte';
  import { bandLabels } from './bands';
  import { ChartCanvas, MARGIN } from './canvas';
  import ChartBands from './ChartBands.svelte';
  import { chartData, titleOf, type ChartSpec } from './chartModel';
  import ChartTooltip from './ChartTooltip.svelte';
  import { rangeOf, type TimeRange } from './periods';
  import { chartSummary, readoutAt, readoutText } from './readout';

  interface Props {
    spec: ChartSpec;
    view: HistoryView;
    /** Whether to draw the previous period too. */
    compare: boolean;
    allQueues: boolean;
    selected: TimeRange | null;
    /** The interval at the crosshair, which all charts share. */
    cursor: { chart: string; index: number } | null;
    onselect: (range: TimeRange | null) => void;
  }
  let { spec, view, compare, allQueues, selected, cursor = $bindable(), onselect }: Props = $props();

  const id = $props.id();
  const INSET = `${MARGIN.top}px ${MARGIN.right}px ${MARGIN.bottom}px ${MARGIN.left}px`;

  let host = $state<HTMLElement>();
  let plot = $state<HTMLElement>();
  let canvas: ChartCanvas | undefined;
  let plotWidth = $state(0);
  /** The start of the interval in which the selection began. */
  let anchor = $state<number | null>(null);
  let dragging = $state(false);

  const utc = $derived(settings.times === 'utc');
  const last = $derived(view.points.length - 1);
  const drawing = $derived({ ...chartData(spec, view, compare), range: rangeOf(view), utc });
  const ownIndex = $derived(cursor?.chart === spec.id ? Math.min(cursor.index, last) : null);
  const readout = $derived(readoutAt(spec, view, ownIndex ?? last, { compare, utc }));
  const labels = $derived(spec.kind === 'area' ? bandLabels(view.alerts, drawing.range, plotWidth, allQueues) : []);
  const cursorX = $derived(cursor && ((Math.min(cursor.index, last) + 0.5) / (last + 1)) * plotWidth);

  $effect(() => {
    const element = host;
    if (!element) return;
    const created = untrack(() => new ChartCanvas(element, spec, drawing));
    canvas = created;
    return () => created.destroy();
  });
  $effect(() => {
    const current = drawing;
    canvas?.update(current);
  });

  const startOf = (index: number): number => view.total.at + index * view.stepMs;

  function rangeTo(index: number): TimeRange {
    const ends = [anchor ?? startOf(index), startOf(index)];
    return { from: Math.min(...ends), to: Math.max(...ends) + view.stepMs };
  }

  function moveTo(wanted: number): number {
    const index = Math.max(0, Math.min(last, wanted));
    if (index !== ownIndex) cursor = { chart: spec.id, index };
    return index;
  }

  function follow(event: PointerEvent & { currentTarget: Element }): number {
    const box = event.currentTarget.getBoundingClientRect();
    return moveTo(Math.floor(((event.clientX - box.left) / box.width) * (last + 1)));
  }

  function startDrag(event: PointerEvent & { currentTarget: Element }): void {
    if (event.button !== 0) return;
    event.currentTarget.setPointerCapture(event.pointerId);
    anchor = startOf(follow(event));
    dragging = true;
  }

  function leave(): void {
    if (ownIndex !== null) cursor = null;
    anchor = null;
  }

  function keydown(event: KeyboardEvent): void {
    if (event.altKey || event.ctrlKey || event.metaKey) return;
    const current = ownIndex ?? last;
    const step = { ArrowLeft: -1, ArrowRight: 1, PageDown: -10, PageUp: 10, Home: -last, End: last }[event.key];
    if (step !== undefined) {
      anchor = event.shiftKey ? (anchor ?? startOf(current)) : null;
      const index = moveTo(current + step);
      if (event.shiftKey) onselect(rangeTo(index));
    } else if (event.key === 'Enter') onselect(rangeTo(current));
    else if (event.key === 'Escape') {
      leave();
      dragging = false;
      onselect(null);
    } else return;
    event.preventDefault();
  }
</script>

<div class="chart">
  <div class="layer" style:inset={INSET} aria-hidden="true">
    <ChartBands {spec} {view} selected={dragging && ownIndex !== null ? rangeTo(ownIndex) : selected} />
  </div>
  <div class="layer canvas" aria-hidden="true" bind:this={host}></div>
  <div
    class="layer plot"
    style:inset={INSET}
    role="slider"
    tabindex="0"
    aria-label={titleOf(spec, view.stepMs)}
    aria-describedby={id}
    aria-valuemin={0}
    aria-valuemax={last}
    aria-valuenow={ownIndex ?? last}
    aria-valuetext={readoutText(readout)}
    data-testid="history.plot"
    bind:this={plot}
    bind:clientWidth={plotWidth}
    onkeydown={keydown}
    onfocus={() => moveTo(ownIndex ?? last)}
    onblur={leave}
    onpointerleave={leave}
    onpointermove={follow}
    onpointerdown={startDrag}
    onpointerup={(event) => dragging && onselect(rangeTo(follow(event)))}
    onlostpointercapture={() => (dragging = false)}
  >
    {#each labels as { text, tone, left, width }, index (index)}
      <span class="label" style:left="{left}px" style:width="{width}px" data-testid="history.bandLabel">
        <span class="badge solid tone-{tone}">{text}</span>
      </span>
    {/each}
    {#if cursor && cursorX !== null}
      {const index = $derived(cursor.index)}
      <div class="crosshair" style:left="{cursorX}px">
        {#each spec.kind === 'bars' ? [] : spec.series as { metric, tone }, column (metric)}
          {const value = $derived(drawing.columns[column]?.[index] ?? null)}
          {#if value !== null}
            <i class="dot tone-{tone}" style:bottom="{(value / (drawing.ticks.at(-1) ?? 1)) * 100}%"></i>
          {/if}
        {/each}
      </div>
      {#if ownIndex !== null && plot}<ChartTooltip {readout} x={cursorX} {plot} />{/if}
    {/if}
  </div>
  <p {id} hidden>
    {chartSummary(spec, view, utc)} Use the arrow keys to read each interval, and hold Shift to select a range.
  </p>
</div>

<style>
  .chart {
    position: relative;
    flex: 1;
    min-height: var(--plot-height);
  }
  .layer {
    position: absolute;
  }
  .canvas {
    inset: 0;
    overflow: hidden;
  }
  .plot {
    outline-offset: 2px;
    cursor: crosshair;
    touch-action: pan-y;
    -webkit-user-select: none;
    user-select: none;
  }
  .label {
    position: absolute;
    top: -27px;
    display: flex;
    justify-content: center;
    pointer-events: none;
  }
  .crosshair {
    position: absolute;
    height: 100%;
    border-left: 1px dashed var(--text3);
    pointer-events: none;
  }
  .dot {
    position: absolute;
    margin: 0 0 -4px -4.5px;
    box-shadow: 0 0 0 2px var(--bg1);
  }
</style>

<!-- @component One chart of the history, with the period before as a dotted line. Dragging over it, or the arrow keys, choose a time. -->
<script lang="ts">
  import type { HistoryView } from '../bindings/HistoryView';
  import { count, perPeriod, took } from '../lib/format';
  import { settings } from '../lib/settings.svelte';
  import { bars, line, reach, toMinute, type ChartSpec, type TimeSpan } from './charts';

  interface Props {
    spec: ChartSpec;
    view: HistoryView;
    chosen: TimeSpan | null;
    /** The step that is pointed at, in all charts. */
    pointed: number | null;
    onchoose: (time: TimeSpan) => void;
  }
  let { spec, view, chosen, pointed = $bindable(), onchoose }: Props = $props();

  /** The step at which the choice began. */
  let anchor = $state(0);
  let dragging = $state(false);

  const steps = $derived(view.points.length);
  const before = $derived(view.before.map((point) => reach(spec, point)));
  const top = $derived(Math.max(...[...view.points, ...view.before].map((point) => reach(spec, point) ?? 0)));
  const told = $derived(view.points[pointed ?? -1] ?? view.total);
  const toldBefore = $derived(view.before[pointed ?? -1] ?? view.totalBefore);
  const marked = $derived(dragging ? upTo(pointed ?? anchor) : chosen);

  const moment = (step: number) => view.total.at + step * view.stepMs;
  const time = (step: number) => toMinute(moment(step), view.now, settings.times === 'utc');
  const text = (value: number | null) => (value === null ? '–' : spec.kind === 'counts' ? count(value) : took(value));
  const within = (step: number) => Math.max(0, Math.min(steps - 1, step));

  function upTo(step: number): TimeSpan {
    return { from: moment(Math.min(anchor, step)), to: moment(Math.max(anchor, step) + 1) };
  }

  function point(event: PointerEvent & { currentTarget: Element }): number {
    const box = event.currentTarget.getBoundingClientRect();
    return (pointed = within(Math.floor(((event.clientX - box.left) / box.width) * steps)));
  }

  function keydown(event: KeyboardEvent) {
    const by = { ArrowLeft: -1, ArrowRight: 1, Home: -steps, End: steps }[event.key];
    if (by === undefined) return;
    event.preventDefault();
    const step = within((pointed ?? steps) + by);
    if (!event.shiftKey || pointed === null) anchor = step;
    pointed = step;
    onchoose(upTo(step));
  }
</script>

<section class={spec.kind} data-testid="history.{spec.id}">
  <header>
    <h2>{spec.title}</h2>
    <span class="t3 num">
      {#if pointed !== null}at {time(pointed)}
      {:else if top > 0}peak: {spec.kind === 'counts' ? perPeriod(top, view.stepMs) : text(top)}{/if}
    </span>
  </header>
  <div
    class="plot"
    role="slider"
    tabindex="0"
    aria-label="{spec.title}: use the arrow keys to select a time, and hold Shift to select a range"
    aria-valuemin={0}
    aria-valuemax={steps - 1}
    aria-valuenow={pointed ?? steps - 1}
    aria-valuetext="{time(pointed ?? 0)}: {spec.series.map((one) => `${one.label} ${text(told[one.of])}`).join(', ')}"
    data-testid="history.plot"
    onkeydown={keydown}
    onblur={() => (pointed = null)}
    onpointerleave={() => (pointed = null)}
    onpointermove={point}
    onpointerdown={(event) => {
      event.currentTarget.setPointerCapture(event.pointerId);
      [anchor, dragging] = [point(event), true];
    }}
    onpointerup={(event) => dragging && onchoose(upTo(point(event)))}
    onlostpointercapture={() => (dragging = false)}
  >
    <svg viewBox="0 -3 {steps} 104" preserveAspectRatio="none" aria-hidden="true">
      {#if marked}
        <rect
          x={(marked.from - moment(0)) / view.stepMs}
          width={(marked.to - marked.from) / view.stepMs}
          y="-3"
          height="104"
          fill="var(--sel)"
        />
      {/if}
      {#if pointed !== null}<rect x={pointed} width="1" y="-3" height="104" fill="var(--line)" />{/if}
      {#each spec.series as { of, color }, at (of)}
        {#if spec.kind === 'counts'}<path d={bars(view.points, spec.series, at, top)} fill="var(--{color})" />
        {:else}<path
            class="line"
            d={line(
              view.points.map((one) => one[of]),
              top,
            )}
            stroke="var(--{color})"
          />{/if}
      {/each}
      <path class="line before" d={line(before, top)} />
    </svg>
  </div>
  <p class="axis t3 num">
    <span>{time(0)}</span>{#if spec.kind === 'counts'}<span>{time(steps / 2)}</span>{/if}<span>now</span>
  </p>
  <dl class="num">
    {#each spec.series as { of, label, color } (of)}
      <div style:border-color="var(--{color})">
        <dt class="t2">{label}</dt>
        <dd><b data-testid="history.{of}">{text(told[of])}</b></dd>
        <dd class="t3">previous: {text(toldBefore[of])}</dd>
      </div>
    {/each}
  </dl>
</section>

<style>
  section {
    grid-column: span 2;
    padding: 10px 12px;
    border: 1px solid var(--line);
    border-radius: 8px;
    background: var(--bg1);
  }
  .counts {
    grid-column: span 3;
  }
  header,
  .axis {
    display: flex;
    align-items: baseline;
    justify-content: space-between;
    font-size: 11px;
  }
  .axis :first-child,
  .axis :last-child {
    flex: 1;
    white-space: nowrap;
  }
  .axis :last-child {
    text-align: right;
  }
  h2 {
    font-size: 13px;
  }
  .plot {
    height: 64px;
    margin-top: 4px;
    border-bottom: 1px solid var(--ctl);
    cursor: crosshair;
    touch-action: pan-y;
    -webkit-user-select: none;
    user-select: none;
  }
  .counts .plot {
    height: 96px;
  }
  svg {
    display: block;
    width: 100%;
    height: 100%;
  }
  .line {
    fill: none;
    stroke-width: 1.5;
    vector-effect: non-scaling-stroke;
  }
  .before {
    stroke: var(--text2);
    stroke-width: 1;
    stroke-dasharray: 1 2;
  }
  dl {
    display: grid;
    grid-auto-columns: minmax(0, 1fr);
    grid-auto-flow: column;
    margin-top: 6px;
    font-size: 11px;
    line-height: 15px;
  }
  dl div {
    padding-left: 6px;
    border-left: 3px solid;
  }
  b {
    font-size: 12px;
  }
</style>

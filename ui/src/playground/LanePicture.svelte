<!-- @component The picture of a lane: jobs as bars, adds as marks above them, keys as bands below, and the moment as a line.
  One tab stop; the arrow keys go from thing to thing, and whoever is told shows the sentence. -->
<script lang="ts">
  import { ICONS } from '../lib/icons';
  import { CHIPS } from '../lib/words';
  import type { Tick } from './eventAxis';
  import type { Lane } from './labels';
  import {
    ADDS_PX,
    labelled,
    labelWidth,
    KEYS_PX,
    LANE_PX,
    pictureOf,
    reachOf,
    scale,
    steady,
    thingsOf,
    type Picture,
    type RealAxis,
    type Stretch,
    type Thing,
  } from './layout';

  interface Props {
    lane: Lane;
    /** Describes the lane for screen readers. */
    name: string;
    real?: RealAxis | undefined;

    at: number;
    /** The stretch of time that is shown, in ms. Two numbers, so that only a change of them draws all anew. */
    from: number;
    to: number;
    width: number;
    t: number;
    payloads: string[];
    /** The ticks of the time axis, where grid lines are drawn. */
    ticks: Tick[];
    /** The time at which this lane diverged from another. */
    divergedAt?: number | undefined;
    pointed: Thing | null;
    onpoint: (thing: Thing | null) => void;
    /** Up or down was pressed. */
    onleave?: (step: -1 | 1) => void;
  }
  let {
    lane,
    name,
    real,

    at,
    from,
    to,
    width,
    t,
    payloads,
    ticks,
    divergedAt,
    pointed,
    onpoint,
    onleave,
  }: Props = $props();

  let before: Picture | undefined;
  const picture = $derived.by(() => (before = steady(before, pictureOf(lane, { from, to, real }, width, payloads))));
  const now = $derived(scale({ from, to, real }, width)(t));
  // What is still open is drawn to the end of the picture and cut off at the moment: so a tick of the clock moves a few edges,
  // however many jobs there are.
  const edge = $derived(Math.max(now, reachOf(picture)));
  /** `width` is 0 until the lane has been measured, and SVG rejects a negative width. */
  const widthOf = ({ x, w }: Stretch) => Math.max(0, w ?? width - x);
  const things = $derived(thingsOf(lane));
  const STEPS: Record<string, number> = { ArrowLeft: -1, ArrowRight: 1, Home: -Infinity, End: Infinity };

  function is(kind: Thing['kind'], index: number): boolean {
    return pointed?.kind === kind && pointed.index === index;
  }

  function keydown(event: KeyboardEvent) {
    if (event.key === 'ArrowUp' || event.key === 'ArrowDown') onleave?.(event.key === 'ArrowUp' ? -1 : 1);
    else if (event.key === 'Escape' && pointed) onpoint(null);
    else {
      const step = STEPS[event.key];
      if (step === undefined || things.length === 0) return;
      const here = pointed ? things.findIndex((thing) => is(thing.kind, thing.index)) : step > 0 ? -1 : things.length;
      onpoint(things[Math.max(0, Math.min(things.length - 1, here + step))] ?? null);
    }
    event.preventDefault();
  }

  /** One listener for the whole picture; what can be pointed at says so in its markup. */
  function over(event: PointerEvent) {
    const [kind, index] =
      (event.target as Element).closest<SVGElement>('[data-thing]')?.dataset.thing?.split(':') ?? [];
    onpoint(things.find((thing) => thing.kind === kind && thing.index === Number(index)) ?? null);
  }
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex, a11y_no_noninteractive_element_interactions (arrow keys walk through it;
  the sentence is told by the status line, and the table says the same) -->
<div
  class="picture"
  tabindex="0"
  role="group"
  aria-roledescription="timeline"
  aria-label="{name} Use the arrow keys to move between adds, jobs and keys."
  data-testid="playground.picture"
  data-lane={at}
  onkeydown={keydown}
  onblur={() => onpoint(null)}
>
  <svg {width} height={LANE_PX} aria-hidden="true" onpointerover={over} onpointerleave={() => onpoint(null)}>
    <defs>
      <pattern id="lost-{at}" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)">
        <rect width="2.5" height="6" fill="var(--accent)" />
      </pattern>
      <clipPath id="past-{at}"><rect width={edge} height={LANE_PX} /></clipPath>
      <clipPath id="coming-{at}"><rect x={edge} width={Math.max(0, width - edge)} height={LANE_PX} /></clipPath>
    </defs>
    <path
      class="grid"
      d={ticks
        .filter((tick) => !tick.isPause)
        .map(({ x }) => `M${Math.round(x) + 0.5} -4V${LANE_PX + 4}`)
        .join('')}
    />
    {#if divergedAt !== undefined && divergedAt >= from}
      <rect
        class="diverged"
        data-testid="playground.diverged"
        x={scale({ from, to, real }, width)(divergedAt) - 8}
        y={ADDS_PX}
        width="16"
        height={LANE_PX - ADDS_PX}
        rx="4"
      />
    {/if}
    {#each picture.marks as mark (mark.add)}
      <line
        class={['moment', { on: is('add', mark.add) || (real && mark.level === null) }]}
        style:color="var(--{CHIPS[mark.chip].color})"
        x1={mark.x}
        x2={mark.x}
        y1={mark.level === null ? ADDS_PX - 6 : ADDS_PX - 1 - (real ? mark.level * 13 : 0)}
        y2={real && mark.level === null ? ADDS_PX - 1 : LANE_PX}
      />
    {/each}
    <g clip-path="url(#coming-{at})">
      {#each picture.bands.filter((band) => band.until !== null) as band (band.key)}
        <g class={{ on: is('key', band.key) }} data-thing="key:{band.key}">
          <rect
            class="tail"
            x={band.x}
            y={band.y + 0.5}
            width={Math.max(0, (band.until ?? 0) - band.x)}
            height={band.h - 1}
            rx="1.5"
          />
        </g>
      {/each}
    </g>
    <g clip-path="url(#past-{at})">
      {#each picture.bands as band (band.key)}
        <g class={['band', { on: is('key', band.key) }]} data-thing="key:{band.key}">
          <rect class="held" x={band.x} y={band.y} width={widthOf(band)} height={band.h} />
          {#if band.idle}
            <rect class="idle" x={band.idle.x} y={band.y} width={widthOf(band.idle)} height={band.h} />
          {/if}
        </g>
      {/each}
      {#each picture.bars as bar (bar.job)}
        {const label = $derived(labelled(bar, () => now))}
        <g
          class={[`job ${bar.end ?? 'open'}`, { on: is('job', bar.job) }]}
          data-testid="playground.job"
          data-v={bar.v}
          data-end={bar.end}
          data-thing="job:{bar.job}"
        >
          {#each bar.parts as part, i (i)}
            <rect
              class={part.kind}
              x={part.x + 0.5}
              y={bar.y + 0.5}
              width={Math.max(1, widthOf(part) - 1)}
              height={Math.max(2, bar.h - 1)}
              rx="2"
              style:fill={part.kind === 'lost' ? `url(#lost-${at})` : undefined}
            />
          {/each}
          {#if bar.end === 'removed'}
            <line
              class="strike"
              x1={label ? Math.min(label.x + 7 + labelWidth(bar.label), bar.x + widthOf(bar) - 3) : bar.x - 2}
              x2={bar.x + widthOf(bar) + 2}
              y1={bar.y + bar.h / 2}
              y2={bar.y + bar.h / 2}
            />
          {/if}
          {#if label}
            <text class={label.kind} x={label.x + 4} y={bar.y + bar.h / 2 + 4}>{bar.label}</text>
          {/if}
        </g>
      {/each}
    </g>
    {#each ticks.filter((tick) => tick.isPause) as { x }, i (i)}
      {const d = $derived(`M${x - 2} ${ADDS_PX - 3}${'l4 5l-4 5'.repeat(6)}`)}
      <g class="pause" data-testid="playground.pause"><path {d} /><path {d} /></g>
    {/each}
    {#each picture.resets as x (x)}
      <path class="reset" data-testid="playground.ttlReset" d="M{x} {LANE_PX - KEYS_PX - 2}v13" />
    {/each}
    {#each picture.marks as mark (mark.add)}
      <g
        class={['mark', { on: is('add', mark.add) }]}
        style:color="var(--{CHIPS[mark.chip].color})"
        data-testid="playground.add-mark"
        data-decision={mark.decision}
        data-thing="add:{mark.add}"
      >
        {#if mark.level !== null}
          <g transform="translate({mark.x - 6} {ADDS_PX - 13 - mark.level * 13}) scale(0.75)">
            <rect class="back" x="-1" y="-1" width="18" height="18" rx="4" />
            <path d={ICONS[CHIPS[mark.chip].icon]} stroke-width={mark.chip === 'held' ? 3 : 2} />
          </g>
          {#if mark.label}<text
              x={mark.x + (mark.isFlipped ? -9 : 8)}
              text-anchor={mark.isFlipped ? 'end' : undefined}
              y={ADDS_PX - 3 - mark.level * 13}
            >
              {mark.label}
            </text>{/if}
        {/if}
      </g>
    {/each}
    {#if t <= to}<path class="now" d="M{now} 0V{LANE_PX}" />{/if}
  </svg>
</div>

<style>
  .picture {
    min-width: 0;
    border-radius: 4px;
  }
  svg {
    display: block;
    overflow: visible;
    /* A layer of its own: a picture in which nothing moves is not painted anew with the others. */
    will-change: transform;
  }
  .grid {
    stroke: var(--line);
    pointer-events: none;
  }
  .job rect {
    fill: var(--bg1);
    pointer-events: all;
    stroke: var(--ctl);
  }
  .job rect.delayed {
    stroke: var(--warn);
    stroke-dasharray: 3 2;
  }
  .job rect.retry {
    stroke: var(--danger);
    stroke-dasharray: 3 2;
  }
  .job rect.active {
    fill: var(--accent);
    stroke: var(--accent);
  }
  .job rect.failedRun {
    fill: var(--danger);
    stroke: var(--danger);
  }
  .job rect.lost {
    stroke: var(--accent);
  }
  .on rect {
    stroke-width: 2.5;
  }
  text {
    font-size: 11px;
    font-weight: 500;
    fill: var(--text);
    pointer-events: none;
  }
  .removed text {
    fill: var(--text2);
  }
  text.active,
  text.failedRun {
    fill: var(--on);
  }
  .reset {
    stroke: var(--text);
    stroke-width: 2;
    pointer-events: none;
  }
  .strike {
    stroke: var(--danger);
    stroke-width: 1.5;
    fill: none;
  }
  .moment {
    stroke: currentColor;
    stroke-opacity: 0.45;
    pointer-events: none;
  }
  .moment.on {
    stroke-opacity: 1;
  }
  .mark path {
    fill: none;
    stroke: currentColor;
    stroke-linecap: round;
    stroke-linejoin: round;
  }
  .mark text {
    fill: currentColor;
    stroke: var(--bg1);
    stroke-width: 3;
    stroke-linejoin: round;
    paint-order: stroke;
  }

  .pause {
    fill: none;
    stroke: var(--ctl);
    stroke-width: 4.5;
    pointer-events: none;
  }
  .pause path + path {
    stroke: var(--bg1);
    stroke-width: 3;
  }
  .diverged {
    fill: var(--warn-fill);
    fill-opacity: 0.22;
  }
  .back {
    fill: var(--bg1);
    stroke: none;
  }
  .mark.on .back {
    fill: var(--sel);
    stroke: currentColor;
  }
  .held {
    fill: var(--dedup-fill);
    fill-opacity: 0.85;
  }
  .idle {
    fill: var(--bg1);
    fill-opacity: 0.55;
  }
  .tail {
    fill: none;
    stroke: var(--dedup-fill);
    stroke-opacity: 0.8;
    stroke-dasharray: 2 2;
  }
  .band.on .held {
    fill-opacity: 1;
  }
  .now {
    stroke: var(--text3);
    stroke-dasharray: 3 3;
    pointer-events: none;
  }
</style>

<!-- @component The lanes under one axis, and one line below them that says what the pointer or the arrow keys are at. -->
<script lang="ts">
  import { tick } from 'svelte';
  import type { LaneSpec } from '../bindings/LaneSpec';
  import type { LaneView } from '../bindings/LaneView';
  import type { PlayRun } from '../bindings/PlayRun';
  import type { RuleSet } from '../bindings/RuleSet';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { openComposer } from '../lib/composer.svelte';
  import { live } from '../lib/live.svelte';
  import { bullMqId } from '../lib/queueId';
  import { route } from '../lib/route.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
  import { settings } from '../lib/settings.svelte';
  import { connectedSystem } from '../lib/system';
  import { CHIPS } from '../lib/words';
  import LaneAxis from './LaneAxis.svelte';
  import LaneHead from './LaneHead.svelte';
  import LaneLegend from './LaneLegend.svelte';
  import LanePicture from './LanePicture.svelte';
  import LaneTable from './LaneTable.svelte';
  import {
    axisOf,
    domainOf,
    jobText,
    keyText,
    LANE_PX,
    ROW_LABELS,
    ROW_LABELS_PX,
    seconds,
    type Thing,
  } from './layout';
  import { play } from './play.svelte';
  import { withLanes } from './share';
  import { draftOf, retainsJobId } from './strategies';

  interface Props {
    run: PlayRun;
    t: number;
    note: string | null;
    /** Whether each lane shows its controls instead of its title. */
    editing: boolean;
    /** Shows a lane's add as code. */
    oncode: (lane: number) => void;
  }
  let { run, t, note, editing, oncode }: Props = $props();

  const LANES_MAX = 3;
  const canSend = (rules?: RuleSet) =>
    route.place.at ? rules === connectedSystem() : rules === 'onceover' || rules === 'bullmq';
  const ACTIONS: RowAction<number>[] = [
    { id: 'code', label: 'Copy as code…', icon: 'code', run: (at) => oncode(at) },
    {
      id: 'use',
      label: 'Use this strategy…',
      icon: 'plus',
      // The composer follows the rules of the connected system.
      hidden: (at) => live.readOnly || !canSend(specs()[at]?.rules),
      run: (at) =>
        openComposer({
          ...draftOf(specs()[at]!, run.scenario),
          ...(specs()[at]?.rules === 'bullmq' && !route.place.at && { queue: bullMqId(run.scenario.queue) }),
        }),
    },
    {
      id: 'remove',
      label: 'Remove lane',
      icon: 'trash',
      hidden: () => run.lanes.length === 1,
      run: (at) =>
        setLanes(
          specs().filter((_, i) => i !== at),
          at,
        ),
    },
  ];

  let table = $state(false);
  let width = $state(0);
  let root = $state<HTMLElement>();
  let pointed = $state.raw<{ lane: number; thing: Thing } | null>(null);
  const payloads = $derived(run.scenario.payloads);

  const retained = ({ spec }: LaneView) => retainsJobId(spec, play.ruleSet(spec.rules));
  const divergedAt = (at: number) => run.differences.find(({ lanes }) => lanes.includes(at))?.t;
  const domain = $derived(domainOf(run, t));
  // Numbers, because a new object would draw everything anew with each tick.
  const from = $derived(domain.from);
  const to = $derived(domain.to);
  const real = $derived(domain.real);
  const axis = $derived(axisOf({ from, to, real }, width || 400, settings.times === 'utc'));
  const lane = $derived(pointed ? run.lanes[pointed.lane] : undefined);
  const add = $derived(pointed?.thing.kind === 'add' ? lane?.adds[pointed.thing.index] : undefined);
  const said = $derived(lane && pointed ? sentenceOf(lane, pointed.thing) : null);

  function sentenceOf(lane: LaneView, thing: Thing): string | null {
    if (thing.kind === 'add') return lane.adds[thing.index]?.why ?? null;
    if (thing.kind === 'key')
      return lane.keys[thing.index] ? keyText(lane.keys[thing.index]!, payloads, retained(lane)) : null;
    return lane.jobs[thing.index] ? jobText(lane.jobs[thing.index]!, t, payloads) : null;
  }

  async function leave(at: number, step: -1 | 1) {
    await tick();
    root?.querySelector<HTMLElement>(`[data-testid="playground.picture"][data-lane="${at + step}"]`)?.focus();
  }

  const specs = () => run.lanes.map((lane) => lane.spec);
  const setLanes = (lanes: LaneSpec[], removed?: number) => play.setLanes(withLanes(run, lanes, removed));
  const changed = (at: number, spec: LaneSpec) => setLanes(specs().map((old, i) => (i === at ? spec : old)));

  function addLane() {
    setLanes([
      ...specs(),
      { rules: play.system, strategy: 'replace', ttlMs: null, delayMs: 0, removeWhenFinished: false },
    ]);
  }
</script>

{#snippet heading(id: string, text: string, detailId: string, detail: string, at?: number)}
  <div class="heading">
    <p class="text-lg" data-testid="playground.{id}">{text}</p>
    <p class="sub" data-testid="playground.{detailId}">
      {#if at === undefined}{detail}{:else}{#each detail.match(/[^,]+,? ?/g) ?? [] as part, i (i)}<span class="part"
            >{part}</span
          >{/each}{/if}
    </p>
    {#if real && at !== undefined}
      <p class="sub">
        {at === 0 && run.explanation.length > 0 ? 'Baseline · ' : ''}<button
          class="link"
          type="button"
          data-testid="playground.lane.showCode"
          onclick={() => oncode(at)}>Show code</button
        >
      </p>
    {/if}
  </div>
{/snippet}

<div class:editing bind:this={root}>
  <div class="lane axis">
    <div class="tools">
      <span class="num t2" data-testid="playground.clock" data-clock={play.view?.clock}
        >t={seconds(Math.round(t / 100) * 100)}</span
      >
      {#if editing && run.lanes.length < LANES_MAX}
        <button class="btn ghost small" type="button" data-testid="playground.more" onclick={addLane}>
          <Icon name="plus" size={12} /> Add lane
        </button>
      {/if}
    </div>
    <span></span>
    <LaneAxis ticks={table ? [] : axis} {width} />
    <div class="tools">
      <span class="t2">Result</span>
      <button
        class="btn ghost small"
        type="button"
        title="Switch between timelines and tables"
        data-testid="playground.tables"
        onclick={() => (table = !table)}>{table ? 'Timeline view' : 'Table view'}</button
      >
    </div>
  </div>
  {#each run.lanes as view, at (at)}
    <section
      class="lane"
      class:tabular={table}
      aria-label="Lane {at + 1}, {view.title}"
      data-testid="playground.lane"
      data-strategy={view.spec.strategy}
    >
      {#if editing}
        <LaneHead
          {at}
          spec={view.spec}
          chosen={play.lane === at}
          actions={ACTIONS}
          onchoose={() => play.chooseLane(at)}
          onchange={(spec) => changed(at, spec)}
        />
      {:else}{@render heading('name', view.title, 'options', view.options, at)}{/if}
      {#if table}
        <span></span>
        <LaneTable lane={view} {at} {t} {payloads} retained={retained(view)} />
      {:else}
        <svg class="rows" width={ROW_LABELS_PX} height={LANE_PX} aria-hidden="true">
          {#each ROW_LABELS as [label, y] (label)}<text x={ROW_LABELS_PX} {y} text-anchor="end">{label}</text>{/each}
        </svg>
        <div class="paper" bind:clientWidth={width}>
          <LanePicture
            lane={view}
            name="Lane {at + 1}, {view.title}. {view.figures.ran}."
            {real}
            {at}
            {from}
            {to}
            {width}
            {t}
            {payloads}
            ticks={axis}
            divergedAt={divergedAt(at)}
            pointed={pointed?.lane === at ? pointed.thing : null}
            onpoint={(thing) => (pointed = thing && { lane: at, thing })}
            onleave={(step) => leave(at, step)}
          />
        </div>
      {/if}
      {@render heading('ran', view.figures.ran, 'counts', view.figures.counts)}
    </section>
  {/each}
</div>
<div class="telling" data-testid="playground.said">
  {#if !said && !table}
    <LaneLegend lanes={run.lanes} isToScale={!real} />{/if}
  <p role="status">
    {#if said && pointed && lane}
      <span class="t3 num">t={seconds(pointed.thing.t)} · {lane.title} ·</span>
      {#if add}<WordMark word={CHIPS[add.chip]} warn={add.warn} />{/if}
      <Sentence text={said} />
    {:else if note}<span class="t2" data-testid="playground.note">{note}</span>{/if}
  </p>
</div>

<style>
  .lane {
    display: grid;
    grid-template-columns: var(--head, 150px) 20px minmax(0, 1fr) 160px;
    gap: 0 var(--s3);
    padding: 0 var(--s2) 0 var(--s4);
    border-top: 1px solid var(--line);
  }
  .editing {
    --head: 236px;
  }
  .heading {
    align-self: center;
    overflow-wrap: anywhere;
  }
  /* Lines break between options, not inside one. */
  .part {
    display: inline-block;
    white-space: pre-wrap;
  }
  .lane.axis {
    align-items: center;
    min-height: 28px;
    background: var(--bg2);
    font-size: 12px;
  }
  .lane.tabular {
    align-items: start;
    padding-block: var(--s1);
  }
  .rows {
    margin-top: 2px;
    overflow: visible;
    font-size: 11px;
    fill: var(--text3);
  }
  .paper {
    min-width: 0;
    padding-block: 2px 6px;
    overflow: hidden;
    box-shadow: 1px 0 var(--line);
  }
  .tools {
    display: flex;
    align-items: center;
    justify-content: space-between;
  }
  .telling {
    display: grid;
    align-content: safe center;
    /* Two lines at every width: what is said must not push the buttons away from under the pointer. */
    height: 37px;
    padding: 0 var(--s4);
    overflow-y: auto;
    border-top: 1px solid var(--line);
    font-size: 12px;
  }
</style>

<!-- @component The lanes under one axis, and one line below them that says what the pointer or the arrow keys are at. -->
<script lang="ts">
  import { tick, type Snippet } from 'svelte';
  import type { LaneSpec } from '../bindings/LaneSpec';
  import type { LaneView } from '../bindings/LaneView';
  import type { PlayRun } from '../bindings/PlayRun';
  import type { RuleSet } from '../bindings/RuleSet';
  import type { Scenario } from '../bindings/Scenario';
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
  import AddTrack from './AddTrack.svelte';
  import { removeLane } from './edits';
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
    type Domain,
    type Thing,
  } from './layout';
  import { catalog } from './catalog.svelte';
  import { play } from './play.svelte';
  import { draftOf, retainsJobId } from './strategies';

  interface Props {
    run: PlayRun;
    t: number;
    /** Has the newest edits, which `run` may still lack. */
    scenario: Scenario;
    /** Whether each lane shows its controls instead of its title. */
    editing: boolean;
    /** Shows a lane's add as code. */
    oncode: (lane: number) => void;
    /** Shown between the lanes and their legend. */
    children: Snippet;
  }
  let { run, t, scenario, editing, oncode, children }: Props = $props();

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
      run: (at) => play.edit(removeLane(scenario, at)),
    },
  ];

  let table = $state(false);
  let width = $state(0);
  let root = $state<HTMLElement>();
  let pointed = $state.raw<{ lane: number; thing: Thing } | null>(null);
  const payloads = $derived(run.scenario.payloads);

  const retained = ({ spec }: LaneView) => retainsJobId(spec, catalog.ruleSet(spec.rules));
  const divergedAt = (at: number) => run.differences.find(({ lanes }) => lanes.includes(at))?.t;
  let frozen = $state.raw<Domain | null>(null);
  const domain = $derived(frozen ?? domainOf(run));
  /** The lanes in which the latest event happened. */
  const eventful = $derived(run.lines.filter((line) => line.t === run.lines.at(-1)?.t).map((line) => line.lane));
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

  const specs = () => scenario.lanes;
  const setLanes = (lanes: LaneSpec[]) => play.edit({ ...scenario, lanes });
  const changed = (at: number, spec: LaneSpec) => setLanes(specs().map((old, i) => (i === at ? spec : old)));

  function addLane() {
    setLanes([
      ...specs(),
      {
        rules: scenario.lanes[0]?.rules ?? 'bullmq',
        strategy: 'replace',
        ttlMs: null,
        delayMs: 0,
        removeWhenFinished: false,
      },
    ]);
  }
</script>

{#snippet heading(view: LaneView, at: number)}
  <div class="heading">
    <p class="text-lg" data-testid="playground.name">{view.title}</p>
    <p class="sub" data-testid="playground.options">
      {#each view.options.match(/[^,]+,? ?/g) ?? [] as part, i (i)}<span class="part">{part}</span>{/each}
    </p>
    {#if real}
      <p class="sub">
        {at === 0 && run.explanation.length > 0 ? 'Baseline · ' : ''}<button
          class="link"
          type="button"
          data-testid="playground.lane.showCode"
          onclick={() => oncode(at)}
        >
          Show code
        </button>
      </p>
    {/if}
  </div>
{/snippet}

<div class={{ editing }} bind:this={root}>
  <div class="lane axis">
    <span class="tools num t2" data-testid="playground.clock" data-clock={play.clock}>
      t={seconds(Math.round(t / 100) * 100)}
    </span>
    <div bind:clientWidth={width}><LaneAxis ticks={axis} {width} /></div>
    <span class="t3">Drag an add, or click to insert one.</span>
    <div class="tools">
      <p class="text-lg grow">Adds</p>
      {#if editing && scenario.lanes.length < LANES_MAX}
        <button class="btn ghost small" type="button" data-testid="playground.more" onclick={addLane}>
          <Icon name="plus" size={12} /> Add lane
        </button>
      {/if}
      <button
        class="btn ghost small"
        type="button"
        title="Switch between timelines and tables"
        data-testid="playground.tables"
        onclick={() => (table = !table)}
      >
        {table ? 'Timeline view' : 'Table view'}
      </button>
    </div>
    <AddTrack {scenario} {domain} ondrag={(isDragging) => (frozen = isDragging ? domain : null)} />
  </div>
  {#each run.lanes as view, at (at)}
    <section
      class={['lane', { tabular: table }]}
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
      {:else}{@render heading(view, at)}{/if}
      {#if table}
        <span></span>
        <LaneTable lane={view} {at} {t} {payloads} retained={retained(view)} />
      {:else}
        <svg class="rows" width={ROW_LABELS_PX} height={LANE_PX} aria-hidden="true">
          {#each ROW_LABELS as [label, y] (label)}<text x={ROW_LABELS_PX} {y} text-anchor="end">{label}</text>{/each}
        </svg>
        <div class="paper">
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
      <div class="heading result">
        <p class="text-lg" data-testid="playground.ran">{view.figures.ran}</p>
        <p class="sub" data-testid="playground.counts">{view.figures.counts}</p>
        <p
          class={['caption', { t3: !run.isFinished && !eventful.includes(at) }]}
          aria-live={play.isRunning || frozen ? 'off' : 'polite'}
          data-newest-last={view.isNewestLast}
          data-testid="playground.caption"
        >
          <Sentence text={view.caption} />
        </p>
      </div>
    </section>
  {/each}
</div>
{@render children()}
<div class="telling" data-testid="playground.said">
  {#if !said && !table}
    <LaneLegend lanes={run.lanes} isToScale={!real} />{/if}
  <p role="status">
    {#if said && pointed && lane}
      <span class="t3 num">t={seconds(pointed.thing.t)} · {lane.title} ·</span>
      {#if add}<WordMark word={CHIPS[add.chip]} warn={add.warn} />{/if}
      <Sentence text={said} />
    {/if}
  </p>
</div>

<style>
  .lane {
    display: grid;
    grid-template-columns: var(--head, 140px) 20px minmax(0, 1fr) 212px;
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
    padding-block: 2px 4px;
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
    grid-column: span 2;
    display: flex;
    align-items: center;
    padding-right: var(--s2);
  }
  /* The result stays in place while its caption changes. */
  .result {
    align-self: start;
    padding-block: var(--s2) 2px;
  }
  .caption {
    margin-top: 2px;
    line-height: 17px;
    text-wrap: balance;
  }
  .caption[data-newest-last='true'] {
    color: var(--ok);
  }
  .caption[data-newest-last='false'] {
    color: var(--warn);
  }
  .telling {
    display: grid;
    align-content: safe center;
    /* Two lines at every width: pointing at a lane must not move the text below. */
    height: 37px;
    padding: 0 var(--s4);
    overflow-y: auto;
    border-top: 1px solid var(--line);
    font-size: 12px;
  }
</style>

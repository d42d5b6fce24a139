<!-- @component The History screen: charts, alerts and hotspots. The queue, the period and the selected range are in the route. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { HistoryView } from '../bindings/HistoryView';
  import type { HotspotsView } from '../bindings/HotspotsView';
  import Banner from '../components/Banner.svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import Segmented from '../controls/Segmented.svelte';
  import Select from '../controls/Select.svelte';
  import ChartCard from '../history/ChartCard.svelte';
  import { CHARTS } from '../history/chartModel';
  import ChartPlot from '../history/ChartPlot.svelte';
  import HotspotCards from '../history/HotspotCards.svelte';
  import PeriodAlerts from '../history/PeriodAlerts.svelte';
  import { fitToData, parseRange, PERIODS, rangeFilter, rangeOf, type TimeRange } from '../history/periods';
  import { timeRange } from '../lib/calendar';
  import { minute } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { queueTerm, queueText } from '../lib/libraries.svelte';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { go, route, setParams } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';

  /** The shortest time between reloads. A reload sends commands to a remote server, so it is rarer there. */
  const RELOAD_MS = route.place.at ? 30_000 : 5_000;

  const history = new Detail<HistoryView>();
  const hotspots = new Detail<HotspotsView>();
  let cursor = $state.raw<{ chart: string; index: number } | null>(null);

  const params = $derived(route.place.params);
  const queue = $derived(params.queue ?? '');
  const period = $derived(PERIODS.find(({ value }) => value === params.period)?.value ?? 'hour');
  const compare = $derived(params.compare === '1');
  const selected = $derived(parseRange(params));
  const view = $derived(history.value && fitToData(history.value));
  const range = $derived(selected ?? (view && rangeOf(view)));
  const error = $derived(history.error ?? hotspots.error);
  const queues = $derived(
    [...new Set(['', ...(view?.queues ?? []), queue])].map((value) => ({
      value,
      label: value ? `Queue: ${queueText(value)}` : 'All queues',
    })),
  );

  const load = (): Promise<void> => history.load(() => ask({ type: 'history', queue: queue || null, period }), false);
  const select = (next: TimeRange | null): void => setParams({ from: `${next?.from ?? ''}`, to: `${next?.to ?? ''}` });

  /** Loads another queue or period. If that fails, the previous charts must not stay under the new heading. */
  async function switchCharts(): Promise<void> {
    await load();
    if (history.error) history.value = null;
  }

  $effect(() => {
    void [queue, period];
    untrack(() => void switchCharts());
  });
  followPulse(RELOAD_MS, () => void load());
  // The time axis also advances while the broker is idle.
  $effect(() => {
    const now = minute();
    untrack(() => view && now >= rangeOf(view).to && !live.paused && !document.hidden && void load());
  });
  $effect(() => {
    if (!view || !range) return;
    const request = { type: 'hotspots', queue: untrack(() => queue) || null, ...range } as const;
    untrack(() => void hotspots.load(() => ask(request), false));
  });
</script>

<div class="list">
  <div class="bar ruled">
    <h1>History</h1>
    <div class="queue">
      <Select
        value={queue}
        options={queues}
        label="Queue"
        testid="history.queue"
        onchange={(value) => setParams({ queue: value }, true)}
      />
    </div>
    <span class="sub push cut hint">Drag across a chart to inspect a period</span>
    <label class="pair sub compare" title="Show the previous period as a dashed line">
      <input
        type="checkbox"
        role="switch"
        data-testid="history.compare"
        bind:checked={() => compare, (on) => setParams({ compare: on ? '1' : '' })}
      />
      Compare with previous period
    </label>
    <Segmented
      value={period}
      options={PERIODS}
      label="Period"
      testid="history.period"
      onchange={(value) => setParams({ period: value, from: '', to: '' }, true)}
    />
  </div>
  {#if error && live.connected}
    <Banner kind="bad" testid="history.failure">
      <span>Cannot load the history. {error}</span>
      <button class="btn small" type="button" onclick={() => void load()}>Retry</button>
    </Banner>
  {/if}
  {#if selected && view}
    {const adds = $derived(`${queue && queueTerm(queue)} ${rangeFilter('added', selected)}`.trim())}
    <div class="bar selection" role="group" aria-label="Selected range">
      <span class="t2">Selected</span>
      <b class="num grow" data-testid="history.chosen">
        {timeRange(selected.from, selected.to, view.now, settings.times === 'utc')}
      </b>
      <button class="btn" type="button" data-testid="history.showAdds" onclick={() => go('adds', { q: adds })}>
        View adds
      </button>
      {#each [['added', 'View created jobs'], ['ended', 'View finished jobs']] as const as [field, label] (field)}
        <button
          class="btn"
          type="button"
          data-testid="history.show.{field}"
          onclick={() => go('jobs', { queue, q: rangeFilter(field, selected) })}
        >
          {label}
        </button>
      {/each}
      <button
        class="btn ghost icon"
        type="button"
        aria-label="Clear selection"
        title="Clear selection"
        data-testid="history.clear"
        onclick={() => select(null)}
      >
        <Icon name="close" size={16} />
      </button>
    </div>
  {/if}
  {#if view && range}
    <div class="cards">
      {#each CHARTS as spec (spec.id)}
        <ChartCard {spec} {view} {compare}>
          <ChartPlot {spec} {view} {compare} {selected} allQueues={!queue} bind:cursor onselect={select} />
        </ChartCard>
      {/each}
      {#if view.alerts.length > 0}<PeriodAlerts {view} onselect={select} />{/if}
      {#if hotspots.value && !hotspots.error}<HotspotCards view={hotspots.value} {queue} {range} />{/if}
      <div class="notes sub">
        {#if view.notes.length > 0}<p data-testid="history.notes"><Sentence text={view.notes.join(' ')} /></p>{/if}
        {#if hotspots.value}<p>{hotspots.value.note}</p>{/if}
      </div>
    </div>
  {/if}
</div>

<style>
  .queue {
    display: flex;
    min-width: 0;
    max-width: 260px;
  }
  .hint,
  .compare {
    margin-right: var(--s2);
  }
  .compare {
    flex: none;
    color: var(--text2);
    cursor: pointer;
  }
  /* Below the charts, so that they do not move when a drag ends. */
  .selection {
    order: 1;
    border-top: 1px solid var(--line);
    background: var(--bg2);
  }
  .cards {
    --plot-height: 156px;
    flex: 1;
    display: grid;
    grid-template-columns: repeat(3, minmax(0, 1fr));
    grid-auto-rows: max-content;
    gap: var(--s3);
    padding: var(--s3) var(--s4);
    overflow: hidden auto;
  }
  .cards > :global(:first-child) {
    --plot-height: 216px;
  }
  .notes {
    grid-column: 1 / -1;
  }
  @media (max-width: 1099px) {
    .cards {
      gap: var(--s2);
      padding: var(--s2);
    }
  }
  @media (max-height: 680px) {
    .cards {
      --plot-height: 140px;
    }
    .cards > :global(:first-child) {
      --plot-height: 180px;
    }
  }
</style>

<!-- @component "What happened last night?": alarms, curves beside the period before, and what hurt most. Queue, period and the
  chosen time are in the address. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { HistoryPeriod } from '../bindings/HistoryPeriod';
  import type { HistoryView } from '../bindings/HistoryView';
  import type { HotspotsView } from '../bindings/HotspotsView';
  import Banner from '../components/Banner.svelte';
  import ChipButton from '../components/ChipButton.svelte';
  import Icon from '../components/Icon.svelte';
  import AlarmCard from '../history/AlarmCard.svelte';
  import { mute } from '../history/alarms';
  import Chart from '../history/Chart.svelte';
  import { CHARTS, during, toMinute, type TimeSpan } from '../history/charts';
  import Hotspots from '../history/Hotspots.svelte';
  import { supports } from '../lib/capabilities';
  import { minute } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { visible } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { go, route, setParams, term } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';

  const PERIODS: HistoryPeriod[] = ['hour', 'day', 'week', 'month'];
  /** How often it is read anew while something happens, in ms: at home, and at a place elsewhere. */
  const EVERY_MS = route.place.at ? 30_000 : 5_000;

  /** Other places do not tell of rejected adds, and 0 would be a claim. */
  const charts = CHARTS.map((spec) => ({
    ...spec,
    series: spec.series.filter(({ of }) => supports('addLog') || of !== 'rejected'),
  }));
  const curves = new Detail<HistoryView>();
  const hotspots = new Detail<HotspotsView>();
  let pointed = $state<number | null>(null);

  const params = $derived(route.place.params);
  const queue = $derived(params.queue ?? '');
  const period = $derived(PERIODS.find((one) => one === params.period) ?? 'hour');
  const view = $derived(curves.value);
  const whole = $derived(view && { from: view.total.at, to: view.total.at + view.points.length * view.stepMs });
  const chosen = $derived(
    Number(params.from) < Number(params.to) ? { from: Number(params.from), to: Number(params.to) } : null,
  );
  const time = $derived(chosen ?? whole);
  const alarms = $derived(live.overview?.alarms ?? []);
  const error = $derived(curves.error ?? hotspots.error);

  const look = () => void curves.load(() => ask({ type: 'history', queue: queue || null, period }), false);
  const choose = (time: TimeSpan | null) => setParams({ from: `${time?.from ?? ''}`, to: `${time?.to ?? ''}` });
  const when = (at: number) => toMinute(at, view?.now ?? at, settings.times === 'utc');

  $effect(() => {
    void [queue, period];
    untrack(look);
  });
  followPulse(EVERY_MS, look);
  // Curves move on also while nothing happens.
  $effect(() => {
    const now = minute();
    untrack(() => whole && now >= whole.to && !live.paused && !document.hidden && look());
  });
  $effect(() => {
    if (!view || !time) return;
    const asked = { type: 'hotspots', queue: untrack(() => queue) || null, ...time } as const;
    untrack(() => void hotspots.load(() => ask(asked), false));
  });
</script>

<div class="list">
  <div class="bar">
    <h1>History</h1>
    <select
      class="field"
      aria-label="Queue"
      data-testid="history.queue"
      value={queue}
      onchange={(event) => setParams({ queue: event.currentTarget.value }, true)}
    >
      {#each new Set(['', ...(view?.queues ?? []), queue]) as name (name)}
        <option value={name}>{visible(name) || 'All queues'}</option>
      {/each}
    </select>
    {#each PERIODS as one (one)}
      <ChipButton
        label="Last {one}"
        on={one === period}
        testid="history.period.{one}"
        onclick={() => setParams({ period: one, from: '', to: '' }, true)}
      />
    {/each}
  </div>
  <div class="bar time">
    {#if chosen}
      <b class="num" data-testid="history.chosen">{when(chosen.from)} to {when(chosen.to)}</b>
      <button
        class="btn"
        type="button"
        data-testid="history.showAdds"
        onclick={() => go('adds', { q: `${queue && term('queue', queue, '=')} ${during('added', chosen)}`.trim() })}
        >Adds</button
      >
      {#each ['added', 'ended'] as const as field (field)}
        <button
          class="btn"
          type="button"
          data-testid="history.show.{field}"
          onclick={() => go('jobs', { queue, q: during(field, chosen) })}
          >{field === 'added' ? 'Added jobs' : 'Finished jobs'}</button
        >
      {/each}
      <button
        class="btn bare"
        type="button"
        aria-label="Clear selection"
        title="Clear selection"
        onclick={() => choose(null)}><Icon name="close" /></button
      >
    {:else}
      <span class="t2">Drag across a chart to select a time range. Dotted lines show the previous {period}.</span>
    {/if}
  </div>
  {#if error && live.connected}<Banner kind="bad" testid="history.failure"><span>{error}</span></Banner>{/if}
  <div class="body">
    {#each alarms.filter((alarm) => alarm.queues.length > 0) as alarm (alarm.cause)}<AlarmCard {alarm} />{/each}
    {#if view && time}
      <div class="charts">
        {#each charts as spec (spec.id)}<Chart {spec} {view} {chosen} bind:pointed onchoose={choose} />{/each}
      </div>
      {#if view.notes.length > 0}<p class="t2" data-testid="history.notes">{view.notes.join(' ')}</p>{/if}
      {#if hotspots.value}<Hotspots view={hotspots.value} {queue} {time} />{/if}
    {/if}
    <section>
      <h2>Enabled alerts</h2>
      {#each alarms as { cause, title, muted, unknown } (cause)}
        <label class="pair">
          <input
            type="checkbox"
            checked={!muted}
            disabled={live.readOnly}
            data-testid="alarm.on"
            data-cause={cause}
            onchange={() => mute(cause, !muted)}
          />
          {title} <span class="t3">{unknown}</span>
        </label>
      {/each}
    </section>
  </div>
</div>

<style>
  h1,
  h2 {
    font-size: 13px;
  }
  select {
    min-width: 60px;
    max-width: 220px;
  }
  .time {
    height: 36px;
  }
  .body {
    flex: 1;
    display: flex;
    flex-direction: column;
    gap: 10px;
    overflow: auto;
    padding: 12px;
  }
  .charts {
    display: grid;
    grid-template-columns: repeat(6, minmax(0, 1fr));
    gap: 10px;
  }
</style>

<!-- @component The bar above the lanes: which scenario, its clock, and how it is shown. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import { route } from '../lib/route.svelte';
  import { play, present, presentation } from './play.svelte';

  interface Props {
    table: boolean;
    onscenario: (id: string) => void;
    onshare: () => void;
    ontable: () => void;
  }
  let { table, onscenario, onshare, ontable }: Props = $props();

  const id = $derived(play.run?.scenario.id);
  const isShipped = $derived(play.scenarios.some((scenario) => scenario.id === id));
  const clock = $derived(play.view?.clock);
  const runLabel = $derived(
    clock === 'running' ? 'Pause' : clock === 'paused' ? 'Resume' : clock === 'done' ? 'Run again' : 'Run',
  );
</script>

<div class="bar">
  <!-- What was chosen, not what has been loaded so far: that would jump back under the arrow keys. -->
  <select
    class="scenario"
    aria-label="Scenario"
    data-testid="playground.scenario"
    value={route.place.params.s ?? id ?? ''}
    onchange={(event) => onscenario(event.currentTarget.value)}
  >
    {#if id !== undefined && !isShipped}<option value={id}>{play.run?.scenario.title}</option>{/if}
    {#each play.scenarios as scenario (scenario.id)}<option value={scenario.id}>{scenario.title}</option>{/each}
  </select>
  <button class="btn primary run" type="button" data-testid="playground.run" onclick={() => play.toggle()}>
    <Icon name={clock === 'running' ? 'pause' : 'live'} size={12} />
    {runLabel}
  </button>
  <button
    class="btn"
    type="button"
    title="Advance to the next event (S)"
    disabled={clock === 'done'}
    data-testid="playground.step"
    onclick={() => play.act({ do: 'step' })}>Step</button
  >
  <button
    class="btn"
    type="button"
    title="Reset to the start (0)"
    data-testid="playground.reset"
    onclick={() => play.act({ do: 'reset' })}>Reset</button
  >
  <select
    aria-label="Speed"
    data-testid="playground.speed"
    value={String(play.view?.speed ?? 1)}
    onchange={(event) => play.act({ do: 'speed', speed: Number(event.currentTarget.value) })}
  >
    {#each ['1', '2', '5'] as speed (speed)}<option value={speed}>{speed}x</option>{/each}
  </select>
  <span class="clock num" data-testid="playground.clock" data-clock={clock}>t={(play.t / 1000).toFixed(1)}s</span>
  <span class="space"></span>
  <button class="btn" type="button" data-testid="playground.share" onclick={onshare}>Share…</button>
  <button
    class="btn"
    type="button"
    aria-pressed={table}
    title="Switch between timelines and tables"
    data-testid="playground.tables"
    onclick={ontable}>{table ? 'Timeline' : 'Table'}</button
  >
  <button
    class="btn"
    type="button"
    aria-pressed={presentation.on}
    title="Use larger text and hide the navigation"
    data-testid="playground.present"
    onclick={() => present(!presentation.on)}>{presentation.on ? 'Exit full screen' : 'Full screen'}</button
  >
</div>

<style>
  .bar {
    flex: none;
  }
  select {
    height: 26px;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: var(--bg0);
    color: var(--text);
  }
  .scenario {
    flex: 0 1 380px;
    text-overflow: ellipsis;
    min-width: 0;
    font-weight: 600;
  }
  .run {
    min-width: 98px;
    justify-content: center;
  }
  .clock {
    min-width: 62px;
    color: var(--text2);
  }
  .space {
    flex: 1;
  }
</style>

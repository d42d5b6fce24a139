<!-- @component The bar above the lanes: which scenario, its clock, and how it is shown. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import { visible } from '../lib/format';
  import { route } from '../lib/route.svelte';
  import { play, present, presentation } from './play.svelte';

  interface Props {
    onscenario: (id: string) => void;
    onshare: () => void;
  }
  let { onscenario, onshare }: Props = $props();

  const id = $derived(play.run?.scenario.id);
  const isShipped = $derived(play.scenarios.some((scenario) => scenario.id === id));
  // The select shows the chosen scenario before it has loaded. Otherwise it would jump back under the arrow keys.
  const chosen = $derived(route.place.params.s ?? id ?? '');
  const title = $derived(play.run?.scenario.title ?? 'Scenario');
  const clock = $derived(play.view?.clock);
  const runLabel = $derived(
    clock === 'running' ? 'Pause' : clock === 'paused' ? 'Resume' : clock === 'done' ? 'Run again' : 'Run',
  );
</script>

<div class="bar">
  <!-- A select cannot wrap its text, so it lies transparently over a label that can. -->
  <div class="scenario">
    <span aria-hidden="true" data-testid="playground.title">{visible(title)}</span>
    <Icon name="down" size={12} />
    <select
      aria-label="Scenario"
      data-testid="playground.scenario"
      value={chosen}
      onchange={(event) => onscenario(event.currentTarget.value)}
    >
      {#if id !== undefined && !isShipped}<option value={id}>{play.run?.scenario.title}</option>{/if}
      {#each play.scenarios as scenario (scenario.id)}<option value={scenario.id}>{scenario.title}</option>{/each}
    </select>
  </div>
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
  <span class="space"></span>
  <button class="btn" type="button" data-testid="playground.share" onclick={onshare}>Share…</button>
  <button
    class="btn"
    type="button"
    aria-pressed={presentation.on}
    title="Show the playground in full screen"
    data-testid="playground.present"
    onclick={() => present(!presentation.on)}>{presentation.on ? 'Exit' : 'Present'}</button
  >
</div>

<style>
  .bar {
    flex: none;
    height: auto;
    min-height: 44px;
    padding-block: 3px;
  }
  select {
    height: 26px;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: var(--bg0);
    color: var(--text);
  }
  .scenario {
    position: relative;
    display: flex;
    align-items: center;
    gap: 8px;
    min-width: 0;
    min-height: 26px;
    padding: 1px 8px;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    font-weight: 600;
    line-height: 16px;
    overflow-wrap: anywhere;
  }
  .scenario:has(:focus-visible) {
    outline: 2px solid var(--accent);
    outline-offset: -2px;
  }
  .scenario select {
    position: absolute;
    inset: 0;
    width: 100%;
    height: 100%;
    opacity: 0;
    font-weight: 400;
    cursor: pointer;
  }
  .run {
    flex: none;
    min-width: 104px;
    justify-content: center;
  }
  .space {
    flex: 1;
  }
</style>

<!-- @component The playground's title bar: the scenario, the controls of its clock, and ways to show it to others. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import Select from '../controls/Select.svelte';
  import { visible } from '../lib/format';
  import { route } from '../lib/route.svelte';
  import { play, present, presentation } from './play.svelte';

  interface Props {
    onscenario: (id: string) => void;
    onshare: () => void;
  }
  let { onscenario, onshare }: Props = $props();

  const SPEEDS = [1, 2, 5].map((value) => ({ value, label: `${value}×` }));

  const scenarios = $derived.by(() => {
    const current = play.run?.scenario;
    const unlisted = current && !play.original(current.id) ? [current] : [];
    const all = [...unlisted, ...play.files, ...play.scenarios];
    return all.map(({ id, title }) => ({ value: id, label: visible(id === current?.id ? current.title : title) }));
  });
  const chosen = $derived(route.place.params.s ?? play.run?.scenario.id ?? '');
  const clock = $derived(play.view?.clock);
  const runLabel = $derived(
    clock === 'running' ? 'Pause' : clock === 'paused' ? 'Resume' : clock === 'done' ? 'Run again' : 'Run',
  );
</script>

<div class="bar ruled">
  <h1 class:sr={presentation.on}>Playground</h1>
  <div class="scenario" data-testid="playground.title">
    <Select
      label="Scenario"
      testid="playground.scenario"
      placeholder="Scenario"
      options={scenarios}
      bind:value={() => chosen, onscenario}
    />
  </div>
  <button
    class="btn primary run"
    type="button"
    title="Run or pause (R)"
    data-testid="playground.run"
    onclick={() => play.toggle()}
  >
    <Icon name={clock === 'running' ? 'pause' : 'live'} />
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
    class="btn icon"
    type="button"
    aria-label="Reset"
    title="Reset to the start (0)"
    data-testid="playground.reset"
    onclick={() => play.act({ do: 'reset' })}><Icon name="redo" size={16} /></button
  >
  <div>
    <Select
      label="Speed"
      testid="playground.speed"
      options={SPEEDS}
      bind:value={() => play.view?.speed ?? 1, (speed) => void play.act({ do: 'speed', speed })}
    />
  </div>
  <button class="btn ghost push" type="button" data-testid="playground.share" onclick={onshare}>Share…</button>
  <button
    class="btn"
    type="button"
    aria-pressed={presentation.on}
    title="Show the playground in full screen"
    data-testid="playground.present"
    onclick={() => present(!presentation.on)}>{presentation.on ? 'Exit' : 'Full screen'}</button
  >
</div>

<style>
  .bar {
    height: auto;
    min-height: 48px;
    padding-block: 3px;
  }
  .bar > :not(.scenario) {
    flex: none;
  }
  .scenario {
    min-width: 0;
  }
  /* A long title wraps instead of being cut. */
  .scenario :global(.btn) {
    height: auto;
    min-height: 28px;
    padding-block: 3px;
  }
  .scenario :global(.cut) {
    line-height: 16px;
    text-align: left;
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .run {
    justify-content: center;
    min-width: 102px;
  }
  @media (max-width: 1099px) {
    .bar {
      gap: 6px;
    }
  }
</style>

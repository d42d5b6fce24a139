<!-- @component The answer below the lanes, and the way back from an edited scenario. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import Sentence from '../components/Sentence.svelte';
  import { answerOf } from './labels';
  import { play } from './play.svelte';

  let { run }: { run: PlayRun } = $props();

  const original = $derived(play.original(run.scenario.id));
</script>

<div class="story" aria-live="polite">
  {#each play.isRunning ? [] : answerOf(run) as text, i (i)}
    <p data-testid="playground.explanation"><Sentence {text} /></p>
  {/each}
  {#if original && play.isChanged(run.scenario)}
    {#if run.explanation.length > 0}
      <p class="sub" data-testid="playground.outdated">This explanation was written before your changes.</p>
    {/if}
    <button
      class="btn"
      type="button"
      data-testid="playground.restore"
      onclick={() => play.act({ do: 'show', scenario: original })}>Restore scenario</button
    >
  {/if}
</div>

<style>
  .story:has(*) {
    display: grid;
    justify-items: start;
    gap: 2px;
    padding: var(--s1) var(--s4);
    border-top: 1px solid var(--line);
    overflow-wrap: anywhere;
  }
</style>

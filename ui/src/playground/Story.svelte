<!-- @component The text below the lanes: the current step's note, or at the end the explanation. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import Sentence from '../components/Sentence.svelte';
  import { catalog } from './catalog.svelte';
  import { answerOf } from './labels';
  import { play } from './play.svelte';
  import { presentation } from './presentation.svelte';

  let { run }: { run: PlayRun } = $props();

  const notes = $derived(run.lines.filter(({ t, lane }) => lane === null && t === run.lines.at(-1)?.t));
</script>

<div class="story" aria-live="polite">
  {#each run.isFinished ? [] : notes as { n, text } (n)}
    <p data-testid="playground.note"><Sentence {text} /></p>
  {/each}
  {#each run.isFinished ? answerOf(run) : [] as text, i (i)}
    <p data-testid="playground.explanation"><Sentence {text} /></p>
  {/each}
  {#if presentation.on && !run.isFinished}
    <p class="sub">→ next step · ← previous step · Space to play · End to show the answer</p>
  {/if}
  {#if play.isChanged && run.explanation.length > 0 && !catalog.isReserved(run.scenario.id)}
    <p class="sub" data-testid="playground.outdated">This explanation was written before your changes.</p>
  {/if}
  {#if play.isChanged && !presentation.on && !catalog.keepsEdits(run.scenario.id)}
    <p class="sub" data-testid="playground.unsaved">
      Your changes last until you open another scenario. Use Share… to save them as a file.
    </p>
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

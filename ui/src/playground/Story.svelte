<!-- @component The answer below the lanes, and the way back from an edited scenario. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import Sentence from '../components/Sentence.svelte';
  import { answerOf } from './labels';
  import { play, presentation } from './play.svelte';

  let { run }: { run: PlayRun } = $props();

  const original = $derived(play.original(run.scenario.id));
  const isUnanswered = $derived(
    presentation.on && run.scenario.script.length > 0 && run.played.length === 0 && play.view?.clock !== 'done',
  );
  /** The latest step, in one line for each lane. An add says more than the pull that follows it. */
  const steps = $derived.by(() => {
    const latest = play.isRunning ? [] : run.lines.filter(({ t }) => t === run.lines.at(-1)?.t);
    const byLane = [null, ...run.lanes.keys()].map((lane) => latest.filter((line) => line.lane === lane));
    return byLane.flatMap((lines) => lines.find((line) => line.chip) ?? lines[0] ?? []);
  });
</script>

<div class="story" aria-live="polite">
  {#if isUnanswered}
    {#each steps as { n, lane, text } (n)}
      <p data-testid="playground.stepText">
        {#if lane !== null}<b>{run.lanes[lane]?.title}:</b>{/if}
        <Sentence {text} />
      </p>
    {/each}
    <p class="sub">→ next step · ← previous step · Space to play</p>
  {/if}
  {#each play.isRunning || isUnanswered ? [] : answerOf(run) as text, i (i)}
    <p data-testid="playground.explanation"><Sentence {text} /></p>
  {/each}
  {#if original && play.isChanged(run.scenario)}
    {#if run.explanation.length > 0}
      <p class="sub" data-testid="playground.outdated">This explanation was written before your changes.</p>
    {/if}
  {/if}
  {#if original && play.isChanged(run.scenario) && !presentation.on}
    {#if !play.keepsEdits(original.id)}
      <p class="sub" data-testid="playground.unsaved">
        Changes to a lesson are not kept. Use Share… to save them as a file.
      </p>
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

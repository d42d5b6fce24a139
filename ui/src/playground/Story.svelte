<!-- @component The text below the lanes: the scenario's introduction, and after the run the differences and the explanation. -->
<script lang="ts">
  import type { PlayRun } from '../bindings/PlayRun';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { play, presentation } from './play.svelte';
  import { saveSlide } from './share';

  let { run }: { run: PlayRun } = $props();

  const differences = $derived(play.isRunning ? [] : run.differences);
  const isDone = $derived(play.view?.clock === 'done');
  const original = $derived(play.original(run.scenario.id));
  const setup = ({ lanes, script }: PlayRun['scenario']) => JSON.stringify([lanes, script]);
  const isEdited = $derived(original && setup(original) !== setup(run.scenario));
</script>

<div class="story" class:presenting={presentation.on}>
  <div class="text">
    {#each run.scenario.text as line, i (i)}
      <p class:answered={run.explanation.length > 0} data-testid="playground.text"><Sentence text={line} /></p>
    {/each}
    {#if isEdited && run.scenario.text.length === 0}
      <p class="t2">You changed this scenario.</p>
    {/if}
    <div aria-live="polite">
      {#each differences as difference (difference.lanes.join())}
        <p class="callout tone-warn" data-testid="playground.difference">
          <Icon name="warn" />
          <Sentence text={difference.text} />
        </p>
      {/each}
      {#each run.explanation as line, i (i)}
        <p data-testid="playground.explanation"><Sentence text={line} /></p>
      {/each}
    </div>
  </div>
  {#if isDone || isEdited}
    <div class="actions">
      {#if isDone}
        <button class="btn" type="button" data-testid="playground.svg" onclick={() => saveSlide(run, play.t)}>
          Save as SVG
        </button>
      {/if}
      {#if original && isEdited}
        <button
          class="btn"
          type="button"
          title="Restore the scenario's original lanes, adds and explanation"
          data-testid="playground.restore"
          onclick={() => play.act({ do: 'load', scenario: original })}>Restore scenario</button
        >
      {/if}
    </div>
  {/if}
</div>

<style>
  .story {
    flex: none;
    display: flex;
    gap: 16px;
  }
  .story:has(p, button) {
    padding: var(--s2) var(--s3) var(--s1) var(--s4);
    border-top: 1px solid var(--line);
  }
  .text {
    flex: 1;
    min-width: 0;
    overflow-wrap: anywhere;
  }
  p,
  .btn {
    margin-bottom: 4px;
  }
  .answered {
    color: var(--text2);
  }
  /* Where space is short, the explanation replaces the introduction. */
  .presenting .answered {
    display: none;
  }
  @media (max-height: 699px) {
    .answered {
      display: none;
    }
  }
  .callout {
    padding-block: 6px;
  }
  .callout > :global(svg) {
    margin-top: 2px;
  }
  .actions {
    display: flex;
    flex-direction: column;
  }
  .btn {
    justify-content: center;
  }
</style>

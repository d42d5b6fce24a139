<!-- @component A run of many adds at work, wherever the user goes meanwhile: how far it is, and a way to stop it. -->
<script lang="ts">
  import { perform } from '../lib/actions';
  import { composer, showRun } from '../lib/composer.svelte';
  import { live } from '../lib/live.svelte';
  import { LOCAL } from '../lib/route.svelte';

  const run = $derived(composer.run);
  let stopping = $state(false);

  async function stop(id: number) {
    stopping = true;
    await perform({ type: 'stopRun', id }, true, LOCAL);
    stopping = false;
  }
</script>

{#if run}
  <div class="run" role="status" data-testid="composer.run" data-state={run.going ? 'going' : 'ended'}>
    <progress max={run.times} value={run.answered} aria-label="Adds sent"></progress>
    <span class="num grow">{run.sentence}</span>
    <span class="end">
      {#if run.going}
        <button
          class="btn small"
          type="button"
          disabled={stopping || !live.canAct}
          data-testid="composer.run.stop"
          onclick={() => stop(run.id)}
        >
          Stop
        </button>
      {/if}
      <button class="btn small" type="button" data-testid="composer.run.show" onclick={() => showRun(run.id)}>
        Show adds
      </button>
    </span>
  </div>
{/if}

<style>
  .run {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 6px 10px;
    padding: 10px var(--s3) var(--s2);
  }
  progress {
    width: 100%;
    height: 4px;
    overflow: hidden;
    border: 0;
    border-radius: 2px;
    background: var(--hover);
    appearance: none;
  }
  progress::-webkit-progress-bar {
    background: var(--hover);
  }
  progress::-webkit-progress-value {
    background: var(--accent-fill);
  }
  progress::-moz-progress-bar {
    background: var(--accent-fill);
  }
  .end {
    display: flex;
    gap: 6px;
    margin-left: auto;
  }
</style>

<!-- @component What came of a lane: its counts, and which data ran, the point that most people miss. -->
<script lang="ts">
  import type { LaneTotals } from '../bindings/LaneTotals';

  let { figures }: { figures: LaneTotals } = $props();

  const counts = $derived(
    [
      ['jobs', figures.jobs, true],
      ['runs', figures.runs, true],
      ['absorbed', figures.absorbed, figures.absorbed > 0],
      ['removed', figures.removed, figures.removed > 0],
      ['rejected', figures.rejected, figures.rejected > 0],
      ['failed', figures.failed, figures.failed > 0],
    ].filter(([, , shown]) => shown) as [string, number, boolean][],
  );
</script>

<div class="figures">
  <div class="counts num">
    {#each counts as [name, n] (name)}
      <span data-testid="playground.figure.{name}" class:bad={name === 'rejected' || name === 'failed'}
        ><span class="t2">{name === 'absorbed' ? 'deduplicated' : name}</span> <b>{n}</b></span
      >
    {/each}
  </div>
  {#if figures.lastRun !== null}
    <div class="last" data-testid="playground.last">last run <b>v{figures.lastRun}</b></div>
  {/if}
  <p class="t2" data-testid="playground.ran">{figures.ran}</p>
</div>

<style>
  .figures {
    display: flex;
    flex-direction: column;
    justify-content: center;
    gap: 2px;
    min-width: 0;
    overflow: hidden;
  }
  .counts {
    display: flex;
    flex-wrap: wrap;
    gap: 0 9px;
  }
  .last b {
    color: var(--accent);
    font-size: 15px;
  }
  p {
    font-size: 12px;
    line-height: 15px;
  }
</style>

<!-- @component A lane's result: the payload that ran last, and the lane's counts. -->
<script lang="ts">
  import type { LaneTotals } from '../bindings/LaneTotals';
  import Sentence from '../components/Sentence.svelte';
  import { visible } from '../lib/format';
  import { countsOf, payloadLabel, quoted } from './labels';

  let { figures, payloads }: { figures: LaneTotals; payloads: string[] } = $props();
</script>

<div class="figures">
  {#if figures.lastRun !== null}
    {@const label = visible(payloadLabel(payloads, figures.lastRun))}
    <div class="last cut" title={label} data-testid="playground.last">Last processed: {label}</div>
  {/if}
  <div class="counts num">
    {#each countsOf(figures) as { id, name, count } (id)}
      <span data-testid="playground.figure.{id}" class:bad={id === 'rejected' || id === 'failed'}
        ><b>{count}</b> <span class="t2">{name}</span></span
      >
    {/each}
  </div>
  <p class="t2" title={quoted(figures.ran)} data-testid="playground.ran"><Sentence text={figures.ran} /></p>
</div>

<style>
  .figures {
    display: flex;
    flex-direction: column;
    justify-content: center;
    gap: 1px;
    min-width: 0;
    font-size: 12px;
    line-height: 15px;
  }
  .counts {
    display: flex;
    flex-wrap: wrap;
    gap: 0 9px;
  }
  .last {
    font-size: 15px;
    font-weight: 600;
    line-height: 22px;
  }
  /* At most three lines, so that a lane keeps its height. */
  p {
    display: -webkit-box;
    overflow: hidden;
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 3;
    line-clamp: 3;
  }
  p :global(code) {
    line-height: 1;
  }
</style>

<!-- @component The values and alerts of the interval under the pointer. Screen readers get the same text from the chart's slider. -->
<script lang="ts">
  import type { Readout } from './readout';

  /** `x` is the crosshair's distance from the left of `plot`, in pixels. */
  let { readout, x, plot }: { readout: Readout; x: number; plot: HTMLElement } = $props();

  const [WIDTH, GAP, WINDOW_MARGIN] = [184, 12, 24];
  // The tooltip stays inside its own chart if either side has room for it.
  const fitsRight = $derived(
    x + GAP + WIDTH <=
      (x < GAP + WIDTH ? innerWidth - WINDOW_MARGIN - plot.getBoundingClientRect().left : plot.clientWidth),
  );
</script>

<div
  class="tooltip num"
  style:left="{fitsRight ? x + GAP : x - GAP - WIDTH}px"
  style:width="{WIDTH}px"
  aria-hidden="true"
  data-testid="history.tooltip"
>
  <b>{readout.time}</b>
  {#each readout.values as { label, value, tone } (label)}
    <div class="hstack"><i class="dot tone-{tone}"></i><span class="t2 grow">{label}</span><b>{value}</b></div>
  {/each}
  {#if readout.related.length > 0}<hr />{/if}
  {#each readout.related as { label, value } (label)}
    <div class="hstack"><span class="t2 grow">{label}</span>{value}</div>
  {/each}
  {#each readout.notes as { text, tone }, index (index)}<p class="medium toned tone-{tone}">{text}</p>{/each}
</div>

<style>
  .tooltip {
    position: absolute;
    top: 0;
    z-index: 4;
    display: grid;
    gap: var(--s1);
    padding: var(--s2) 10px;
    border-radius: var(--r2);
    background: var(--raised);
    box-shadow: var(--shadow2);
    font: var(--t-sm) var(--sans);
    overflow-wrap: anywhere;
    pointer-events: none;
  }
</style>

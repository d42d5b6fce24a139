<!-- @component The labels of a time axis. -->
<script lang="ts">
  import type { Tick } from './eventAxis';

  let { ticks, width }: { ticks: Tick[]; width: number } = $props();
</script>

<svg height="18" aria-hidden="true">
  {#each ticks as { x, label, labelX, isPause }, i (i)}
    <text
      x={labelX ?? x}
      y="13"
      class={{ pause: isPause }}
      text-anchor={labelX ? 'middle' : x < 10 ? 'start' : x > width - 14 ? 'end' : 'middle'}
    >
      {label}
    </text>
  {/each}
</svg>

<style>
  svg {
    display: block;
    width: 100%;
    overflow: visible;
  }
  text {
    font-size: 11px;
    fill: var(--text3);
  }
  .pause {
    font-weight: 600;
    fill: var(--text2);
  }
</style>

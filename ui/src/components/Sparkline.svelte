<!-- @component What happened in the minute before `at` and since, as two small curves with one scale: made above, ended below it in
  colour. Its figures are its text. Own lines and not a chart library: two of them need no axes, and there is one in every row. -->
<script lang="ts">
  import { secondsSince } from '../lib/clock.svelte';
  import { count } from '../lib/format';
  import { linePath, moved, sum } from '../lib/spark';

  interface Props {
    at: number;
    added: number[];
    ended: number[];
    width?: number;
  }
  let { at, added, ended, width = 108 }: Props = $props();

  const HEIGHT = 22;
  const happened = $derived(sum(added) + sum(ended) > 0);
  const passed = $derived(happened ? secondsSince(at) : 0);
  const made = $derived(moved(added, passed));
  const done = $derived(moved(ended, passed));
  const most = $derived(Math.max(...made, ...done));
  const text = $derived(
    most > 0
      ? `Last ${made.length}s: ${count(sum(made))} added, ${count(sum(done))} finished, peak ${count(most)}/s.`
      : 'No jobs were added or finished in the last minute.',
  );
</script>

<span class="spark" title={text}>
  {#if most > 0}
    <svg {width} height={HEIGHT} viewBox="0 0 {width} {HEIGHT}" aria-hidden="true">
      <path d={linePath(made, most, width, HEIGHT)} stroke="var(--accent-fill)" />
      <path d={linePath(done, most, width, HEIGHT)} stroke="var(--ok-fill)" stroke-dasharray="3 2" />
    </svg>
  {/if}
  <span class="sr">{text}</span>
</span>

<style>
  .spark {
    display: inline-flex;
    height: 22px;
    vertical-align: middle;
  }
  path {
    fill: none;
    stroke-width: 1.3;
    stroke-linejoin: round;
  }
</style>

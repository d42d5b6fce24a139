<!-- @component A chart's card, with its title and a legend that has each series' value for the whole period. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import type { HistoryView } from '../bindings/HistoryView';
  import { count } from '../lib/format';
  import { formatValue, shownSeries, titleOf, totalOf, type ChartSpec } from './chartModel';

  interface Props {
    spec: ChartSpec;
    view: HistoryView;
    compare: boolean;
    children: Snippet;
  }
  let { spec, view, compare, children }: Props = $props();

  function legendValue(total: number): string {
    if (spec.kind !== 'area') return formatValue(spec, total);
    return `${view.depthNow === null ? '' : `${count(view.depthNow)} now · `}peak ${count(total)}`;
  }
</script>

<section class="card {spec.kind}" data-testid="history.{spec.id}">
  <div class="head">
    <h2>{titleOf(spec, view.stepMs)}</h2>
    <ul class="num">
      {#each shownSeries(spec, view) as { metric, label, tone } (metric)}
        {const total = $derived(totalOf(view, metric))}
        <li>
          <i class="dot tone-{tone}"></i>{label}
          {#if total !== null}<b data-testid="history.{metric}">{legendValue(total)}</b>{spec.kind === 'bars'
              ? ' total'
              : ''}{/if}
        </li>
      {/each}
      {#if compare}<li>
          <i class="dashes"></i>{spec.kind === 'lines' ? 'Median (previous period)' : 'Previous period'}
        </li>{/if}
    </ul>
  </div>
  {@render children()}
</section>

<style>
  section {
    display: flex;
    flex-direction: column;
    padding: 10px var(--s2) var(--s2);
  }
  .area {
    grid-column: span 2;
  }
  .head {
    padding: 0 var(--s1);
  }
  .area .head {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    justify-content: space-between;
    margin-bottom: var(--s1);
  }
  h2 {
    font: 600 var(--t-md) var(--sans);
    letter-spacing: normal;
  }
  ul {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--s3);
    color: var(--text2);
    font-size: 12px;
    line-height: 18px;
  }
  li {
    display: flex;
    align-items: center;
    gap: 5px;
    white-space: nowrap;
  }
  .dashes {
    width: 12px;
    border-top: 1px dashed var(--text2);
  }
</style>

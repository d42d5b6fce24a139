<!-- @component The layer behind a chart's data: periods without data, alerts, and the selected range. -->
<script lang="ts">
  import type { HistoryView } from '../bindings/HistoryView';
  import { alertBands, fractionOf, overlaps, unrecordedRanges } from './bands';
  import type { ChartSpec } from './chartModel';
  import { rangeOf, type TimeRange } from './periods';

  let { spec, view, selected }: { spec: ChartSpec; view: HistoryView; selected: TimeRange | null } = $props();

  const range = $derived(rangeOf(view));
  const bands = $derived(alertBands(view.alerts).filter((band) => !band.thin || spec.kind === 'area'));
  const share = ({ from, to }: TimeRange): number => fractionOf(to, range) - fractionOf(from, range);
  const place = (part: TimeRange): string =>
    `left: ${fractionOf(part.from, range) * 100}%; width: ${share(part) * 100}%`;
</script>

{#each unrecordedRanges(spec, view) as gap, index (index)}
  <div class="gap-band" style={place(gap)} data-testid="history.gap">
    {#if share(gap) > 0.3}<span>No data</span>{/if}
  </div>
{/each}
{#each bands as band, index (index)}
  <div class={[`band tone-${band.tone}`, { thin: band.thin }]} style={place(band)} data-testid="history.band"></div>
{/each}
{#if selected && overlaps(selected, range)}
  <div class="selected tone-accent" style={place(selected)} data-testid="history.selection"></div>
{/if}

<style>
  div {
    position: absolute;
    top: 0;
    height: 100%;
  }
  .gap-band {
    display: grid;
    place-items: center;
    background: repeating-linear-gradient(135deg, var(--hover) 0 1px, transparent 1px 9px);
  }
  span {
    position: relative;
    z-index: 1;
    padding: 0 var(--s1);
    background: var(--bg1);
    color: var(--text3);
    font: var(--t-xs) var(--sans);
    white-space: nowrap;
  }
  .band {
    min-width: 3px;
    border-inline: 1px solid var(--edge);
    background: var(--tint);
  }
  .thin {
    top: -4px;
    height: 3px;
    border: 0;
    background: var(--f);
  }
  .selected {
    min-width: 3px;
    border: 1px solid var(--f);
    background: var(--tint);
  }
</style>

<!-- @component The symbols that occur in some timelines. -->
<script lang="ts">
  import WordMark from '../components/WordMark.svelte';
  import { legendOf, type Lane } from './labels';

  let { lanes, isToScale }: { lanes: Lane[]; isToScale: boolean } = $props();

  const legend = $derived(legendOf(lanes));
</script>

<div class="legend t2" aria-hidden="true" data-testid="playground.legend">
  {#each legend.words as word (word)}<WordMark {word} quiet />{/each}
  {#each legend.shapes as [id, label] (id)}<span><i class={id}></i>{label}</span>{/each}
  {#if !isToScale}<span>(not to scale)</span>{/if}
</div>

<style>
  .legend {
    display: flex;
    flex-wrap: wrap;
    gap: 0 var(--s3);
  }
  .legend span {
    display: inline-flex;
    align-items: center;
    gap: 4px;
  }
  i {
    width: 14px;
    height: 9px;
    border: 1px solid var(--ctl);
    border-radius: 2px;
  }
  i.delayed {
    border: 1px dashed var(--warn);
  }
  i.retry {
    border: 1px dashed var(--danger);
  }
  i.active {
    border-color: var(--accent);
    background: var(--accent);
  }
  i.removed {
    height: 0;
    border: 0;
    border-top: 1.5px solid var(--danger);
  }
  i.lost {
    border-color: var(--accent);
    background: repeating-linear-gradient(135deg, var(--accent) 0 2px, transparent 0 5px);
  }
  i.failedRun {
    border-color: var(--danger);
    background: var(--danger);
  }
  i.key,
  i.idle {
    height: 6px;
    border: 0;
    background: var(--dedup-fill);
  }
  i.idle {
    opacity: 0.4;
  }
  i.reset {
    width: 2px;
    height: 12px;
    border: 0;
    background: var(--text);
  }
</style>

<!-- @component What can be done with the selected rows, in a strip below them: rows do not move when it comes. -->
<script lang="ts" generics="Row">
  import { count } from '../lib/format';
  import { handsOverFocus } from '../lib/listFocus';
  import { bulkLabel, canRunBulk, forMany, type RowAction } from '../lib/rowActions.svelte';
  import type { Selection } from '../lib/selection.svelte';

  interface Props {
    testid: string;
    selection: Selection<Row>;
    actions: RowAction<Row>[];
    /** The loaded rows. */
    rows: Row[];
    /** Matching rows, loaded or not. */
    total: number;
    /** What the selected rows are, for example "18 waiting, 1 active". */
    describe?: ((rows: Row[]) => string) | undefined;
  }
  let { testid, selection, actions, rows, total, describe }: Props = $props();

  const n = $derived(selection.count(total));
  const split = $derived(selection.all ? '' : (describe?.(selection.rows) ?? ''));

  // Toasts stay above the bar, which wraps in a narrow window.
  let height = $state(0);
  $effect(() => {
    document.body.style.setProperty('--bulk-bar-height', `${height}px`);
    return () => document.body.style.removeProperty('--bulk-bar-height');
  });
</script>

<div
  class="strip"
  role="region"
  aria-label="Selection"
  data-testid="{testid}.bulk"
  bind:offsetHeight={height}
  {@attach handsOverFocus}
>
  <span class="num" role="status">
    <b>{selection.all ? (selection.counted ? `All ${n} matches` : 'All matches') : `${n} selected`}</b>{#if split}<span
        class="t2"
      >
        &nbsp;({split})
      </span>{/if}
  </span>
  {#if !selection.all && (total > selection.rows.length || !selection.counted)}
    <button
      class="link num"
      type="button"
      data-testid="{testid}.bulk.all"
      onclick={() => selection.setAll(rows, total)}
    >
      Select all{selection.counted ? ` ${count(total)}` : ''} matches
    </button>
  {/if}
  {#each forMany(actions, selection, total) as action (action.id)}
    <button
      type="button"
      class={['btn', { danger: action.danger }]}
      disabled={!canRunBulk(action)}
      data-testid="{testid}.bulk.{action.id}"
      onclick={() => action.bulk?.run(selection)}
    >
      {bulkLabel(action, selection, total)}
    </button>
  {/each}
  <button
    class="btn ghost"
    type="button"
    title="Clear selection (Esc)"
    data-testid="{testid}.bulk.clear"
    onclick={() => selection.clear()}
  >
    Clear
  </button>
  <span class="t2 paused">Live updates paused</span>
</div>

<style>
  .strip {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 6px 10px;
    min-height: 42px;
    padding: 6px var(--s4);
    border-top: 1px solid var(--line);
    background: var(--sel);
  }
  .paused {
    margin-left: auto;
    font-size: 12px;
  }
</style>

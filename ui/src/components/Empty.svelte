<!-- @component What an empty table says: either nothing is there yet, or the filter hides it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { count } from '../lib/format';
  import { incompleteNote } from '../lib/places.svelte';

  interface Props {
    /** What the rows are, in the plural. */
    what: string;
    filtered: boolean;
    hidden: number;
    /** Whether the page says that it has left rows out. */
    partial?: boolean;
    onclear: () => void;
    children: Snippet;
  }
  let { what, filtered, hidden, partial = false, onclear, children }: Props = $props();

  const incomplete = $derived(partial || incompleteNote(what) !== undefined);
</script>

{#if filtered && hidden > 0}
  <p>
    No {what} match{incomplete ? ' in the part that was read' : ''}.
    {`${count(hidden)} ${hidden === 1 ? 'is' : 'are'}`} hidden by the filter.
  </p>
  <p class="next">
    <button class="btn" type="button" data-testid="filter.clear" onclick={onclear}>Clear filter</button>
  </p>
{:else if incomplete}
  <p>No {what} in the part that was read.</p>
{:else}
  {@render children()}
{/if}

<style>
  .next {
    margin-top: 12px;
  }
</style>

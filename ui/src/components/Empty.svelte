<!-- @component What an empty table says: either nothing is there yet, or the filter hides it. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import EmptyState from '../controls/EmptyState.svelte';
  import { plural } from '../lib/format';
  import type { IconName } from '../lib/icons';
  import { incompleteNote } from '../lib/places.svelte';
  import Sentence from './Sentence.svelte';

  interface Props {
    /** What the rows are, in the plural. */
    what: string;
    filtered: boolean;
    hidden: number;
    /** Whether the page says that it has left rows out. */
    partial?: boolean;
    /** Whether a tab also hides rows, so that `hidden` is not due to the filter alone. */
    inTab?: boolean;
    /** Why the filter cannot match. */
    hint?: string | undefined;
    /** Buttons that change the filter so that it may match. */
    fixes?: Snippet;
    /** The icon and headline of a list that has no rows even without the filter. */
    icon?: IconName | undefined;
    title?: string | undefined;
    onclear: () => void;
    children: Snippet;
  }
  let {
    what,
    filtered,
    hidden,
    partial = false,
    inTab = false,
    hint,
    fixes,
    icon,
    title,
    onclear,
    children,
  }: Props = $props();

  const incomplete = $derived(partial || incompleteNote(what) !== undefined);
</script>

{#if filtered && (hidden > 0 || hint)}
  <EmptyState icon="search" title="No matching {what}{incomplete ? ' in the data that was scanned' : ''}">
    {#if hint}<p data-testid="filter.hint"><Sentence text={hint} /></p>{/if}
    {#if hidden > 0 && !incomplete && !inTab}<p>The filter is hiding {plural(hidden, what.slice(0, -1))}.</p>{/if}
    <div class="row-buttons fixes">
      {@render fixes?.()}<button class="btn" type="button" data-testid="filter.clear" onclick={onclear}>
        Clear filter
      </button>
    </div>
  </EmptyState>
{:else if incomplete}
  <p>No {what} in the data that was scanned.</p>
{:else if icon && title}
  <EmptyState {icon} {title}>{@render children()}</EmptyState>
{:else}
  {@render children()}
{/if}

<style>
  .fixes {
    justify-content: center;
  }
</style>

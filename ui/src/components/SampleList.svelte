<!-- @component The first few of the rows that a dialog asks about, and how many more there are. -->
<script lang="ts" generics="Row">
  import type { Snippet } from 'svelte';
  import { count } from '../lib/format';

  interface Props {
    rows: Row[];
    total: number;
    rowKey: (row: Row) => string;
    /** Widths of a row's parts, as for `grid-template-columns`. */
    columns: string;
    row: Snippet<[Row]>;
  }
  const ROWS_WITHOUT_SCROLLING = 5;
  let { rows, total, rowKey, columns, row }: Props = $props();
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex -->
<ul aria-label="Preview" hidden={rows.length === 0} tabindex={rows.length > ROWS_WITHOUT_SCROLLING ? 0 : undefined}>
  {#each rows as one (rowKey(one))}<li style:grid-template-columns={columns}>{@render row(one)}</li>{/each}
  {#if rows.length > 0 && total > rows.length}<li class="t3">and {count(total - rows.length)} more</li>{/if}
</ul>

<style>
  ul {
    margin-top: 8px;
    /* Half a row shows that the list scrolls. */
    max-height: 138px;
    overflow-y: auto;
    padding: 4px 8px;
    border: 1px solid var(--line);
    border-radius: 6px;
  }
  li {
    display: grid;
    align-items: center;
    gap: 8px;
    padding: 2px 0;
  }
</style>

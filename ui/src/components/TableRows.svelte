<!-- @component The rows of a table that are in or near the viewport. DataTable handles their events. -->
<script lang="ts" generics="Row">
  import type { Snippet } from 'svelte';
  import type { Selection } from '../lib/selection.svelte';
  import { CELL_PADDING, HEADING_HEIGHT, type Heading, type SizedColumn, type Slice } from '../lib/table';
  import Icon from './Icon.svelte';
  import Sentence from './Sentence.svelte';

  interface Props {
    /** The prefix of the rows' element IDs. */
    uid: string;
    testid: string;
    rows: Row[];
    slice: Slice;
    offsets: number[];
    columns: SizedColumn[];
    headings: ReadonlyMap<number, Heading> | undefined;
    rowKey: (row: Row) => string;
    rowAttrs: ((row: Row) => Record<string, string | number | undefined>) | undefined;
    cell: Snippet<[Row, string, number]>;
    mark: Snippet<[Row]> | undefined;
    selection: Selection<Row> | undefined;
    open: string | undefined;
    activeKey: string | null;
    past: { has: (key: string) => boolean } | undefined;
    /** Whether rows can have several lines, so that cells align with the first one. */
    wraps: boolean;
  }
  let p: Props = $props();

  const start = $derived(p.slice.start);
  const drawn = $derived(p.rows.slice(start, p.slice.end));
  const topOf = (index: number) => p.offsets[index] ?? 0;
</script>

<div class={['rows', { wraps: p.wraps }]} role="presentation" style:padding-top="{topOf(start)}px">
  <!-- Keyed by position, so new rows at the top reuse the existing elements. -->
  {#each drawn as row, i (start + i)}
    {const index = $derived(start + i)}
    {const key = $derived(p.rowKey(row))}
    {const heading = $derived(p.headings?.get(index))}
    {const selected = $derived(p.selection?.has(key))}
    {#if heading}
      <!-- Each row states its own status, so screen readers can skip this. -->
      <div class="group-head" aria-hidden="true" data-testid="{p.testid}.section" style:height="{HEADING_HEIGHT}px">
        {heading.title}<span class="sub num">{heading.count}</span>
        <span class="sub push"><Sentence text={heading.hint} /></span>
      </div>
    {/if}
    <div
      class={['table-row', { open: key === p.open, active: key === p.activeKey, past: p.past?.has(key) }]}
      role="row"
      tabindex="-1"
      id="{p.uid}-{index}"
      aria-rowindex={index + 2}
      aria-selected={selected ?? key === p.open}
      aria-current={key === p.open ? 'true' : undefined}
      data-testid="{p.testid}.row"
      data-index={index}
      style:height="{topOf(index + 1) - topOf(index) - (heading ? HEADING_HEIGHT : 0)}px"
      {...p.rowAttrs?.(row)}
    >
      {#if p.selection}
        <div
          role="gridcell"
          class={['box', { marked: p.mark && !p.selection.any }]}
          data-check
          data-testid="{p.testid}.check"
        >
          <span class={['check', { on: selected }]}>
            {#if selected}<Icon name="check" size={12} />{/if}
          </span>
          {#if !p.selection.any}{@render p.mark?.(row)}{/if}
        </div>
      {/if}
      {#each p.columns as column (column.id)}
        <div role="gridcell" class={{ cut: !column.fixed, right: column.align === 'right' }}>
          {@render p.cell(row, column.id, column.size - CELL_PADDING)}
        </div>
      {/each}
    </div>
  {/each}
</div>

<style>
  .table-row {
    display: grid;
    grid-template-columns: var(--columns);
    align-items: center;
    padding: 0 10px;
    border-bottom: 1px solid var(--line);
    font-variant-numeric: tabular-nums;
    cursor: default;
    contain: size layout style;
  }
  .wraps .table-row {
    align-items: start;
    padding-top: calc((var(--row) - 20px) / 2);
  }
  .table-row:hover {
    background: var(--bg2);
  }
  .table-row.open,
  .table-row[aria-selected='true'] {
    background: var(--sel);
  }
  /* Opacity would take the text below the minimum contrast. */
  .table-row.past {
    --text: var(--text3);
    --text2: var(--text3);
    color: var(--text3);
    filter: grayscale(1);
  }
  .table-row.active {
    box-shadow: inset 2px 0 var(--ctl);
  }
  .table-row.open {
    box-shadow: inset 2px 0 var(--accent);
  }
  :global([role='grid']:focus-visible) .table-row.active {
    box-shadow: inset 0 0 0 2px var(--accent);
  }
  /* The oldest row of a day shows its date on the line that separates it from the previous day. */
  .table-row[data-day] {
    z-index: 1;
    position: relative;
    border-bottom-color: var(--line2);
  }
  .table-row[data-day]::after {
    content: attr(data-day);
    position: absolute;
    right: var(--s4);
    bottom: -9px;
    padding: 0 var(--s2);
    border: 1px solid var(--line2);
    border-radius: 9px;
    background: var(--bg1);
    color: var(--text2);
    font: var(--t-xs) var(--sans);
  }
  .table-row > div {
    padding: 0 6px;
  }
  .box {
    display: flex;
    align-items: center;
    justify-content: center;
    height: 100%;
  }
  .wraps .box {
    height: 20px;
  }
  .table-row:not(:hover) .marked .check,
  .table-row:hover .marked :global(.check ~ *) {
    display: none;
  }
  .table-row :global(.btn) {
    height: 24px;
    min-height: 24px;
    vertical-align: middle;
  }
  .right {
    justify-content: flex-end;
    text-align: right;
  }
  .group-head .sub {
    font-weight: 400;
  }
  @media (forced-colors: active) {
    .table-row.open,
    .table-row.active {
      outline: 2px solid Highlight;
      outline-offset: -2px;
    }
  }
</style>

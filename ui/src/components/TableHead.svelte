<!-- @component The header row of a table: headings that sort, edges that resize, and the box that selects all matches.
  Resizing by keyboard is in the menu of columns, so that the way from the filter to the rows stays one press of Tab. -->
<script lang="ts">
  import type { ColumnChoice } from '../lib/columns.svelte';
  import type { SizedColumn } from '../lib/table';
  import Icon from './Icon.svelte';

  interface Props {
    columns: SizedColumn[];
    /** Least width of a row, in px. */
    width: number;
    sort?: string | undefined;
    reverse?: boolean | undefined;
    onsort?: ((sort: string) => void) | undefined;
    choice?: ColumnChoice | undefined;
    /** State of the box over the rows' boxes; absent without selection. */
    checked?: 'none' | 'some' | 'all' | undefined;
    oncheck?: () => void;
    /** Whether the rows still answer the previous query. */
    stale?: boolean | undefined;
  }
  let { columns, width, sort, reverse = false, onsort, choice, checked, oncheck, stale = false }: Props = $props();

  let dragged = $state.raw<{ column: SizedColumn; startX: number; startWidth: number } | null>(null);

  function grab(event: PointerEvent, column: SizedColumn) {
    const edge = event.currentTarget as HTMLElement;
    dragged = { column, startX: event.clientX, startWidth: column.size };
    edge.setPointerCapture(event.pointerId);
    event.preventDefault();
  }

  function drag(event: PointerEvent) {
    if (dragged) choice?.resize(dragged.column, dragged.startWidth + event.clientX - dragged.startX);
  }
</script>

<div class="head" role="row" aria-rowindex={1} style:min-width="{width}px">
  {#if checked !== undefined}
    <div role="columnheader" class="box">
      <button
        type="button"
        role="checkbox"
        aria-checked={checked === 'some' ? 'mixed' : checked === 'all'}
        aria-label="Select all matching rows"
        title="Select all matching rows"
        data-testid="table.checkAll"
        disabled={stale}
        onclick={() => oncheck?.()}
      >
        <span class={['check', { on: checked !== 'none' }]}>
          {#if checked === 'all'}<Icon name="check" size={12} />{:else if checked === 'some'}<i></i>{/if}
        </span>
      </button>
    </div>
  {/if}
  {#each columns as column (column.id)}
    {const sorted = $derived(column.sort !== undefined && column.sort === sort)}
    <div
      role="columnheader"
      class={{ right: column.align === 'right' }}
      title={column.title}
      aria-sort={sorted ? (reverse ? 'descending' : 'ascending') : undefined}
    >
      {#if column.sort !== undefined}
        <button type="button" class={{ sorted }} onclick={() => onsort?.(column.sort!)}>
          <span class="cut">{column.label}</span>
          {#if sorted}<Icon name={reverse ? 'sortUp' : 'down'} size={12} />{/if}
        </button>
      {:else}
        <span class="cut">{column.label}</span>
        {#if !column.label}<span class="sr">{column.title}</span>{/if}
      {/if}
      {#if choice && !column.fixed}
        <!-- svelte-ignore a11y_no_static_element_interactions (for the pointer only; the menu of columns has the same) -->
        <span
          class={['edge', { dragged: dragged?.column.id === column.id }]}
          data-testid="table.edge"
          data-column={column.id}
          onpointerdown={(event) => grab(event, column)}
          onpointermove={drag}
          onpointerup={() => (dragged = null)}
          onpointercancel={() => (dragged = null)}
        ></span>
      {/if}
    </div>
  {/each}
</div>

<style>
  .head {
    position: sticky;
    top: 0;
    z-index: 2;
    display: grid;
    grid-template-columns: var(--columns);
    height: 32px;
    padding: 0 10px;
    background: var(--bg1);
    border-bottom: 1px solid var(--line);
    color: var(--text3);
    font: 500 var(--t-sm) var(--sans);
  }
  .head > div {
    position: relative;
    display: flex;
    align-items: center;
    min-width: 0;
    padding: 0 6px;
  }
  .head > .box {
    padding: 0;
  }
  .head button {
    display: flex;
    align-items: center;
    gap: 3px;
    min-width: 0;
    min-height: 24px;
    margin: 0 -4px;
    padding: 0 4px;
    border: 0;
    border-radius: 4px;
    background: none;
    cursor: pointer;
  }
  .head .box button {
    justify-content: center;
    width: 100%;
    margin: 0;
    padding: 0;
  }
  .head button:hover,
  .head button.sorted {
    color: var(--text);
  }
  .right {
    justify-content: flex-end;
  }
  .edge {
    position: absolute;
    top: 0;
    right: -4px;
    bottom: 0;
    z-index: 1;
    width: 9px;
    cursor: col-resize;
    touch-action: none;
  }
  /* Beyond the last column there is nothing, and the table would scroll sideways. */
  .head > div:last-child .edge {
    right: 0;
  }
  .edge::after {
    content: '';
    position: absolute;
    top: 6px;
    bottom: 6px;
    left: 4px;
    width: 1px;
    background: transparent;
  }
  .head:hover .edge::after {
    background: var(--line);
  }
  .edge:hover::after,
  .edge.dragged::after {
    background: var(--accent);
  }
</style>

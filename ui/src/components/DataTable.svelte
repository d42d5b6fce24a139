<!-- @component A virtual table whose row heights are computed, never measured. Only what is visible is drawn; nothing reflows when data comes.
  The grid keeps the focus and names its active row (aria-activedescendant): a row can be scrolled away or be pushed down by
  newer ones without losing the keyboard. While a drawer is open, its item is the active row, so moving one moves the other.
  With a selection: Space, Shift and Ctrl as in a file list; Ctrl A takes the loaded rows, again all that match. With
  actions: their keys, and a context menu (right click, Shift F10). -->
<script lang="ts" generics="Row">
  import { untrack, type Snippet } from 'svelte';
  import { settings, rowHeight } from '../lib/settings.svelte';
  import type { ColumnChoice } from '../lib/columns.svelte';
  import { isRowShortcut, pressOnCurrentRow, provideCurrentRow, provideSelectedRows } from '../lib/currentRow.svelte';
  import { focusDrawer, registerList } from '../lib/listFocus';
  import { pressOnSelection, type RowAction } from '../lib/rowActions.svelte';
  import type { Selection } from '../lib/selection.svelte';
  import {
    CELL_PADDING,
    HEADING_HEIGHT,
    ROW_PADDING,
    layoutColumns,
    measureContent,
    moveTo,
    rowOffsets,
    visibleSlice,
    type Column,
    type ContentWidths,
    type Heading,
    type Hold,
  } from '../lib/table';
  import { inChord } from '../lib/shortcuts';
  import RowMenu from './RowMenu.svelte';
  import TableHead from './TableHead.svelte';
  import TableRows from './TableRows.svelte';
  import TableSkeleton from './TableSkeleton.svelte';

  interface Props {
    label: string;
    /** Test id of the table's screen: rows get `<testid>.row`. */
    testid: string;
    columns: Column<Row>[];
    rows: Row[];
    /** Rows there are, loaded or not. */
    total: number;
    rowKey: (row: Row) => string;
    /** Converts an earlier key of a row to its current key. Given for a table whose keys can change. */
    currentKey?: (key: string) => string;
    rowAttrs?: (row: Row) => Record<string, string | number | undefined>;
    /** Receives the row, the column's ID and the cell's inner width in px. */
    cell: Snippet<[Row, string, number]>;
    /** Height of a row, in px, where the rows have more than one line. */
    rowHeight?: number | undefined;
    /** Returns the height in px that a row needs beyond its first line, given the inner width of any column. */
    extraHeight?: ((row: Row, widthOf: (column: string) => number) => number) | undefined;
    /** Headings, by the index of the row below them. */
    headings?: ReadonlyMap<number, Heading> | undefined;
    /** The cells of a last row with totals, by column ID. */
    footer?: Snippet<[string]>;
    /** Takes the place of a row's checkbox until the row is hovered or any row is selected. */
    mark?: Snippet<[Row]> | undefined;
    /** Shown instead of rows when there are none. */
    empty: Snippet;
    /** False until the first answer: skeleton rows instead of `empty`. */
    ready: boolean;
    /** Whether the rows still answer the previous query. */
    stale?: boolean;
    /** Key of the row whose drawer is open. */
    open?: string;
    dimmed?: boolean;
    sort?: string;
    reverse?: boolean;
    onsort?: (sort: string) => void;
    /** Opens a row. `isStep` is false if an open drawer follows the cursor, which is not a step in the browser's history. */
    onopen?: (row: Row, isStep: boolean) => void;
    /** What can be done with a row: its keys and its menu. */
    actions?: RowAction<Row>[];
    /** What a row is called where the palette offers its actions. */
    nameOf?: (row: Row) => string;
    /** Given for a table whose rows can be selected. */
    selection?: Selection<Row>;
    /** Given for a table whose columns can be hidden and resized. */
    choice?: ColumnChoice;
    /** Text that Ctrl C copies. */
    oncopy?: (row: Row) => void;
    /** The visible rows changed. */
    onview?: (first: number, last: number) => void;
    /** The reader nears the last loaded row. */
    onend?: () => void;
    /** Somebody is busy with the rows, or not any more: they should stand still. */
    onhold?: (hold: Hold) => void;
    /** Keys of rows that have ended and are about to leave. */
    past?: { has: (key: string) => boolean };
  }
  let p: Props = $props();

  const HOLD_MS = 1500;
  const uid = $props.id();
  let viewport = $state<HTMLElement>();
  let scrollTop = $state(0);
  let height = $state(0);
  let width = $state(0);
  let cursor = $state<string | null>(null);
  /** Whether the cursor is to be placed as soon as the rows are current. */
  let isEntering = $state(false);
  /** Whether the table has the focus only because of a navigation. */
  let isFocusAutomatic = $state(false);
  let holdTimer: ReturnType<typeof setTimeout> | undefined;
  let inside = $state(false);
  let pointing = $state(false);
  let menu = $state.raw<{ row: Row; x: number; y: number } | null>(null);

  const SELECT_WIDTH = 28;
  const headHeight = 32;
  /** The next page is loaded when fewer rows than this are left below the viewport. */
  const NEAR_END_ROWS = 15;
  const size = $derived(p.rowHeight ?? rowHeight());
  const isGrid = $derived(p.rows.length > 0 || !p.ready);
  const boxes = $derived(p.selection ? SELECT_WIDTH : 0);
  const chosen = $derived(p.choice?.apply(p.columns) ?? p.columns);

  let measured: ContentWidths = {};
  let staleRows: Row[] | null = null;
  const content = $derived.by(() => {
    if (staleRows !== null && staleRows !== p.rows) [measured, staleRows] = [{}, null];
    return (measured = measureContent(chosen, p.rows, measured));
  });
  const columns = $derived(layoutColumns(chosen, content, width === 0 ? 0 : Math.max(1, width - boxes - ROW_PADDING)));
  const template = $derived([...(boxes ? [boxes] : []), ...columns.map((c) => c.size)].join('px ') + 'px');
  const rowWidth = $derived(columns.reduce((sum, c) => sum + c.size, boxes + ROW_PADDING));
  const offsets = $derived.by(() => {
    const { rows, headings, extraHeight } = p;
    const widthOf = (id: string) => (columns.find((c) => c.id === id)?.size ?? CELL_PADDING) - CELL_PADDING;
    const extra = (index: number) => extraHeight?.(rows[index]!, widthOf) ?? 0;
    return rowOffsets(rows.length, (index) => size + extra(index) + (headings?.has(index) ? HEADING_HEIGHT : 0));
  });
  const slice = $derived(visibleSlice(scrollTop, height - headHeight, offsets));
  const cursorKey = $derived(cursor !== null && p.currentKey ? p.currentKey(cursor) : cursor);
  const activeKey = $derived(p.open || cursorKey);
  const activeIndex = $derived(activeKey === null ? -1 : p.rows.findIndex((row) => p.rowKey(row) === activeKey));

  $effect(() => {
    const { first, last } = slice;
    const nearEnd = p.rows.length > 0 && last > p.rows.length - NEAR_END_ROWS;
    untrack(() => {
      p.onview?.(first, last);
      if (nearEnd) p.onend?.();
    });
  });

  const checked = $derived.by(() => {
    if (!p.selection) return undefined;
    if (!p.selection.any) return 'none';
    return p.rows.every((row) => p.selection?.has(p.rowKey(row))) ? 'all' : 'some';
  });

  provideCurrentRow('table', () => {
    const row = p.rows[activeIndex];
    return row && p.actions && p.nameOf && !isEntering ? { name: p.nameOf(row), row, actions: p.actions } : null;
  });

  /** The selection that shortcuts and the palette act on. If only the active row is selected, they act on that row. */
  const actedOn = $derived.by(() => {
    const { selection, actions = [], total } = p;
    const row = isEntering ? undefined : p.rows[activeIndex];
    if (!selection?.any || (row && !selection.isMany(total) && selection.has(p.rowKey(row)))) return null;
    return { selection, actions, total };
  });
  provideSelectedRows(() => (p.stale ? null : actedOn));

  // The cursor stays on the drawer's item when the drawer closes.
  $effect(() => {
    if (!p.open) return;
    cursor = p.open;
    untrack(() => scrollTo(activeIndex));
  });

  $effect(() => {
    if (!isEntering || !p.ready || p.stale) return;
    isEntering = false;
    untrack(() => activate(activeIndex < 0 ? 0 : activeIndex));
  });

  registerList({
    focusOnly() {
      isFocusAutomatic = true;
      focus();
    },
    enter() {
      isEntering = true;
      focus();
    },
  });

  $effect(() => {
    const choosing = menu !== null || (p.selection?.any ?? false);
    const hold = choosing ? 'choosing' : pointing ? 'pointing' : inside ? 'inside' : 'no';
    untrack(() => p.onhold?.(hold));
  });

  export function focus() {
    viewport?.focus({ preventScroll: true });
  }

  export function scrollToTop() {
    viewport?.scrollTo({ top: 0 });
    scrollTop = 0;
  }

  /** Sizes the columns from scratch when the next rows arrive, because they answer another query. */
  export function remeasure() {
    staleRows = p.rows;
  }

  function activate(index: number) {
    const row = p.rows[index];
    if (!row) return;
    cursor = p.rowKey(row);
    if (p.open && p.open !== cursor) p.onopen?.(row, false);
    scrollTo(index);
  }

  function scrollTo(index: number) {
    if (index < 0 || !viewport) return;
    const [top = 0, bottom = 0] = offsets.slice(index, index + 2);
    const seen = height - headHeight;
    if (top < viewport.scrollTop) viewport.scrollTop = top;
    else if (seen > 0 && bottom > viewport.scrollTop + seen) viewport.scrollTop = bottom - seen;
  }

  function keydown(event: KeyboardEvent) {
    // The key after G names a screen; here it would move, or act on the row.
    if (inChord() || belongsToControl(event)) return;
    const row = isEntering ? undefined : p.rows[activeIndex];
    const ctrl = event.ctrlKey || event.metaKey;
    const plain = !ctrl && !event.altKey;
    if (event.key === 'Enter' && plain && row && p.onopen) openByKeyboard(row);
    else if (ctrl && event.key === 'c' && row && p.oncopy && !getSelection()?.toString()) p.oncopy(row);
    else if (((event.shiftKey && event.key === 'F10') || event.key === 'ContextMenu') && row) menuOnActive(row);
    else if (plain && move(event)) void 0;
    else if (select(event, row)) void 0;
    else if (!pressOnSelected(event) && !pressOnCurrentRow(event)) return;
    event.preventDefault();
    event.stopPropagation();
  }

  /** The box that selects all rows leaves its other keys to the list. */
  function belongsToControl(event: KeyboardEvent): boolean {
    const control = (event.target as HTMLElement).closest('button, a, input');
    if (control?.matches('[role="checkbox"]')) return [' ', 'Enter', 'Tab'].includes(event.key);
    return control !== null;
  }

  function pressOnSelected(event: KeyboardEvent): boolean {
    if (!actedOn || !isRowShortcut(event)) return false;
    // The selected rows still answer the previous query.
    if (p.stale) return true;
    return pressOnSelection(actedOn.actions, event, actedOn.selection, actedOn.total);
  }

  function openByKeyboard(row: Row) {
    p.onopen?.(row, true);
    void focusDrawer();
  }

  /** Moves the active row; with Shift the selection follows. */
  function move(event: KeyboardEvent): boolean {
    const page = Math.max(1, slice.last - slice.first);
    const from = p.rows[activeIndex];
    const target = moveTo(event.key, activeIndex, p.rows.length, page, settings.singleKeys);
    if (target === null || p.rows.length === 0) return false;
    activate(target);
    const to = p.rows[target];
    if (event.shiftKey && p.selection && to) {
      if (!p.selection.any && from) p.selection.toggle(p.rows, from);
      p.selection.range(p.rows, to);
    }
    return true;
  }

  function select(event: KeyboardEvent, row: Row | undefined): boolean {
    const selection = p.selection;
    if (!selection) return false;
    if (event.key === ' ' && row) {
      if (event.shiftKey) selection.range(p.rows, row);
      else selection.toggle(p.rows, row);
    } else if ((event.ctrlKey || event.metaKey) && event.key === 'a') selection.more(p.rows);
    // Esc closes the drawer first; that is the frame's.
    else if (event.key === 'Escape' && !p.open && selection.any) selection.clear();
    else return false;
    return true;
  }

  function click(event: MouseEvent) {
    const target = event.target as HTMLElement;
    const index = Number(target.closest<HTMLElement>('[data-index]')?.dataset.index);
    const row = p.rows[index];
    if (!row) return;
    const isCheckbox = target.closest('[data-check]') !== null;
    if (p.selection && event.shiftKey && isCheckbox) p.selection.toggleRange(p.rows, row);
    else if (p.selection && event.shiftKey) p.selection.range(p.rows, row);
    else if (p.selection && (event.ctrlKey || event.metaKey || isCheckbox)) p.selection.toggle(p.rows, row);
    else if (!target.closest('button, a')) p.onopen?.(row, true);
    activate(index);
  }

  function menuOnActive(row: Row) {
    const place = document.getElementById(`${uid}-${activeIndex}`)?.getBoundingClientRect();
    if (p.actions && place) menu = { row, x: place.left + 40, y: place.bottom - 4 };
  }

  function contextmenu(event: MouseEvent) {
    const place = (event.target as HTMLElement).closest<HTMLElement>('[data-index]');
    const index = place ? Number(place.dataset.index) : activeIndex;
    const row = p.rows[index];
    if (!p.actions || !row || (event.target as HTMLElement).closest('.head')) return;
    event.preventDefault();
    if (!place) return menuOnActive(row);
    activate(index);
    menu = { row, x: event.clientX, y: event.clientY };
  }

  function closeMenu() {
    menu = null;
    focus();
  }

  /** A row that gets the focus by script hands it to the table and becomes the active one. */
  function focusin(event: FocusEvent) {
    const row = (event.target as HTMLElement).closest<HTMLElement>('[data-index]');
    if (row && event.target === row) {
      activate(Number(row.dataset.index));
      focus();
    } else if (event.target === viewport && activeIndex < 0 && !p.open && !isEntering && !isFocusAutomatic) {
      activate(slice.first);
    }
  }

  function point(event: PointerEvent) {
    clearTimeout(holdTimer);
    inside = true;
    pointing = true;
    if ((event.target as HTMLElement).closest('button, a')) return;
    holdTimer = setTimeout(() => (pointing = false), HOLD_MS);
  }

  function unpoint() {
    clearTimeout(holdTimer);
    inside = false;
    pointing = false;
  }

  $effect(() => () => clearTimeout(holdTimer));
</script>

<!-- A grid holds rows only, so a table with a sentence instead of rows is none. -->
<!-- svelte-ignore a11y_no_noninteractive_tabindex (a grid is interactive; the rule does not know the role) -->
<div
  class={['table', { dimmed: p.dimmed, quiet: isFocusAutomatic }]}
  style:--columns={template}
  style:--row="{size}px"
  role={isGrid ? 'grid' : 'group'}
  tabindex="0"
  aria-label={p.label}
  aria-busy={p.stale}
  aria-rowcount={isGrid ? p.total + (p.footer ? 2 : 1) : undefined}
  aria-colcount={isGrid ? columns.length + (p.selection ? 1 : 0) : undefined}
  aria-multiselectable={isGrid && p.selection ? true : undefined}
  aria-activedescendant={activeIndex >= slice.start && activeIndex < slice.end ? `${uid}-${activeIndex}` : undefined}
  data-testid="{p.testid}.table"
  bind:this={viewport}
  bind:clientHeight={height}
  bind:clientWidth={width}
  onscroll={() => (scrollTop = viewport?.scrollTop ?? 0)}
  onkeydown={keydown}
  onfocusin={focusin}
  onblur={() => untrack(() => (isFocusAutomatic = isEntering = false))}
  oncontextmenu={contextmenu}
>
  {#if isGrid}
    <TableHead
      {columns}
      width={rowWidth}
      sort={p.sort}
      reverse={p.reverse}
      onsort={p.onsort}
      choice={p.choice}
      {checked}
      stale={p.stale}
      oncheck={() => (checked === 'none' ? p.selection?.setAll(p.rows, p.total) : p.selection?.clear())}
    />
  {/if}
  {#if p.rows.length > 0}
    <!-- svelte-ignore a11y_click_events_have_key_events, a11y_no_noninteractive_element_interactions (the grid handles the keys) -->
    <div
      class="body"
      role="rowgroup"
      style:height="{offsets.at(-1)}px"
      style:min-width="{rowWidth}px"
      onclick={click}
      onpointermove={point}
      onpointerleave={unpoint}
    >
      <TableRows
        {uid}
        {slice}
        {offsets}
        {columns}
        {activeKey}
        testid={p.testid}
        rows={p.rows}
        headings={p.headings}
        rowKey={p.rowKey}
        rowAttrs={p.rowAttrs}
        cell={p.cell}
        mark={p.mark}
        selection={p.selection}
        open={p.open}
        past={p.past}
        wraps={p.extraHeight !== undefined}
      />
    </div>
    {#if p.footer}
      <div class="totals" role="row" aria-rowindex={p.total + 2} data-testid="{p.testid}.total">
        {#if p.selection}<div role="gridcell"></div>{/if}
        {#each columns as column (column.id)}
          <div role="gridcell" class={['cut', { right: column.align === 'right' }]}>{@render p.footer(column.id)}</div>
        {/each}
      </div>
    {/if}
  {:else if p.ready}
    <div class="empty" data-testid="{p.testid}.empty">{@render p.empty()}</div>
  {:else}
    <TableSkeleton />
  {/if}
</div>
{#if p.actions}
  <RowMenu
    testid={p.testid}
    at={menu}
    actions={p.actions}
    selection={p.stale ? undefined : p.selection}
    total={p.total}
    onclose={closeMenu}
  />
{/if}

<style>
  .table {
    flex: 1;
    min-height: 0;
    min-width: 0;
    overflow: auto;
    position: relative;
    contain: strict;
    overflow-anchor: none;
  }
  .table:focus-visible {
    outline: none;
  }
  .table[role='group']:focus-visible:not(.quiet) {
    outline: 2px solid var(--accent);
    outline-offset: -2px;
  }
  .table.dimmed .body {
    opacity: 0.55;
  }
  .totals {
    display: grid;
    grid-template-columns: var(--columns);
    align-items: center;
    height: var(--row);
    padding: 0 10px;
    color: var(--text2);
    font-weight: 500;
    font-variant-numeric: tabular-nums;
  }
  .totals > div {
    padding: 0 6px;
  }
  .right {
    text-align: right;
  }
  .empty {
    display: grid;
    place-content: center;
    justify-items: center;
    gap: var(--s2);
    max-width: 480px;
    min-height: 88%;
    margin: 0 auto;
    padding: var(--s5);
    color: var(--text2);
    text-align: center;
    overflow-wrap: anywhere;
  }
</style>

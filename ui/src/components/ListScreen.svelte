<!-- @component A screen with a list: title bar and quick filters above, the table below, a drawer beside it. Filter, chip, order and open
  item are in the address. Rows stand still while somebody chooses; what came meanwhile is counted, not shown. -->
<script lang="ts" generics="Row, P extends ListPage<Row>">
  import { untrack, type Snippet } from 'svelte';
  import { copyLoadingText, copyText, said } from '../lib/actions';
  import { second } from '../lib/clock.svelte';
  import { ColumnChoice } from '../lib/columns.svelte';
  import type { FilterField } from '../lib/filter';
  import { noMatchHint } from '../lib/filterInput';
  import { count } from '../lib/format';
  import { followPulse, live, renewalPause } from '../lib/live.svelte';
  import type { ListPage, Pager } from '../lib/pager.svelte';
  import { incompleteNote } from '../lib/places.svelte';
  import { route, setParams } from '../lib/route.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
  import { Selection } from '../lib/selection.svelte';
  import { REORDER_EVERY_MS, settle, type Standing } from '../lib/standing';
  import type { IconName } from '../lib/icons';
  import { groupRows, type Section } from '../lib/sections';
  import type { Column, Hold, QuickFilter } from '../lib/table';
  import AddJobButton from './AddJobButton.svelte';
  import Banner from './Banner.svelte';
  import BulkBar from './BulkBar.svelte';
  import DataTable from './DataTable.svelte';
  import Empty from './Empty.svelte';
  import FilterBox from './FilterBox.svelte';
  import Icon from './Icon.svelte';
  import InvalidFilter from './InvalidFilter.svelte';
  import ListMenu, { type ListEntry, type ListSwitch } from './ListMenu.svelte';
  import QuickTabs from './QuickTabs.svelte';

  interface Props {
    /** What the rows are, in the plural; also the start of all test ids. */
    what: string;
    label: string;
    pager: Pager<Row, P>;
    /** Names the question besides filter, chip and order: another value starts the list over. */
    question?: string;
    /** Least time between two refreshes, in ms. */
    everyMs: number;
    columns: Column<Row>[];
    placeholder: string;
    /** What the rows can be filtered by, for suggestions. */
    fields?: FilterField[];
    chips: QuickFilter[];
    /** Name of the chip in the address. */
    chipParam?: string;
    rowKey: (row: Row) => string;
    rowAttrs: (row: Row) => Record<string, string | number | undefined>;
    nameOf: (row: Row) => string;
    /** What Ctrl C copies, and what that is. */
    copies: (row: Row) => [text: string | Promise<string>, what: string];
    actions: RowAction<Row>[];
    /** What the selected rows are, for the bar below them. */
    describe?: (rows: Row[]) => string;
    /** Order that is on by itself; absent for a list with one order. */
    sortDefault?: string;
    /** For a log, newest first: how many came after the first row. Then rows only come while the reader is at the top. */
    countNewer?: () => Promise<number>;
    /** For rows that change places: why one that is not there any more ended, as far as the newest page tells. Such rows
     * keep their places while the pointer is among them, and one that ended stays a moment. */
    reasonOf?: (row: Row, page: P) => string | undefined;
    /** For rows that change by time alone: returns whether to reload them at this second of the server's clock. */
    isDue?: (now: number) => boolean;
    /** Groups the rows under headings. */
    sectionOf?: ((row: Row) => Section) | undefined;
    /** Entries of the ⋯ menu besides the columns. */
    entries?: ListEntry[];
    /** What the end of the list lacks, if anything. */
    gap?: string | undefined;
    /** Whether the page's total is all that match. */
    counted?: boolean;
    /** Whether the tabs' counts already reflect the `narrowing` parameters. */
    countsNarrowed?: boolean;
    /** Whether a row can stand for several items, so that the number of rows is not comparable with the tabs' counts. */
    rowsAreGroups?: boolean;
    /** Parameters besides filter and chip that hide rows, cleared with them. */
    narrowing?: string[];
    /** See DataTable. */
    extraHeight?: (row: Row, widthOf: (column: string) => number) => number;
    mark?: Snippet<[Row]>;
    /** Row, column, the cell's inner width in px, and why the row ended if it did. */
    cell: Snippet<[Row, string, number, string | undefined]>;
    icon: IconName;
    emptyTitle: string;
    /** Whether the screen explains an empty quick filter itself. */
    explainsTabs?: boolean;
    /** Whether the notes show what the filter names, so that an empty table must not say that nothing matches. */
    isFoundInNotes?: boolean;
    /** Shown when nothing is there and nothing is hidden. */
    nothing: Snippet;
    drawer: Snippet<[open: string, close: () => void]>;
    /** Parameters that belong to the open item and end with it. */
    itemParams?: string[];
    /** Beside the filter. */
    beside?: Snippet;
    /** Takes the place of the Add job button. */
    primary?: Snippet | undefined;
    /** A switch in the menu. */
    toggle?: ListSwitch | undefined;
    /** Above the table. */
    notes?: Snippet;
  }
  let p: Props = $props();

  const screen = untrack(() => p.what);
  const selection = untrack(() => new Selection<Row>(p.rowKey));
  const choice = new ColumnChoice(screen);

  const TICK_MS = 1000;
  let table = $state<ReturnType<typeof DataTable<Row>>>();
  let view = $state.raw({ first: 0, last: 30 });
  let hold = $state<Hold>('no');
  let standing = $state.raw<Standing<Row>>({ rows: [], ended: new Map() });
  let reorderedAt = 0;
  let anew = true;
  let newer = $state(0);
  /** Whether the rows still answer the previous query. Bulk actions wait for the new rows. */
  let isStale = $state(true);

  const params = $derived(route.place.params);
  const chipParam = $derived(p.chipParam ?? 'chip');
  const filter = $derived(params.q ?? '');
  const chip = $derived(params[chipParam] ?? '');
  const sort = $derived(params.sort ?? p.sortDefault);
  const reverse = $derived(params.rev === '1');
  // The prop itself would count as changed whenever any parameter of the address changes.
  const question = $derived(p.question);
  const open = $derived(params.open ?? '');
  const page = $derived(p.pager.last);
  const narrowed = $derived((p.narrowing ?? []).some((name) => (params[name] ?? '') !== ''));

  const chips = $derived(p.chips.map(withCount));
  const filterError = $derived(p.pager.error?.code === 'badFilter' ? p.pager.error.message : null);
  const hint = $derived(page?.total === 0 && !p.pager.error ? noMatchHint(filter, p.fields ?? []) : null);
  const loaded = $derived(p.reasonOf ? standing.rows : p.pager.rows);
  const isRemoved = (row: Row) => standing.ended.has(p.rowKey(row));
  const grouped = $derived(p.sectionOf && groupRows(loaded, p.sectionOf, page?.total ?? 0, isRemoved));
  const rows = $derived(grouped?.rows ?? loaded);
  // Rows that change places stand still only in that; all others do not change at all.
  const held = $derived(hold === 'choosing' || (hold === 'pointing' && !p.reasonOf));

  $effect(() => {
    void [filter, chip, sort, reverse, question];
    untrack(() => {
      newer = 0;
      anew = true;
      isStale = true;
      selection.clear();
      table?.scrollToTop();
      table?.remeasure();
      p.pager.reset();
    });
  });

  $effect(() => () => p.pager.end());

  $effect(() => {
    selection.counted = p.counted ?? true;
  });

  $effect(() => {
    const fresh = p.pager.rows;
    untrack(() => {
      if (p.reasonOf) settleRows(fresh);
      if (!isStale || p.pager.isResetting) return;
      isStale = false;
      selection.keepOnly(fresh);
    });
  });

  /** The server's counts ignore the filter, so only the selected tab has a count while one is set: that of its matches. */
  function withCount(tab: QuickFilter): QuickFilter {
    // In an incomplete list, a count of zero is not a fact.
    const n = incompleteNote(screen) ? tab.n || undefined : tab.n;
    if (!page || (filter === '' && !narrowed) || (filter === '' && p.countsNarrowed)) return { ...tab, n };
    if (tab.id !== chip || p.pager.error) return { ...tab, n: undefined };
    return {
      ...tab,
      n: page.total,
      of: p.rowsAreGroups ? undefined : n,
      isMinimum: p.counted === false || p.pager.note !== null,
    };
  }

  function settleRows(fresh: Row[]) {
    const [now, last] = [Date.now(), page];
    const still = !anew && (hold !== 'no' || now - reorderedAt < REORDER_EVERY_MS);
    const shown = anew ? { rows: [], ended: new Map() } : standing;
    const reasonOf = (row: Row) => (last ? p.reasonOf?.(row, last) : undefined);
    standing = settle(shown, { rows: fresh, reasonOf, keyOf: p.rowKey, still, now });
    if (!still) reorderedAt = now;
    anew = false;
  }

  const ticks = $derived(p.isDue !== undefined && (page?.total ?? 0) + (page?.hidden ?? 0) > 0);
  $effect(() => {
    if (!ticks) return;
    const now = second();
    untrack(() => {
      const calm = renewalPause(p.everyMs, p.pager.tookMs) <= TICK_MS;
      if (calm && !held && !live.paused && live.connected && p.pager.ready && p.isDue?.(now)) refresh();
    });
  });

  followPulse(
    () => renewalPause(p.everyMs, p.pager.tookMs),
    () => {
      if (p.countNewer && (held || view.first > 0)) void askNewer();
      else if (!held) refresh();
    },
  );

  async function askNewer() {
    try {
      const firstRow = p.pager.rows[0];
      const counted = (await p.countNewer?.()) ?? 0;
      if (p.pager.isResetting) return;
      // The count is relative to the first row, and the user may have returned to the top in the meantime.
      if (firstRow !== p.pager.rows[0]) return void askNewer();
      if (held || view.first > 0 || live.paused) newer = counted;
      else if (counted > 0) refresh();
    } catch {
      // The next pulse asks again.
    }
  }

  function refresh() {
    if (p.countNewer) {
      newer = 0;
      p.pager.refresh(0, view.last);
    } else p.pager.refresh(view.first, view.last);
  }

  function toTop() {
    selection.clear();
    table?.scrollToTop();
    refresh();
  }

  function viewed(first: number, last: number) {
    const cameToTop = first === 0 && view.first > 0;
    view = { first, last };
    if (cameToTop && newer > 0 && !held && !live.paused) refresh();
  }

  function holds(now: Hold) {
    const before = held;
    hold = now;
    if (before && !held && !live.paused && (!p.countNewer || (newer > 0 && view.first === 0))) refresh();
  }

  async function copyRow(row: Row) {
    const [text, what] = p.copies(row);
    await said(typeof text === 'string' ? copyText(text, what) : copyLoadingText(text, what));
  }

  const noItem = () => Object.fromEntries((p.itemParams ?? []).map((name) => [name, '']));

  function openRow(row: Row, isStep: boolean) {
    setParams({ ...noItem(), open: p.rowKey(row) }, isStep);
  }

  function close() {
    setParams({ ...noItem(), open: '' }, true);
    table?.focus();
  }

  function clearFilter() {
    const names = ['q', chipParam, ...(p.narrowing ?? [])];
    setParams(Object.fromEntries(names.map((name) => [name, ''])));
  }

  function toggleSort(next: string) {
    if (next !== sort) setParams({ sort: next === p.sortDefault ? '' : next, rev: '' });
    else if (!reverse) setParams({ rev: '1' });
    else setParams({ sort: '', rev: '' });
  }

  function keydown(event: KeyboardEvent) {
    if (event.key !== 'Escape' || event.defaultPrevented || open || !selection.any) return;
    selection.clear();
    table?.focus();
    event.preventDefault();
  }
</script>

<!-- svelte-ignore a11y_no_static_element_interactions (Esc clears the selection; its button does too) -->
<div class="list" onkeydown={keydown}>
  <div class="bar">
    <h1>{p.label}</h1>
    <FilterBox
      value={filter}
      placeholder={p.placeholder}
      fields={p.fields ?? []}
      testid="{screen}.filter"
      problem={filterError === null ? null : p.pager.error}
      onchange={(q) => setParams({ q })}
    />
    {@render p.beside?.()}
    <span class="grow"></span>
    <ListMenu testid={screen} columns={p.columns} {choice} toggle={p.toggle} entries={p.entries ?? []} />
    {#if p.primary}{@render p.primary()}{:else}<AddJobButton
        testid="{screen}.add"
        queue={params.queue}
        primary={!open}
      />{/if}
  </div>
  <QuickTabs tabs={chips} on={chip} testid={screen} onpick={(id) => setParams({ [chipParam]: id })} />
  {#if p.pager.error && !filterError && live.connected}
    <Banner kind="bad" testid="{screen}.error">
      <span>Could not load {p.what}. {p.pager.error.message}</span>
      <button class="btn" type="button" onclick={() => p.pager.refresh(view.first, view.last)}>Retry</button>
    </Banner>
  {/if}
  {#if p.pager.note}
    <Banner kind="warn" testid="{screen}.note">
      <span>{p.pager.note}</span>
      {#if p.pager.last?.next}
        <button class="btn" type="button" data-testid="{screen}.continue" onclick={() => p.pager.grow()}>
          Continue
        </button>
      {/if}
    </Banner>
  {/if}
  {@render p.notes?.()}
  <div class="under">
    <DataTable
      bind:this={table}
      label={p.label}
      testid={screen}
      columns={p.columns}
      {rows}
      total={page?.total ?? 0}
      rowKey={p.rowKey}
      rowAttrs={p.rowAttrs}
      nameOf={p.nameOf}
      actions={p.actions}
      selection={p.actions.some((action) => action.bulk) ? selection : undefined}
      {choice}
      ready={((p.pager.ready || filterError !== null) && !isStale) || !live.connected}
      stale={isStale}
      {open}
      extraHeight={p.extraHeight}
      headings={grouped?.headings}
      mark={p.mark}
      dimmed={!live.connected}
      {sort}
      {reverse}
      onsort={toggleSort}
      onopen={openRow}
      oncopy={(row) => void copyRow(row)}
      onview={viewed}
      onend={() => {
        // A search that stopped goes on when the reader wants it to.
        if (!p.pager.note) p.pager.grow();
      }}
      onhold={holds}
      past={standing.ended}
    >
      {#snippet cell(row, column, width)}
        {@render p.cell(row, column, width, p.reasonOf && standing.ended.get(p.rowKey(row))?.reason)}
      {/snippet}
      {#snippet empty()}
        {#if filterError}<InvalidFilter testid="{screen}.filter" {filter} error={filterError} />
        {:else if !p.pager.ready}{p.label} are unavailable.{live.link.state === 'unauthorized' ? '' : ' Reconnecting…'}
        {:else if !p.isFoundInNotes}
          <Empty
            what={p.what}
            icon={p.icon}
            title={p.emptyTitle}
            filtered={filter !== '' || (chip !== '' && !p.explainsTabs) || narrowed}
            hidden={page?.hidden ?? 0}
            partial={p.pager.note !== null}
            inTab={chip !== ''}
            hint={hint?.reason}
            onclear={clearFilter}
          >
            {#snippet fixes()}
              {#if hint}
                <button
                  class="btn primary"
                  type="button"
                  title={hint.filter}
                  data-testid="filter.fix"
                  onclick={() => setParams({ q: hint.filter })}
                >
                  <span class="cut" style:max-width="320px">Search for "{hint.filter}"</span>
                </button>
              {/if}
              {#if chip !== '' && filter !== ''}
                <button
                  class="btn"
                  type="button"
                  data-testid="filter.all"
                  onclick={() => setParams({ [chipParam]: '' })}
                >
                  Search in all tabs
                </button>
              {/if}
            {/snippet}
            {@render p.nothing()}
          </Empty>
        {/if}
      {/snippet}
    </DataTable>
    {#if newer > 0 && !live.paused}
      <button class="newer" type="button" data-testid="{screen}.newer" onclick={toTop}>
        <Icon name="up" size={12} /> <span class="num">{count(newer)}</span> newer{held && view.first === 0
          ? ' · live updates paused'
          : ''}
      </button>
    {/if}
  </div>
  {#if p.gap}<p class="gap-note t2" data-testid="{screen}.gap">{p.gap}</p>{/if}
  {#if selection.any && !isStale && p.pager.ready}
    <BulkBar testid={screen} {selection} actions={p.actions} {rows} total={page?.total ?? 0} describe={p.describe} />
  {/if}
</div>
{#if open}{@render p.drawer(open, close)}{/if}

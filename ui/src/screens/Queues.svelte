<!-- @component All queues, with their status, counts and actions. Opening a queue shows its jobs. -->
<script lang="ts">
  import type { QueueRow } from '../bindings/QueueRow';
  import type { QueuesView } from '../bindings/QueuesView';
  import AddJobButton from '../components/AddJobButton.svelte';
  import Banner from '../components/Banner.svelte';
  import DataTable from '../components/DataTable.svelte';
  import Empty from '../components/Empty.svelte';
  import FilterBox from '../components/FilterBox.svelte';
  import ListMenu from '../components/ListMenu.svelte';
  import QuickTabs from '../components/QuickTabs.svelte';
  import Unknown from '../components/Unknown.svelte';
  import { copyText } from '../lib/actions';
  import { supports } from '../lib/capabilities';
  import { ColumnChoice } from '../lib/columns.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { queueText } from '../lib/libraries.svelte';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { incompleteNote } from '../lib/places.svelte';
  import { queueLabel } from '../lib/queueId';
  import { go, route, setParams } from '../lib/route.svelte';
  import { rowHeight } from '../lib/settings.svelte';
  import { COLUMNS, DETAIL_COLUMNS, isCount, TABS, totalOf } from '../queues/columns';
  import QueueCell from '../queues/QueueCell.svelte';
  import QueueDialogs from '../queues/QueueDialogs.svelte';
  import { QUEUE_ACTIONS } from '../queues/queueActions.svelte';
  import { isKnown } from '../queues/status';

  /** Rows are higher than in other lists, to leave room for their badges and menu buttons. In px. */
  const EXTRA_HEIGHT = 6;

  const queues = new Detail<QueuesView>();
  const fetchQueues = () => ask({ type: 'queues' });
  const choice = new ColumnChoice('queues');
  /** The order of the rows while the user points at them. Their values keep updating. */
  let pinned = $state.raw<string[] | null>(null);

  const columns = $derived(COLUMNS.filter(({ id }) => supports('queueDetails') || !DETAIL_COLUMNS.includes(id)));
  const params = $derived(route.place.params);
  const filter = $derived((params.q ?? '').toLowerCase());
  const tab = $derived(TABS.find(({ id }) => id === params.chip));
  const sort = $derived(params.sort ?? 'name');
  const reverse = $derived(params.rev === '1');
  const all = $derived(queues.value?.rows ?? []);
  const named = $derived(all.filter((row) => queueText(row.name).toLowerCase().includes(filter)));
  const rows = $derived.by(() => {
    if (!pinned?.length) return ordered(named.filter((row) => tab?.matches(row) ?? true));
    const byName = new Map(all.map((row) => [row.name, row]));
    return pinned.flatMap((name) => byName.get(name) ?? []);
  });
  const tabs = $derived(
    TABS.map(({ id, label, matches, needs }) => {
      const n = named.filter(matches).length;
      const isComplete = queues.value && !incompleteNote('queues') && named.every((row) => isKnown(row, needs ?? ''));
      return { id, label, n: n > 0 || isComplete ? n : undefined };
    }),
  );

  void queues.load(fetchQueues, true);
  followPulse(500, () => void queues.load(fetchQueues, false));
  $effect(() => {
    void params;
    pinned = null;
  });

  /** Sorts by name, or by a count with the largest first. */
  function ordered(list: QueueRow[]): QueueRow[] {
    const by = (row: QueueRow) => (isCount(sort) && isKnown(row, sort) ? (row[sort] ?? 0) : -1);
    const sorted = isCount(sort) ? list.sort((a, b) => by(b) - by(a) || a.name.localeCompare(b.name)) : list;
    return reverse ? sorted.reverse() : sorted;
  }

  function stateOf(row: QueueRow): string {
    if (!isKnown(row, 'paused')) return 'unknown';
    return row.paused ? 'paused' : 'running';
  }

  function toggleSort(next: string) {
    if (next !== sort) setParams({ sort: next === 'name' ? '' : next, rev: '' });
    else setParams({ rev: reverse ? '' : '1' });
  }
</script>

<div class="list">
  <div class="bar">
    <h1>Queues</h1>
    <FilterBox
      value={params.q ?? ''}
      placeholder="Filter by name"
      testid="queues.filter"
      problem={null}
      onchange={(q) => setParams({ q })}
    />
    <span class="grow"></span>
    <ListMenu testid="queues" {columns} {choice} />
    <AddJobButton testid="queues.addJob" />
  </div>
  <QuickTabs {tabs} on={tab?.id ?? ''} testid="queues" onpick={(chip) => setParams({ chip })} />
  {#if queues.error && live.connected}
    <Banner kind="bad" testid="queues.error">
      <span>Cannot load queues. {queues.error}</span>
      <button class="btn" type="button" onclick={() => void queues.load(fetchQueues, false)}>Retry</button>
    </Banner>
  {/if}
  {#if live.overview?.otherLibraries}
    <Banner kind="warn" testid="queues.otherLibraries"><span>{live.overview.otherLibraries}</span></Banner>
  {/if}
  <div class="under">
    <DataTable
      label="Queues"
      testid="queues"
      {columns}
      {rows}
      total={rows.length}
      rowHeight={rowHeight() + EXTRA_HEIGHT}
      rowKey={(row) => row.name}
      rowAttrs={(row) => ({ 'data-queue': row.name, 'data-state': stateOf(row) })}
      nameOf={(row) => `queue ${queueText(row.name)}`}
      actions={QUEUE_ACTIONS}
      {choice}
      ready={queues.value !== null}
      dimmed={!live.connected}
      {sort}
      {reverse}
      onsort={toggleSort}
      onopen={(row) => go('jobs', { queue: row.name })}
      oncopy={(row) => void copyText(queueLabel(row.name), 'the queue name')}
      onhold={(now) => (pinned = now === 'pointing' || now === 'choosing' ? rows.map(({ name }) => name) : null)}
    >
      {#snippet cell(row, column, width)}
        <QueueCell {row} {column} {width} now={queues.value?.now ?? 0} />
      {/snippet}
      <!-- Workers have no total, because one worker can serve several queues. -->
      {#snippet footer(column)}
        {#if column === 'name'}Total
        {:else if isCount(column) && column !== 'workers'}
          {const total = $derived(totalOf(rows, column))}
          {#if total === null}<Unknown />{:else}{total}{/if}
        {/if}
      {/snippet}
      {#snippet empty()}
        {const isSearching = $derived(live.overview?.place?.pass.done === false)}
        <Empty
          what="queues"
          icon="queues"
          title={isSearching ? 'Searching for queues…' : 'No queues yet'}
          filtered={filter !== '' || Boolean(tab?.id)}
          hidden={all.length - rows.length}
          onclear={() => setParams({ q: '', chip: '' })}
        >
          <p>A queue is created when its first job is added.</p>
        </Empty>
      {/snippet}
    </DataTable>
  </div>
</div>
<QueueDialogs />

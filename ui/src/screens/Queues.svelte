<!-- @component All queues, with what is wrong and what can be done. A queue's page is Jobs with that queue. -->
<script lang="ts">
  import type { QueueRow } from '../bindings/QueueRow';
  import Banner from '../components/Banner.svelte';
  import DataTable from '../components/DataTable.svelte';
  import Empty from '../components/Empty.svelte';
  import FilterBox from '../components/FilterBox.svelte';
  import Icon from '../components/Icon.svelte';
  import Ident from '../components/Ident.svelte';
  import ListMenu from '../components/ListMenu.svelte';
  import MoreMenu from '../components/MoreMenu.svelte';
  import Sparkline from '../components/Sparkline.svelte';
  import Unknown from '../components/Unknown.svelte';
  import { copyText } from '../lib/actions';
  import { supports } from '../lib/capabilities';
  import { secondsSince, timeSince } from '../lib/clock.svelte';
  import { ColumnChoice } from '../lib/columns.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { age, brief, count } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { go, route, setParams } from '../lib/route.svelte';
  import { sum } from '../lib/spark';
  import type { Column } from '../lib/table';
  import QueueDialogs from '../queues/QueueDialogs.svelte';
  import { QUEUE_ACTIONS, rateOf } from '../queues/queueActions.svelte';

  const COLUMNS: Column[] = [
    { id: 'name', label: 'QUEUE', width: 124, grow: 1, sort: 'name' },
    { id: 'waiting', label: 'WAITING', width: 84, align: 'right', sort: 'waiting' },
    { id: 'active', label: 'ACTIVE', width: 76, align: 'right', sort: 'active' },
    { id: 'delayed', label: 'DELAYED', width: 84, align: 'right', sort: 'delayed' },
    { id: 'failed', label: 'FAILED', width: 76, align: 'right', sort: 'failed' },
    { id: 'keys', label: 'KEYS', title: 'Keys held', width: 66, align: 'right', sort: 'keys', drop: 4 },
    {
      id: 'collapsed',
      label: 'DUPLICATES',
      title: 'Percentage of adds in the last minute that did not create a job',
      width: 96,
      align: 'right',
      drop: 3,
    },
    {
      id: 'spark',
      label: 'ACTIVITY',
      title: 'Jobs added and finished per second in the last minute',
      width: 124,
      drop: 2,
    },
    {
      id: 'oldest',
      label: 'OLDEST',
      title: 'Wait time of the oldest waiting job',
      width: 84,
      align: 'right',
      drop: 5,
    },
    { id: 'workers', label: 'WORKERS', width: 84, align: 'right', sort: 'workers', drop: 1 },
    { id: 'note', label: 'STATE', width: 194, grow: 0.5 },
    { id: 'actions', label: '', title: 'Actions', width: 44, fixed: true },
  ];
  /** What a place elsewhere does not tell. */
  const AT_HOME = ['collapsed', 'spark', 'oldest', 'actions'];
  const columns = $derived(supports('queueDetails') ? COLUMNS : COLUMNS.filter(({ id }) => !AT_HOME.includes(id)));
  type SortBy = 'waiting' | 'active' | 'delayed' | 'failed' | 'keys' | 'workers';

  const queues = new Detail<Awaited<ReturnType<typeof fetchQueues>>>();
  const fetchQueues = () => ask({ type: 'queues' });
  const choice = new ColumnChoice('queues');
  let held = false;

  const params = $derived(route.place.params);
  const filter = $derived((params.q ?? '').toLowerCase());
  const sort = $derived(params.sort ?? 'name');
  const reverse = $derived(params.rev === '1');
  const all = $derived(queues.value?.rows ?? []);
  const rows = $derived(ordered(all.filter((row) => row.name.toLowerCase().includes(filter))));

  void queues.load(fetchQueues, true);
  followPulse(500, () => {
    if (!held) void queues.load(fetchQueues, false);
  });

  /** By name, or most first. */
  function ordered(list: QueueRow[]): QueueRow[] {
    const by = (row: QueueRow) => row[sort as SortBy] ?? 0;
    const sorted =
      sort === 'name' ? [...list] : [...list].sort((a, b) => by(b) - by(a) || a.name.localeCompare(b.name));
    return reverse ? sorted.reverse() : sorted;
  }

  /** Share of the adds of the last minute; nothing without adds. */
  function absorbed(row: QueueRow): string {
    if (sum(row.added) + sum(row.collapsed) === 0) return '';
    const passed = secondsSince(queues.value?.now ?? 0);
    const [made, none] = [sum(row.added.slice(passed)), sum(row.collapsed.slice(passed))];
    return made + none > 0 ? `${Math.round((100 * none) / (made + none))}%` : '';
  }

  function stateOf(row: QueueRow): string {
    if (row.unknown?.includes('paused')) return 'unknown';
    return row.paused ? 'paused' : 'running';
  }

  function toggleSort(next: string) {
    if (next !== sort) setParams({ sort: next === 'name' ? '' : next, rev: '' });
    else setParams({ rev: reverse ? '' : '1' });
  }
</script>

<div class="list">
  <div class="bar">
    <FilterBox
      value={params.q ?? ''}
      placeholder="Filter by name"
      testid="queues.filter"
      problem={null}
      onchange={(q) => setParams({ q })}
    />
    <ListMenu testid="queues" {columns} {choice} />
  </div>
  {#if queues.error && live.connected}
    <Banner kind="bad" testid="queues.error">
      <span>Cannot load queues. {queues.error}</span>
      <button class="btn" type="button" onclick={() => void queues.load(fetchQueues, false)}>Retry</button>
    </Banner>
  {/if}
  <div class="under">
    <DataTable
      label="Queues"
      testid="queues"
      {columns}
      {rows}
      total={rows.length}
      rowKey={(row) => row.name}
      rowAttrs={(row) => ({ 'data-queue': row.name, 'data-state': stateOf(row) })}
      nameOf={(row) => `queue ${row.name}`}
      actions={QUEUE_ACTIONS}
      {choice}
      ready={queues.value !== null}
      dimmed={!live.connected}
      {sort}
      {reverse}
      onsort={toggleSort}
      onopen={(row) => go('jobs', { queue: row.name })}
      oncopy={(row) => void copyText(row.name, 'the queue name')}
      onhold={(now) => (held = now === 'pointing' || now === 'choosing')}
    >
      {#snippet cell(row, column)}
        {#if column === 'name'}<Ident text={row.name} strong />
        {:else if row.unknown?.includes(column) || (column === 'workers' && row.workers === null)}<Unknown />
        {:else if column === 'waiting'}<span title={count(row.waiting)}>{brief(row.waiting)}</span>
        {:else if column === 'active'}<span class:t3={row.active === 0}
            >{brief(row.active)}{#if row.limits.concurrency !== null}<span class="t3" title="Concurrency limit"
                >&nbsp;/&nbsp;{brief(row.limits.concurrency)}</span
              >{/if}</span
          >
        {:else if column === 'delayed'}<span class:t3={row.delayed === 0}>{brief(row.delayed)}</span>
        {:else if column === 'failed'}<span class:t3={row.failed === 0} class:bad={row.failed > 0}
            >{brief(row.failed)}</span
          >
        {:else if column === 'keys'}<span class:t3={row.keys === 0}>{brief(row.keys)}</span>
        {:else if column === 'collapsed'}
          <span class="t2">{absorbed(row)}</span>
        {:else if column === 'spark'}<Sparkline at={queues.value?.now ?? 0} added={row.added} ended={row.ended} />
        {:else if column === 'oldest'}<span class="t2"
            >{row.oldestWaitingAt === null ? '' : age(timeSince(row.oldestWaitingAt) - row.oldestWaitingAt)}</span
          >
        {:else if column === 'workers'}<span class:t3={row.workers === 0}>{row.workers}</span>
        {:else if column === 'note'}
          {#if row.paused}<span class="t2"><Icon name="pause" size={12} /> paused</span>
          {:else if row.note}<span
              class="warn"
              title={row.throttle ?? 'Jobs are waiting, but no worker is pulling them'}
              ><Icon name="warn" size={13} /> {row.note}</span
            >{/if}
          {#if row.unknown?.includes('paused')}<span class="t3">paused state unknown</span>{/if}
          {#if row.rule}<span class="t2" title={row.rule.text.replaceAll('`', '')}
              ><Icon name="whatif" size={12} /> rule enabled</span
            >{/if}
          {#if rateOf(row)}<span class="t2" title="Rate limit: {rateOf(row)}"
              ><Icon name="lock" size={12} /> {rateOf(row, true)}</span
            >{/if}
        {:else if column === 'actions'}
          <MoreMenu testid="queues" label="Actions for queue {row.name}" actions={QUEUE_ACTIONS} {row} can={row.can} />
        {/if}
      {/snippet}
      {#snippet empty()}
        <Empty
          what="queues"
          filtered={filter !== ''}
          hidden={all.length - rows.length}
          onclear={() => setParams({ q: '' })}
        >
          {#if live.overview?.place?.pass.done === false}<p>Searching for queues…</p>
          {:else}<p>No queues yet. A queue is created when its first job is added.</p>{/if}
        </Empty>
      {/snippet}
    </DataTable>
  </div>
</div>
<QueueDialogs />

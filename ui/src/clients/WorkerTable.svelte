<!-- @component The workers of the connected clients. -->
<script lang="ts">
  import DataTable from '../components/DataTable.svelte';
  import Moment from '../components/Moment.svelte';
  import Unknown from '../components/Unknown.svelte';
  import EmptyState from '../controls/EmptyState.svelte';
  import { copyText } from '../lib/actions';
  import { count, visible } from '../lib/format';
  import { queueText } from '../lib/libraries.svelte';
  import { live } from '../lib/live.svelte';
  import type { Column } from '../lib/table';
  import { textWidth } from '../lib/textWidth';
  import { currentKey, workersOf, type ClientWorker, type TableProps } from './rows';

  let { processes, ready, open, onopen }: TableProps = $props();

  const queuesOf = (worker: ClientWorker): string => worker.queues.map((id) => queueText(id)).join(', ');
  /** BullMQ and Bull workers report none of these, so each column appears only with a value. */
  function counter(
    id: 'concurrency' | 'active' | 'processed' | 'failed',
    label: string,
    width: number,
  ): Column<ClientWorker> {
    return { id, label, width, align: 'right', sparse: true, fit: (row) => (row[id] === null ? 0 : 1) };
  }
  const COLUMNS: Column<ClientWorker>[] = [
    { id: 'name', label: 'Worker', width: 110, grow: 1, max: 240, fit: (row) => textWidth(row.name) },
    { id: 'queues', label: 'Queues', width: 110, grow: 1, max: 240, fit: (row) => textWidth(queuesOf(row)) },
    { id: 'client', label: 'Client', width: 100, grow: 0.5, drop: 3, fit: (row) => textWidth(row.client) },
    { id: 'host', label: 'Host', width: 90, grow: 0.5, drop: 4, sparse: true, fit: (row) => textWidth(row.host) },
    { id: 'seen', label: 'Last seen', width: 100, drop: 2 },
    counter('concurrency', 'Concurrency', 104),
    counter('active', 'Active jobs', 92),
    { ...counter('processed', 'Completed', 92), drop: 1 },
    { ...counter('failed', 'Failed', 72), drop: 1 },
  ];

  const workers = $derived(workersOf(processes));
  let table = $state<ReturnType<typeof DataTable<ClientWorker>>>();
  export const focus = (): void => table?.focus();
</script>

<DataTable
  bind:this={table}
  label="Workers"
  testid="clients"
  columns={COLUMNS}
  rows={workers}
  total={workers.length}
  rowKey={(row) => row.key}
  currentKey={(key) => currentKey(processes, key)}
  rowAttrs={(row) => ({ 'data-kind': 'worker', 'data-worker': row.name })}
  {ready}
  dimmed={!live.connected}
  {open}
  onopen={(row, isStep) => onopen(row.key, isStep)}
  oncopy={(row) => void copyText(row.name, 'the name')}
  nameOf={(row) => `worker ${row.name}`}
>
  {#snippet cell(row, column)}
    {#if column === 'name'}<span class="medium" title={visible(row.name)}>{visible(row.name)}</span>
    {:else if column === 'queues'}<span title={queuesOf(row)}>{queuesOf(row)}</span>
    {:else if column === 'client' || column === 'host'}
      <span class="t2" title={visible(row[column])}>{visible(row[column])}</span>
    {:else if column === 'seen'}<span class="t2"><Moment at={row.lastSeenAt} ago /></span>
    {:else if column === 'concurrency' || column === 'active' || column === 'processed' || column === 'failed'}
      {const value = $derived(row[column])}
      {#if value === null}<Unknown />
      {:else}<span class={['num', { t3: value === 0, bad: column === 'failed' && value > 0 }]}>
          {count(value)}
        </span>{/if}
    {/if}
  {/snippet}
  {#snippet empty()}
    <EmptyState icon="clients" title="No registered workers">
      <p>A worker appears here when its client registers it with the broker.</p>
    </EmptyState>
  {/snippet}
</DataTable>

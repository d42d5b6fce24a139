<!-- @component The connected client processes. -->
<script lang="ts">
  import type { ClientProcess } from '../bindings/ClientProcess';
  import DataTable from '../components/DataTable.svelte';
  import Moment from '../components/Moment.svelte';
  import Unknown from '../components/Unknown.svelte';
  import EmptyState from '../controls/EmptyState.svelte';
  import { copyText } from '../lib/actions';
  import { address } from '../lib/broker';
  import { capitalized, count, rate, visible } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { go } from '../lib/route.svelte';
  import type { Column } from '../lib/table';
  import { monoWidth, textWidth } from '../lib/textWidth';
  import { clientKey, currentKey, type TableProps } from './rows';

  let { processes, ready, open, onopen }: TableProps = $props();

  const rolesOf = (client: ClientProcess): string => capitalized(client.roles.join(', '));
  const COLUMNS: Column<ClientProcess>[] = [
    {
      id: 'who',
      label: 'Client',
      width: 150,
      grow: 1,
      max: 280,
      fit: (row) => textWidth(`${row.label}  PID ${row.pid}`),
    },
    { id: 'role', label: 'Role', width: 90, grow: 0.5, fit: (row) => textWidth(rolesOf(row)) },
    { id: 'last', label: 'Last command', width: 130, drop: 3, fit: (row) => monoWidth(row.lastCommand) + 76 },
    { id: 'since', label: 'Connected', width: 110, drop: 2 },
    { id: 'connections', label: 'Connections', width: 100, align: 'right', drop: 1 },
    { id: 'rate', label: 'Commands/s', width: 104, align: 'right', drop: 4 },
    { id: 'leases', label: 'Active jobs', width: 92, align: 'right' },
    { id: 'errors', label: 'Errors', width: 72, align: 'right' },
  ];

  let table = $state<ReturnType<typeof DataTable<ClientProcess>>>();
  export const focus = (): void => table?.focus();
</script>

<DataTable
  bind:this={table}
  label="Clients"
  testid="clients"
  columns={COLUMNS}
  rows={processes}
  total={processes.length}
  rowKey={clientKey}
  currentKey={(key) => currentKey(processes, key)}
  rowAttrs={(row) => ({ 'data-kind': 'process', 'data-pid': row.pid ?? undefined })}
  {ready}
  dimmed={!live.connected}
  {open}
  onopen={(row, isStep) => onopen(clientKey(row), isStep)}
  oncopy={(row) => void copyText(row.label, 'the name')}
  nameOf={(row) => `client ${row.label}`}
>
  {#snippet cell(row, column)}
    {#if column === 'who'}
      <span class="medium" title={visible(row.label)}>{visible(row.label)}</span>
      {#if row.pid !== null}<span class="t3 gap-left">PID {row.pid}</span>{/if}
    {:else if column === 'role'}<span class="t2">{rolesOf(row)}</span>
    {:else if column === 'last' && row.lastCommand}
      <code>{visible(row.lastCommand)}</code>
      {#if row.lastCommandAt !== null}<span class="t3"><Moment at={row.lastCommandAt} ago /></span>{/if}
    {:else if column === 'since'}<span class="t2"><Moment at={row.since} ago /></span>
    {:else if column === 'connections'}<span class="num">{count(row.connections.length)}</span>
    {:else if column === 'rate'}<span class="t2 num" title="{count(row.commands)} total">{rate(row.commandsPerS)}</span>
    {:else if column === 'leases' && row.usesRedis}<Unknown />
    {:else if column === 'leases'}<span class={['num', { t3: row.leases === 0 }]}>{count(row.leases)}</span>
    {:else if column === 'errors'}<span class="num {row.errors > 0 ? 'bad' : 't3'}">{count(row.errors)}</span>
    {/if}
  {/snippet}
  {#snippet empty()}
    <EmptyState icon="clients" title="No clients connected">
      <p>Connect a client to <code>{address(live.overview)}</code>.</p>
      <button class="btn" type="button" onclick={() => go('start')}>View example code</button>
    </EmptyState>
  {/snippet}
</DataTable>

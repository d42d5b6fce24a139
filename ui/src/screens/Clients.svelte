<!-- @component Who is connected, by process, with the workers each registered; above, what clients sent that the broker could not take. -->
<script lang="ts">
  import type { ClientProcess } from '../bindings/ClientProcess';
  import type { ClientRole } from '../bindings/ClientRole';
  import type { WorkerRow } from '../bindings/WorkerRow';
  import ClientDrawer from '../clients/ClientDrawer.svelte';
  import ProblemList from '../clients/ProblemList.svelte';
  import Banner from '../components/Banner.svelte';
  import DataTable from '../components/DataTable.svelte';
  import Moment from '../components/Moment.svelte';
  import { address } from '../lib/broker';
  import { copyText } from '../lib/actions';
  import { count, rate, visible } from '../lib/format';
  import { Detail } from '../lib/detail.svelte';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { route, setParams } from '../lib/route.svelte';
  import type { Column } from '../lib/table';

  type Row =
    | { kind: 'process'; key: string; process: ClientProcess }
    | { kind: 'worker'; key: string; worker: WorkerRow };

  const COLUMNS: Column[] = [
    { id: 'who', label: 'PROCESS', width: 174, grow: 1 },
    { id: 'role', label: 'ROLE', width: 130 },
    { id: 'connections', label: 'CONNECTIONS', width: 132, align: 'right' },
    { id: 'since', label: 'CONNECTED', width: 132 },
    { id: 'rate', label: 'COMMANDS/S', width: 110, align: 'right', drop: 2 },
    { id: 'last', label: 'LAST COMMAND', width: 150, grow: 0.6, drop: 1 },
    { id: 'leases', label: 'ACTIVE JOBS', width: 110, align: 'right' },
    { id: 'errors', label: 'ERRORS', width: 72, align: 'right' },
  ];
  const ROLE: Record<ClientRole, string> = { producer: 'producer', worker: 'worker', observer: 'observer' };

  const clients = new Detail<Awaited<ReturnType<typeof fetchClients>>>();
  const fetchClients = () => ask({ type: 'clients' });
  const problems = $derived(clients.value?.problems ?? []);
  const rows = $derived.by(() => {
    const out: Row[] = [];
    for (const process of clients.value?.processes ?? []) {
      const key = keyOf(process);
      out.push({ kind: 'process', key, process });
      process.workers.forEach((worker, i) => out.push({ kind: 'worker', key: `${key}/${i}`, worker }));
    }
    return out;
  });

  let table = $state<ReturnType<typeof DataTable<Row>>>();
  let grab = $state(false);
  const open = $derived(route.place.params.open ?? '');
  /** A worker's row opens its program. */
  const opened = $derived(clients.value?.processes.find((process) => keyOf(process) === open.split('/')[0]) ?? null);

  /** A program keeps its name while its connections come and go; one that is not known is its connection. */
  function keyOf(process: ClientProcess): string {
    return process.pid !== null ? `pid-${process.pid}` : `conn-${process.connections[0]}`;
  }

  function close() {
    const key = open;
    setParams({ open: '' }, true);
    table?.focus(key);
  }

  void clients.load(fetchClients, true);
  followPulse(500, () => void clients.load(fetchClients, false));
</script>

<div class="list">
  {#if problems.length > 0}<ProblemList {problems} />{/if}
  {#if clients.error && live.connected}
    <Banner kind="bad" testid="clients.error">
      <span>Could not load clients. {clients.error}</span>
      <button class="btn" type="button" onclick={() => void clients.load(fetchClients, false)}>Retry</button>
    </Banner>
  {/if}
  <div class="under">
    <DataTable
      bind:this={table}
      label="Clients"
      testid="clients"
      columns={COLUMNS}
      {rows}
      total={rows.length}
      rowKey={(row) => row.key}
      rowAttrs={(row) =>
        row.kind === 'process'
          ? { 'data-kind': 'process', 'data-pid': row.process.pid ?? undefined }
          : { 'data-kind': 'worker', 'data-worker': row.worker.name }}
      ready={clients.value !== null}
      dimmed={!live.connected}
      {open}
      onopen={(row, byKeyboard) => {
        grab = byKeyboard;
        setParams({ open: row.key }, true);
      }}
      oncopy={(row) => void copyText(row.kind === 'process' ? row.process.label : row.worker.name, 'the name')}
      nameOf={(row) => (row.kind === 'process' ? `client ${row.process.label}` : `worker ${row.worker.name}`)}
    >
      {#snippet cell(row, column)}
        {#if row.kind === 'process'}
          {@const p = row.process}
          {#if column === 'who'}
            <b title={visible(p.label)}>{visible(p.label)}</b>{#if p.pid !== null}<span class="t3 gap-left"
                >pid {p.pid}</span
              >{/if}
          {:else if column === 'role'}<span class="t2">{p.roles.map((role) => ROLE[role]).join(', ')}</span>
          {:else if column === 'connections'}
            <span title={p.connections.map((n) => `#${n}`).join(' ')}>{p.connections.length}</span>
          {:else if column === 'since'}<span class="t2"><Moment at={p.since} ago /></span>
          {:else if column === 'rate'}<span class="t2" title="{count(p.commands)} total">{rate(p.commandsPerS)}</span>
          {:else if column === 'last'}
            {#if p.lastCommand}<code>{visible(p.lastCommand)}</code>
              <span class="t3"
                >{#if p.lastCommandAt !== null}<Moment at={p.lastCommandAt} ago />{/if}</span
              >{/if}
          {:else if column === 'leases'}<span
              class:t3={p.leases === 0}
              title={p.leased.map((lease) => `${lease.queue} ${visible(lease.id)}`).join('\n')}>{p.leases}</span
            >
          {:else if column === 'errors'}<span class:t3={p.errors === 0} class:bad={p.errors > 0}>{count(p.errors)}</span
            >
          {/if}
        {:else}
          {@const w = row.worker}
          {#if column === 'who'}<span class="nested" title="{visible(w.name)} on {visible(w.host)}"
              ><span class="t3">worker</span> {visible(w.name)} <span class="t3">{visible(w.host)}</span></span
            >
          {:else if column === 'role'}<span class="t2" title={w.queues.join(', ')}>{w.queues.join(', ')}</span>
          {:else if column === 'connections'}<span class="t2">running {w.active} of {w.concurrency}</span>
          {:else if column === 'since'}<span class="t2" title="Last seen">seen <Moment at={w.lastSeenAt} ago /></span>
          {:else if column === 'last'}<span class="t2"
              >{count(w.processed)} completed{w.failed > 0 ? `, ${count(w.failed)} failed` : ''}</span
            >
          {:else if column === 'leases'}<span class:t3={w.active === 0}>{w.active}</span>
          {:else if column === 'errors'}<span class:t3={w.failed === 0} class:bad={w.failed > 0}>{count(w.failed)}</span
            >
          {/if}
        {/if}
      {/snippet}
      {#snippet empty()}
        <p>No clients are connected. Connect a client to <code>{address(live.overview)}</code>.</p>
      {/snippet}
    </DataTable>
  </div>
</div>
{#if open}<ClientDrawer process={opened} {grab} onclose={close} />{/if}

<style>
  .nested {
    padding-left: 18px;
  }
</style>

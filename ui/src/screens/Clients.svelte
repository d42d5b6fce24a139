<!-- @component The Clients screen: the connected processes, their workers, and the requests that the broker could not parse. -->
<script lang="ts">
  import type { ClientsView } from '../bindings/ClientsView';
  import ClientDrawer from '../clients/ClientDrawer.svelte';
  import ClientTable from '../clients/ClientTable.svelte';
  import ProblemList from '../clients/ProblemList.svelte';
  import { clientKey, currentKey, workersOf } from '../clients/rows';
  import WorkerTable from '../clients/WorkerTable.svelte';
  import Banner from '../components/Banner.svelte';
  import QuickTabs from '../components/QuickTabs.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { route, setParams } from '../lib/route.svelte';

  const clients = new Detail<ClientsView>();
  let table = $state<{ focus: () => void }>();

  const ready = $derived(clients.value !== null);
  const processes = $derived(clients.value?.processes ?? []);
  const problems = $derived(clients.value?.problems ?? []);
  const tab = $derived(['workers', 'errors'].find((id) => id === route.place.params.chip) ?? '');
  const Table = $derived(tab === 'workers' ? WorkerTable : ClientTable);
  const tabs = $derived([
    { id: '', label: 'Clients', n: ready ? processes.length : undefined },
    { id: 'workers', label: 'Workers', n: ready ? workersOf(processes).length : undefined },
    { id: 'errors', label: 'Protocol errors', n: ready ? problems.length : undefined, warn: true },
  ]);
  const open = $derived(currentKey(processes, route.place.params.open ?? ''));
  /** A worker's row opens its client. */
  const opened = $derived(processes.find((client) => clientKey(client) === open.split('/')[0]) ?? null);

  const load = (): void => void clients.load(() => ask({ type: 'clients' }), false);

  function openRow(key: string, isStep: boolean): void {
    setParams({ open: key }, isStep);
  }

  function close(): void {
    setParams({ open: '' }, true);
    table?.focus();
  }

  load();
  followPulse(500, load);
</script>

<div class="list">
  <div class="bar"><h1>Clients</h1></div>
  <QuickTabs {tabs} on={tab} testid="clients" onpick={(chip) => setParams({ chip, open: '' }, true)} />
  {#if clients.error && live.connected}
    <Banner kind="bad" testid="clients.error">
      <span>Cannot load clients. {clients.error}</span>
      <button class="btn small" type="button" onclick={load}>Retry</button>
    </Banner>
  {/if}
  <div class="under">
    {#if tab !== 'errors'}<Table bind:this={table} {processes} {ready} {open} onopen={openRow} />
    {:else if ready}<ProblemList {problems} />{/if}
  </div>
</div>
{#if open && ready}<ClientDrawer process={opened} onclose={close} />{/if}

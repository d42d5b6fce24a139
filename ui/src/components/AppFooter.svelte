<!-- @component The footer: the state of the broker or the remote connection. -->
<script lang="ts">
  import { address, brokerWord } from '../lib/broker';
  import { bytes, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { goHome, here } from '../lib/places.svelte';
  import { go } from '../lib/route.svelte';

  let { onshortcuts }: { onshortcuts: () => void } = $props();

  const word = $derived(live.connected ? brokerWord(live.overview) : { text: 'Not connected', color: 'danger' });
  const overview = $derived(live.overview);
  const place = $derived(here());
  const server = $derived(overview?.place?.title ?? place?.address);
  const isConnected = $derived(live.connected && overview?.place !== undefined && !overview.place.trouble?.away);
</script>

<footer>
  {#if place}
    <span class="hstack" data-testid="footer.place">
      <i class="dot tone-{isConnected ? 'ok' : 'danger'}"></i><span class="cut" title={server}>
        {isConnected ? 'Connected to' : 'Not connected to'}
        {server}
      </span>
    </span>
    <span class="push">
      {#if live.home?.broker.state === 'listening'}<span class="long">
          Local broker running on {address(live.home)} ·
        </span>{/if}
      <button class="link" type="button" data-testid="footer.home" onclick={() => goHome()}>
        Back to local broker
      </button>
    </span>
  {:else}
    <span class="hstack" data-testid="footer.state">
      <i class="dot" style:background="var(--{word.color})"></i>{word.text}
    </span>
  {/if}
  {#if overview && !place}
    <button class="link quiet num" type="button" onclick={() => go('clients')} data-testid="footer.clients">
      {plural(overview.counts.clients, 'client')} · {plural(overview.workers, 'worker')}
    </button>
    <button class="link quiet num" type="button" title={overview.dataFile ?? undefined} onclick={() => go('settings')}>
      {overview.dataFile ? `SQLite ${bytes(overview.dataBytes)}` : 'In memory only'}
    </button>
    {#if overview.dedupWindow === 'untilDone'}
      <button class="link quiet" type="button" onclick={() => go('settings')}>
        Keys are released when jobs finish
      </button>
    {/if}
  {/if}
  <button
    class={['link quiet hstack', { push: !place }]}
    type="button"
    data-testid="footer.shortcuts"
    onclick={onshortcuts}
  >
    Shortcuts<kbd>?</kbd>
  </button>
</footer>

<style>
  footer {
    grid-column: 1 / -1;
    display: flex;
    align-items: center;
    gap: var(--s5);
    padding: 0 var(--s4);
    color: var(--text3);
    font-size: 12px;
    white-space: nowrap;
  }
  .quiet {
    flex: none;
    min-height: 24px;
    color: inherit;
  }
  @media (max-width: 1099px) {
    .long {
      display: none;
    }
  }
</style>

<!-- @component Replaces the screen when a link names a connection that this window has not opened. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import Sentence from '../components/Sentence.svelte';
  import EmptyState from '../controls/EmptyState.svelte';
  import { visible } from '../lib/format';
  import { goHome, placeOf, places, savedConnection } from '../lib/places.svelte';
  import { connecting, connectTo, editConnection } from './open.svelte';

  let { address }: { address: string } = $props();

  const name = $derived(visible(placeOf(address)?.name ?? ''));
  const isKnown = $derived(savedConnection(address) !== undefined);
  const isConnecting = $derived(!places.loaded || connecting.address === address);
  const failure = $derived(connecting.failure?.address === address ? connecting.failure.message : null);

  // A link can name any server, so only saved connections open without a click.
  $effect(() => {
    if (places.loaded && isKnown) untrack(() => void connectTo(address));
  });
</script>

<EmptyState icon="database" title={isConnecting ? `Connecting to ${name}…` : `Not connected to ${name}`}>
  {#if !isConnecting && !places.allowed}
    <p data-testid="connect.refused">This link is read-only and cannot connect to other servers.</p>
    <button class="btn" type="button" onclick={() => goHome()}>Back to local broker</button>
  {:else if !isConnecting}
    {#if failure}
      <p role="alert" data-testid="closed.error"><Sentence text={failure} /></p>
    {:else if !isKnown}
      <p>This server is not a saved connection. Onceover will open it read-only and treat it as production.</p>
    {/if}
    <div class="row-buttons">
      <button class="btn primary" type="button" data-testid="closed.connect" onclick={() => void connectTo(address)}>
        {failure ? 'Try again' : 'Connect'}
      </button>
      <button class="btn" type="button" data-testid="closed.edit" onclick={() => editConnection(address)}>
        {savedConnection(address) ? 'Edit connection…' : 'Save connection…'}
      </button>
    </div>
  {/if}
</EmptyState>

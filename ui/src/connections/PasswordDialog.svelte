<!-- @component Asks for the password of a connection, and then connects. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import ConnectionLabel from '../components/ConnectionLabel.svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import Modal from '../controls/Modal.svelte';
  import { visible } from '../lib/format';
  import { placeOf, savedConnection } from '../lib/places.svelte';
  import { connectionDialogs } from './dialog.svelte';
  import { shortAddress } from './labels';
  import { cancelConnecting, connecting, messageOf, needsSentinelPassword, openConnection } from './open.svelte';

  let props: { address: string } = $props();

  const address = untrack(() => props.address);
  const form = $props.id();
  const secret = (savedConnection(address)?.server.serverType ?? 'bullmq') === 'bullmq' ? 'Password' : 'Token';
  let input = $state<HTMLElement>();
  let password = $state('');
  let sentinelPassword = $state('');
  let error = $state<string | null>(null);
  let hasSentinel = $state(connecting.failure?.isSentinel);

  async function submit(event: SubmitEvent): Promise<void> {
    event.preventDefault();
    if (connecting.address === address) return;
    error = null;
    try {
      await openConnection(address, { password: password || null, sentinelPassword: sentinelPassword || undefined });
      if (connectionDialogs.passwordFor === address) connectionDialogs.passwordFor = null;
    } catch (reason) {
      error = messageOf(reason);
      hasSentinel ||= needsSentinelPassword(reason);
      input?.focus();
    }
  }

  function cancel(): void {
    cancelConnecting();
    connectionDialogs.passwordFor = null;
  }
</script>

<Modal
  open
  title="Connect to {visible(placeOf(address)?.name ?? '')}"
  testid="password.dialog"
  width={440}
  focus={() => input?.focus()}
  onclose={cancel}
>
  <form id={form} class="vstack" onsubmit={submit}>
    <label class="vstack">
      <span class="t2">{secret} for <code>{visible(shortAddress(address))}</code></span>
      <input
        class="field"
        type="password"
        autocomplete="off"
        aria-invalid={error !== null}
        data-testid="password.input"
        bind:this={input}
        bind:value={password}
      />
    </label>
    {#if hasSentinel}
      <label class="vstack">
        <span class="t2">Sentinel password, if it differs</span>
        <input class="field" type="password" autocomplete="off" bind:value={sentinelPassword} />
      </label>
    {/if}
  </form>
  {#if error}
    <p class="callout tone-danger" role="alert" data-testid="password.error">
      <Icon name="warn" /><Sentence text={error} />
    </p>
  {/if}
  {#snippet footer()}
    <ConnectionLabel target={address} />
    <button class="btn ghost" type="button" data-testid="password.cancel" onclick={cancel}>Cancel</button>
    <button class="btn primary" {form} aria-disabled={connecting.address === address} data-testid="password.confirm">
      {connecting.address === address ? 'Connecting…' : 'Connect'}
    </button>
  {/snippet}
</Modal>

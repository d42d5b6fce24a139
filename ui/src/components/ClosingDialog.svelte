<!-- @component What closing the desktop window means: the broker inside serves clients. Asked the first time, then as
  remembered; clients are never cut off without a word. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import Modal from '../controls/Modal.svelte';
  import { plural } from '../lib/format';
  import { ask, live } from '../lib/live.svelte';
  import { LOCAL, route } from '../lib/route.svelte';
  import { runningChanges } from '../lib/runningChange.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost } from '../platform';

  let open = $state(false);
  let canKeep = $state(false);
  let hasTray = $state(false);
  let remember = $state(true);
  let cancel = $state<HTMLElement>();
  const shell = theHost().shell;
  /** Clients of the local broker, whichever connection is shown. */
  let clients = $state(0);
  let isEphemeral = $state(false);

  onMount(() => shell?.onClosing(() => void closing()));

  async function closing() {
    const reply = await shell?.ask({ type: 'closing' }).catch(() => null);
    canKeep = reply?.canKeep ?? false;
    hasTray = reply?.hasTray ?? false;
    const local = route.place.at ? await ask({ type: 'overview' }, LOCAL).catch(() => live.home) : live.overview;
    clients = local?.counts.clients ?? 0;
    isEphemeral = local?.clockOffsetMs !== undefined;
    if (settings.closing === 'keep' && canKeep) await leave(true);
    else if (clients === 0 && runningChanges.count === 0 && (settings.closing === 'quit' || !canKeep))
      await leave(false);
    else open = true;
  }

  async function decide(keep: boolean) {
    if (remember && canKeep) setSetting('closing', keep ? 'keep' : 'quit');
    open = false;
    await leave(keep);
  }

  async function leave(keep: boolean) {
    await shell?.ask({ type: 'leave', keep }).catch((reason: Error) => toasts.error(reason.message));
  }
</script>

<Modal
  bind:open
  title={canKeep ? 'Keep the broker running?' : 'Quit Onceover?'}
  testid="closing"
  focus={() => cancel?.focus()}
>
  {#if runningChanges.count > 0}
    <p data-testid="closing.running">
      A change is still running. If you quit, it stops partway, and the activity log shows how far it got.
    </p>
  {/if}
  <p class="t2">
    {#if clients > 0}{plural(clients, 'client')}
      {clients === 1 ? 'is' : 'are'} connected. If you stop the broker, client requests will fail until it restarts.
      {isEphemeral
        ? 'This broker is ephemeral, so its data will be deleted.'
        : 'Acknowledged changes are saved in the database.'}
    {:else}No clients are connected.{/if}
  </p>
  {#if canKeep}
    <p class="t2">
      The broker can keep running in the background.
      {hasTray
        ? 'Use the Onceover icon in the system tray to reopen the window or to quit.'
        : 'Start Onceover again to reopen the window.'}
    </p>
    <label><input type="checkbox" bind:checked={remember} /> Remember my choice (change it in Settings)</label>
  {/if}
  {#snippet footer()}
    <button
      class="btn ghost"
      type="button"
      data-testid="closing.cancel"
      bind:this={cancel}
      onclick={() => (open = false)}
    >
      Cancel
    </button>
    <button class="btn danger" type="button" data-testid="closing.quit" onclick={() => decide(false)}>
      Quit and stop the broker
    </button>
    {#if canKeep}
      <button class="btn primary" type="button" data-testid="closing.keep" onclick={() => decide(true)}>
        Keep running
      </button>
    {/if}
  {/snippet}
</Modal>

<style>
  label {
    display: flex;
    align-items: center;
    gap: 2px;
    margin-left: -5px;
  }
</style>

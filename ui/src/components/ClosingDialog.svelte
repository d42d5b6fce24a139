<!-- @component What closing the desktop window means: the broker inside serves clients. Asked the first time, then as
  remembered; clients are never cut off without a word. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import { onMount } from 'svelte';
  import { plural } from '../lib/format';
  import { ask, live } from '../lib/live.svelte';
  import { LOCAL, route } from '../lib/route.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost } from '../platform';

  let open = $state(false);
  let canKeep = $state(false);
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
    const local = route.place.at ? await ask({ type: 'overview' }, LOCAL).catch(() => live.home) : live.overview;
    clients = local?.counts.clients ?? 0;
    isEphemeral = local?.clockOffsetMs !== undefined;
    if (settings.closing === 'keep' && canKeep) await leave(true);
    else if (clients === 0 && (settings.closing === 'quit' || !canKeep)) await leave(false);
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

<Dialog.Root bind:open>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content
      class="popup confirm-dialog"
      data-testid="closing"
      onOpenAutoFocus={(event) => {
        event.preventDefault();
        cancel?.focus();
      }}
    >
      <Dialog.Title level={2} class="dialog-title"
        >{canKeep ? 'Keep the broker running?' : 'Quit Onceover?'}</Dialog.Title
      >
      <Dialog.Description class="t2 closing-text">
        {#if clients > 0}{plural(clients, 'client')}
          {clients === 1 ? 'is' : 'are'} connected. If you stop the broker, client requests will fail until it restarts.
          {isEphemeral
            ? 'This broker is temporary, so its data will be deleted.'
            : 'Acknowledged changes are saved in the database.'}
        {:else}No clients are connected.{/if}
        {#if canKeep}The broker can keep running in the background. Start Onceover again to reopen the window.{/if}
      </Dialog.Description>
      {#if canKeep}
        <label><input type="checkbox" bind:checked={remember} /> Remember my choice (change it in Settings)</label>
      {/if}
      <div class="row-buttons end">
        <button class="btn" type="button" data-testid="closing.cancel" bind:this={cancel} onclick={() => (open = false)}
          >Cancel</button
        >
        <button class="btn danger" type="button" data-testid="closing.quit" onclick={() => decide(false)}
          >Quit and stop the broker</button
        >
        {#if canKeep}
          <button class="btn primary" type="button" data-testid="closing.keep" onclick={() => decide(true)}
            >Keep running</button
          >
        {/if}
      </div>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  :global(.closing-text) {
    margin: 8px 0 12px;
  }
  label {
    display: flex;
    align-items: center;
    gap: 6px;
    min-height: 24px;
    margin-bottom: 12px;
  }
</style>

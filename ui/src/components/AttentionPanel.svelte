<!-- @component The list behind the ⚠ in the header: what deserves a look, worst first, each with what can be done. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import { untrack } from 'svelte';
  import AttentionCard from '../keys/AttentionCard.svelte';
  import { openWith } from '../keys/keyActions.svelte';
  import { attention } from '../lib/attention.svelte';
  import { second } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { count, plural } from '../lib/format';
  import { ask, live } from '../lib/live.svelte';
  import { go } from '../lib/route.svelte';
  import Icon from './Icon.svelte';
  import Ident from './Ident.svelte';

  const detail = new Detail<Awaited<ReturnType<typeof fetchList>>>();
  const fetchList = () => ask({ type: 'attention' });
  const list = $derived(detail.value);

  $effect(() => {
    if (attention.open) void detail.load(fetchList, true);
  });
  // Conditions come and go by time alone, so the list is asked for every second while it is open.
  $effect(() => {
    if (!attention.open) return;
    void second();
    untrack(() => {
      if (live.connected) void detail.load(fetchList, false);
    });
  });

  function close() {
    attention.open = false;
  }
</script>

<Dialog.Root bind:open={attention.open}>
  <Dialog.Portal>
    <Dialog.Overlay class="panel-overlay" />
    <Dialog.Content class="popup attention-panel" data-testid="attention.panel" aria-describedby={undefined}>
      <header>
        <Dialog.Title level={2}>Deduplication alerts</Dialog.Title>
        {#if list && list.total > 0}<span class="t2 num">{plural(list.total, 'alert')}</span>{/if}
        <button
          class="btn"
          type="button"
          data-testid="attention.all"
          onclick={() => {
            close();
            go('keys', { chip: 'attention' });
          }}>Show in Keys</button
        >
        <Dialog.Close class="btn bare" aria-label="Close" title="Close (Esc)"><Icon name="close" /></Dialog.Close>
      </header>
      <div class="content">
        {#if list}
          {#each list.causes as { what, queue, keys, key } (`${what.code}/${queue}`)}
            <section data-testid="attention.cause" data-key={key.key} data-keys={keys}>
              {#if keys === 1}
                <button
                  class="link name"
                  type="button"
                  onclick={() => {
                    close();
                    openWith(key, null);
                  }}
                >
                  <Ident text={key.key} max={40} strong />
                </button>
                <span class="t2">in {queue}</span>
              {/if}
              <AttentionCard item={what} row={key} many={keys > 1} testid="attention" onrun={close} />
            </section>
          {:else}
            <p class="t2 none">No alerts about keys.</p>
          {/each}
          {#if list.total > list.causes.length}
            <p class="t2 none">Showing the first {list.causes.length} of {count(list.total)}.</p>
          {/if}
        {:else if detail.error}<p class="bad none" role="alert">Could not load alerts. {detail.error}</p>{/if}
      </div>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  :global(.panel-overlay) {
    position: fixed;
    inset: 0;
    z-index: 30;
  }
  :global(.attention-panel) {
    position: fixed;
    top: 48px;
    right: 8px;
    display: flex;
    flex-direction: column;
    width: min(440px, calc(100vw - 16px));
    max-height: calc(100vh - 84px);
    outline: none;
  }
  header {
    display: flex;
    align-items: center;
    gap: 8px;
    padding: 8px 8px 8px 14px;
    border-bottom: 1px solid var(--line);
  }
  header .t2 {
    flex: 1;
  }
  .content {
    min-height: 60px;
    overflow: auto;
    padding: 2px 14px 14px;
  }
  section {
    padding-top: 12px;
  }
  .name {
    min-height: 24px;
  }
  .none {
    padding-top: 12px;
  }
</style>

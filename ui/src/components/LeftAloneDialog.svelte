<!-- @component What an action on many left as it was, each with its reason. -->
<script lang="ts">
  import { Dialog } from 'bits-ui';
  import { leftAlone } from '../lib/leftAlone.svelte';
  import { go, joinKey } from '../lib/route.svelte';
  import type { Skipped } from '../bindings/Skipped';
  import CopyButton from './CopyButton.svelte';
  import Ident from './Ident.svelte';

  const text = $derived(leftAlone.items.map((item) => `${item.id}\t${item.reason}`).join('\n'));

  function show(item: Skipped) {
    leftAlone.open = false;
    if (item.queue) go('keys', { open: joinKey(item.queue, item.id) });
    else go('jobs', { open: item.id });
  }
</script>

<Dialog.Root bind:open={leftAlone.open}>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content class="popup confirm-dialog" data-testid="leftAlone">
      <Dialog.Title level={2} class="dialog-title">Skipped</Dialog.Title>
      <Dialog.Description class="t2">{leftAlone.title}</Dialog.Description>
      <ul>
        {#each leftAlone.items as item (`${item.queue}/${item.id}`)}
          <li data-testid="leftAlone.item">
            <button class="link" type="button" onclick={() => show(item)}><Ident text={item.id} id max={40} /></button>
            <span class="t2">{item.reason}</span>
          </li>
        {/each}
      </ul>
      <div class="row-buttons end">
        <CopyButton {text} what="the list" />
        <Dialog.Close class="btn">Close</Dialog.Close>
      </div>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  ul {
    min-height: 0;
    margin: 10px 0 12px;
    overflow: auto;
  }
  li {
    display: grid;
    grid-template-columns: minmax(90px, 0.6fr) 1fr;
    gap: 10px;
    padding: 5px 0;
    border-bottom: 1px solid var(--line);
  }
  .link {
    min-height: 24px;
    text-align: left;
  }
</style>

<!-- @component What an action on many left as it was, each with its reason. -->
<script lang="ts">
  import Modal from '../controls/Modal.svelte';
  import { leftAlone } from '../lib/leftAlone.svelte';
  import { go, joinKey, plainId } from '../lib/route.svelte';
  import type { Skipped } from '../bindings/Skipped';
  import CopyButton from './CopyButton.svelte';
  import Ident from './Ident.svelte';
  import Sentence from './Sentence.svelte';

  const text = $derived(
    leftAlone.items.map((item) => `${item.queue ? item.id : plainId(item.id)}\t${item.reason}`).join('\n'),
  );

  function show(item: Skipped) {
    leftAlone.open = false;
    if (item.queue) go('keys', { open: joinKey(item.queue, item.id) });
    else go('jobs', { open: item.id });
  }

  function takeOffer() {
    leftAlone.open = false;
    leftAlone.offer?.run();
  }
</script>

<Modal bind:open={leftAlone.open} title="Skipped" testid="leftAlone" width={560}>
  <p class="t2"><Sentence text={leftAlone.title} /></p>
  <ul>
    {#each leftAlone.items as item (`${item.queue}/${item.id}`)}
      <li data-testid="leftAlone.item">
        <button class="link" type="button" onclick={() => show(item)}><Ident text={item.id} id max={40} /></button>
        <span class="t2"><Sentence text={item.reason} /></span>
      </li>
    {/each}
  </ul>
  {#snippet footer()}
    <CopyButton {text} what="the list" />
    {#if leftAlone.offer}
      <button class="btn" type="button" data-testid="leftAlone.offer" onclick={takeOffer}>
        {leftAlone.offer.label}
      </button>
    {/if}
    <button class="btn" type="button" onclick={() => (leftAlone.open = false)}>Close</button>
  {/snippet}
</Modal>

<style>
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

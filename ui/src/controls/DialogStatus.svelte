<!-- @component Shows errors and results inside a modal dialog. The page shows no toasts while this component is mounted. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { DialogMessages, toasts, type ToastOffer } from '../lib/toasts.svelte';

  /** `onleave` closes the dialog before an error's button navigates. */
  let { testid, onleave }: { testid: string; onleave: () => void } = $props();

  const messages = new DialogMessages();
  onMount(() => {
    toasts.attach(messages);
    // During a teardown, state still has its previous values.
    return () => queueMicrotask(() => toasts.detach(messages));
  });

  function follow(offer: ToastOffer): void {
    toasts.dismissDialogError();
    onleave();
    offer.run();
  }
</script>

{#each messages.list as message (message)}
  {const { kind, text, offer } = $derived(message)}
  {const isError = $derived(kind === 'error')}
  <div
    class="callout tone-{isError ? 'danger' : 'ok'}"
    role={isError ? 'alert' : 'status'}
    data-testid="{testid}.{kind}"
  >
    <Icon name={isError ? 'warn' : 'check'} />
    <p class="grow"><Sentence {text} /></p>
    {#if offer && isError}<button class="btn small" type="button" onclick={() => follow(offer)}>
        {offer.label}
      </button>{/if}
  </div>
{/each}

<style>
  .callout {
    flex: none;
    max-height: 30vh;
    margin: 0 var(--s4) var(--s3);
    overflow: auto;
  }
  p {
    white-space: pre-wrap;
  }
</style>

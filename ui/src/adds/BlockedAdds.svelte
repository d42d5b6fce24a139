<!-- @component Offers the adds that a key or job ID has blocked, for as long as their work is missing. -->
<script lang="ts">
  import { untrack, type Snippet } from 'svelte';
  import type { AddsPage } from '../bindings/AddsPage';
  import type { AddsQuery } from '../bindings/AddsQuery';
  import { supports } from '../lib/capabilities';
  import { Detail } from '../lib/detail.svelte';
  import { plural } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { afterToast } from '../lib/toasts.svelte';
  import { addsQuery, recovery } from './recovery.svelte';

  interface Props {
    selected: Partial<AddsQuery>;
    testid: string;
    isHighlighted?: boolean;
    /** Gets a phrase such as "3 adds". */
    text: Snippet<[string]>;
  }
  let { selected, testid, isHighlighted = false, text }: Props = $props();

  const page = new Detail<AddsPage>();
  const adds = $derived(addsQuery({ ...selected, chip: 'blocked' }));
  const signature = $derived(JSON.stringify(adds));

  function load(isNew: boolean): void {
    if (supports('duplicatePayloads')) void page.load(() => ask({ type: 'adds', ...adds }), isNew);
  }

  $effect(() => {
    void signature;
    untrack(() => load(true));
  });
  followPulse(2000, () => load(false));
  afterToast(() => load(false));
</script>

{#if page.value?.total}
  <p data-testid={testid}>
    <span>{@render text(plural(page.value.total, 'add'))}</span>
    {#if !live.readOnly}
      <button
        class={['btn small push', { primary: isHighlighted }]}
        type="button"
        data-testid="{testid}.replay"
        onclick={() => (recovery.pending = { adds })}
      >
        Replay…
      </button>
    {/if}
  </p>
{/if}

<style>
  p {
    display: flex;
    align-items: center;
    gap: var(--s3);
    margin-top: var(--s2);
  }
  .btn {
    flex: none;
  }
</style>

<!-- @component Opens the composer. Hidden if the connection cannot add jobs, or the link is read-only. -->
<script lang="ts">
  import { supports } from '../lib/capabilities';
  import { openComposer } from '../lib/composer.svelte';
  import { live } from '../lib/live.svelte';
  import { settings } from '../lib/settings.svelte';
  import Icon from './Icon.svelte';

  interface Props {
    testid: string;
    /** Prefills the queue. Without it, the composer keeps its last draft. */
    queue?: string | undefined;
    primary?: boolean;
  }
  let { testid, queue, primary = true }: Props = $props();
</script>

{#if supports('addJobs') && !live.readOnly}
  <button
    class={['btn', { primary }]}
    type="button"
    data-testid={testid}
    onclick={() => openComposer(queue ? { queue } : undefined)}
  >
    <Icon name="plus" size={16} />Add job{#if settings.singleKeys}<kbd aria-hidden="true">N</kbd>{/if}
  </button>
{/if}

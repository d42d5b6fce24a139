<!-- @component A queue's name, with a badge for its library or database where that is needed to identify it. -->
<script lang="ts">
  import { visible } from '../lib/format';
  import { queueBadge, queueText } from '../lib/libraries.svelte';
  import { queueLabel } from '../lib/queueId';

  let { id }: { id: string } = $props();
  const badge = $derived(queueBadge(id));
</script>

<span class={{ tagged: badge }} title={queueText(id)}>
  {#if badge}<span class="cut">{visible(queueLabel(id))}</span>
    <span class="library" data-testid="library">{badge}</span>{:else}{visible(queueLabel(id))}{/if}
</span>

<style>
  .tagged {
    display: inline-flex;
    align-items: baseline;
    gap: 6px;
    max-width: 100%;
  }
</style>

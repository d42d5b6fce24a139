<!-- @component A queue's status. Ordinary states are quiet, and exceptions are badges. -->
<script lang="ts">
  import type { QueueRow } from '../bindings/QueueRow';
  import Icon from '../components/Icon.svelte';
  import { statusOf } from './status';

  let { row }: { row: QueueRow } = $props();

  const status = $derived(statusOf(row));
</script>

{#if status.icon}
  <span class="badge tone-{status.tone}" title={status.title} data-testid="queues.status">
    <Icon name={status.icon} size={13} />{status.label}
  </span>
{:else}
  <span class="hstack t2" title={status.title} data-testid="queues.status">
    <i class="dot tone-{status.tone}"></i>{status.label}
  </span>
{/if}

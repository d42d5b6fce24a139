<!-- @component The workers that are connected to a BullMQ or Bull queue. -->
<script lang="ts">
  import type { QueueWorker } from '../bindings/QueueWorker';
  import Unknown from '../components/Unknown.svelte';
  import { timeSince } from '../lib/clock.svelte';
  import { age } from '../lib/format';

  let { workers }: { workers: QueueWorker[] } = $props();
</script>

<div class="workers num">
  <table aria-label="Workers">
    <thead class="t2"><tr><th>Worker address</th><th>Connected for</th><th>Name</th></tr></thead>
    <tbody>
      {#each workers as { address, name, connectedAt }, index (index)}
        <tr>
          <td class="mono">{address}</td>
          <td>
            {#if connectedAt === null}<Unknown />{:else}{age(timeSince(connectedAt) - connectedAt)}{/if}
          </td>
          <td>{name}</td>
        </tr>
      {/each}
    </tbody>
  </table>
</div>

<style>
  .workers {
    flex: none;
    max-height: 160px;
    overflow: auto;
    padding: var(--s2) var(--s4);
    border-bottom: 1px solid var(--line);
    background: var(--bg2);
  }
  table {
    border-collapse: collapse;
  }
  th,
  td {
    padding: 2px 32px 2px 0;
    font-weight: inherit;
    text-align: left;
    white-space: nowrap;
  }
</style>

<!-- @component Above the adds that have no run of their own: what they are, links to the other kinds, and their recovery. -->
<script lang="ts">
  import type { StatusCounts } from '../bindings/StatusCounts';
  import { count } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { setParams } from '../lib/route.svelte';
  import BlockedAdds from './BlockedAdds.svelte';
  import { listedAdds, recovery } from './recovery.svelte';

  let { chip, counts, total }: { chip: string; counts: StatusCounts | undefined; total: number } = $props();

  const KINDS = [
    { id: 'notRun', label: 'not run', text: 'These payloads never ran, and nothing newer took their place.' },
    {
      id: 'repeated',
      label: 'repeated',
      text: 'An equal payload had already started: a double click, or a missed change.',
    },
    {
      id: 'superseded',
      label: 'superseded',
      text: 'These payloads never ran, but a newer one has completed or is pending.',
    },
  ] as const;

  const kind = $derived(KINDS.find(({ id }) => id === chip));
  const listed = $derived(listedAdds());
</script>

{#if kind}
  <div class="note t2" data-testid="adds.notRun">
    <p>
      <span>{chip === 'notRun' && total === 0 ? 'Payloads that never ran appear here.' : kind.text}</span>
      {#each KINDS.filter(({ id }) => id !== chip && counts?.[id]) as { id, label } (id)}
        <button class="link num" type="button" data-testid="adds.notRun.{id}" onclick={() => setParams({ chip: id })}>
          {count(counts?.[id] ?? 0)}
          {label}
        </button>
      {/each}
      {#if chip === 'notRun' && total > 0 && !live.readOnly}
        <button
          class="btn small primary push"
          type="button"
          data-testid="adds.notRun.replay"
          onclick={() => (recovery.pending = { adds: listedAdds() })}
        >
          Replay all…
        </button>
      {/if}
    </p>
    {#if chip !== 'superseded'}
      <BlockedAdds selected={{ ...listed, filter: `${listed.filter} -status:not-run` }} testid="adds.stuck">
        {#snippet text(adds)}Stuck keys dropped {adds} whose payload may have run before.{/snippet}
      </BlockedAdds>
    {/if}
  </div>
{/if}

<style>
  .note {
    padding: var(--s2) var(--s4);
    border-bottom: 1px solid var(--line);
    background: var(--bg2);
    font: var(--t-sm) var(--sans);
  }
  p {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: var(--s1) var(--s3);
    min-height: 24px;
  }
</style>

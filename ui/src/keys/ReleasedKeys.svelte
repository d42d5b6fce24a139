<!-- @component After a bulk release, offers the adds that those keys had blocked. -->
<script lang="ts">
  import BlockedAdds from '../adds/BlockedAdds.svelte';
  import { released } from '../adds/recovery.svelte';
</script>

{#if released.keys}
  <div>
    <BlockedAdds selected={{ keys: released.keys }} testid="keys.released" isHighlighted>
      {#snippet text(adds)}The released keys blocked {adds}, and nothing newer has run.{/snippet}
    </BlockedAdds>
  </div>
{/if}

<style>
  div > :global(p) {
    padding: 0 var(--s4) var(--s2);
    border-bottom: 1px solid var(--line);
  }
</style>

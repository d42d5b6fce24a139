<!-- @component Compares a discarded payload with the one that was kept. -->
<script lang="ts">
  import type { AddDetail } from '../bindings/AddDetail';
  import Diff from '../components/Diff.svelte';

  let { add, isComplete }: { add: AddDetail; isComplete: boolean } = $props();
</script>

{#if isComplete && add.data && add.ownerData}
  <Diff removed={add.data.text} added={add.ownerData.text} removedLabel="Discarded" addedLabel="Kept" addedFirst />
{:else}
  <p class="t2" data-testid="adds.notCompared">The payloads are too large to compare.</p>
{/if}

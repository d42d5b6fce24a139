<!-- @component Opens a replay with the options that some advice proposes. -->
<script lang="ts">
  import { supports } from '../lib/capabilities';
  import { live } from '../lib/live.svelte';

  let { testid, run }: { testid: string; run: () => void } = $props();
</script>

{#if supports('replay') && live.canAct && !live.readOnly}
  <button class="btn small" type="button" title="Open a replay with this change" data-testid={testid} onclick={run}
    >Try it…</button
  >
{/if}

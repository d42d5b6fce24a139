<!-- @component One setting: its name and description, and its controls at the right. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  interface Props {
    label: string;
    description?: string | Snippet;
    testid?: string;
    children?: Snippet;
  }
  let { label, description, testid, children }: Props = $props();
</script>

<div class="card-row hstack" data-testid={testid}>
  <div class="text">
    <div class="medium">{label}</div>
    {#if typeof description === 'string'}<p class="sub">{description}</p>
    {:else if description}<p class="sub">{@render description()}</p>{/if}
  </div>
  {#if children}<div class="hstack controls">{@render children()}</div>{/if}
</div>

<style>
  .card-row {
    gap: var(--s3);
    min-height: 52px;
    padding-block: 6px;
  }
  .text {
    flex: 1 0 96px;
    min-width: 0;
    overflow-wrap: anywhere;
  }
</style>

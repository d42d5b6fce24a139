<!-- @component A card of related settings, with a heading. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  let { title, danger = false, children }: { title: string; danger?: boolean; children: Snippet } = $props();
</script>

<h3 class={{ bad: danger }}>{title}</h3>
<div class={['card', { 'tone-danger': danger }]}>{@render children()}</div>

<style>
  h3 {
    margin-top: 6px;
  }
  .tone-danger {
    border-color: var(--edge);
  }
</style>

<!-- @component The content of a tab in the Alerts panel: a list that scrolls, above a footnote. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  let { label, note, children }: { label: string; note: string | null; children: Snippet } = $props();
</script>

<!-- svelte-ignore a11y_no_noninteractive_tabindex (it scrolls, so the keyboard must reach it) -->
<div class="scroll" role="group" aria-label={label} tabindex="0">{@render children()}</div>
{#if note}<p class="note sub" data-testid="alerts.note">{note}</p>{/if}

<style>
  .scroll {
    flex: auto;
    min-height: 0;
    margin-bottom: -1px;
    overflow: auto;
    overscroll-behavior: contain;
  }
  .note {
    flex: none;
    padding: 10px var(--s4);
    border-top: 1px solid var(--line);
    background: var(--bg2);
  }
</style>

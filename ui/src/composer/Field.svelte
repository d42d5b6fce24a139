<!-- @component A form control with its label above it, or before it if `inline`. -->
<script lang="ts">
  import type { Snippet } from 'svelte';

  interface Props {
    label: string;
    /** The ID of the control. Without one, the control must have its own accessible name. */
    id?: string;
    hint?: string;
    inline?: boolean;
    /** Follows the label, such as the parsed value. */
    note?: Snippet;
    children: Snippet;
  }
  let { label, id, hint, inline = false, note, children }: Props = $props();
</script>

<div class={inline ? 'hstack' : 'vstack stacked'} title={hint || undefined}>
  <div class="hstack">
    {#if id}<label class={inline ? 't2' : 'medium'} for={id}>{label}</label>
    {:else}<span class="medium">{label}</span>{/if}
    {#if !inline}{@render note?.()}{/if}
  </div>
  {@render children()}
  {#if inline}{@render note?.()}{/if}
</div>

<style>
  .stacked {
    gap: var(--s1);
  }
  .hstack {
    white-space: nowrap;
  }
</style>

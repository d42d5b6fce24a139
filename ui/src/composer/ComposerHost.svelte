<!-- @component Loads the Add job dialog on first use, and shows a running series of adds while the dialog is closed. -->
<script lang="ts">
  import type { Component } from 'svelte';
  import { composer } from '../lib/composer.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import RunPill from './RunPill.svelte';

  let AddJobDialog = $state.raw<Component | null>(null);

  $effect(() => {
    if (!composer.open || AddJobDialog) return;
    import('./AddJobDialog.svelte').then(
      (module) => (AddJobDialog = module.default),
      () => {
        composer.open = false;
        toasts.error('Cannot load the Add job dialog. Check that Onceover is still running, then reload.');
      },
    );
  });
</script>

{#if AddJobDialog}<AddJobDialog />{/if}
{#if composer.run?.going && !composer.open}<div class="popup floating"><RunPill /></div>{/if}

<style>
  .floating {
    position: fixed;
    z-index: 25;
    right: var(--s4);
    bottom: 38px;
    width: min(420px, calc(100vw - 32px));
  }
</style>

<!-- @component Loads a large payload from the add log into the draft. -->
<script lang="ts">
  import { composer } from '../lib/composer.svelte';
  import { toasts } from '../lib/toasts.svelte';

  let { label }: { label: string } = $props();

  let loading = $state(false);

  async function load(): Promise<void> {
    loading = true;
    try {
      await composer.takeData();
    } catch (reason) {
      toasts.error(`Cannot load the payload. ${reason instanceof Error ? reason.message : String(reason)}`);
    }
    loading = false;
  }
</script>

<button class="btn small" type="button" disabled={loading} data-testid="composer.takeData" onclick={load}>
  {loading ? 'Loading…' : label}
</button>

<!-- @component The header button that opens the Alerts panel. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import { attention } from '../lib/attention.svelte';
  import { count } from '../lib/format';
  import { live } from '../lib/live.svelte';

  const active = $derived(live.overview?.counts.attention ?? 0);
</script>

<button
  class="btn ghost"
  type="button"
  title="Show alerts (!)"
  data-testid="header.attention"
  aria-haspopup="dialog"
  aria-expanded={attention.open}
  onclick={() => (attention.open = true)}
>
  <Icon name="bell" size={16} />Alerts
  {#if active > 0}<span class="badge solid tone-danger num">{count(active)}</span>{/if}
</button>

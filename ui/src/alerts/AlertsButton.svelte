<!-- @component The header button that opens the Alerts panel, with the number of active alerts. -->
<script lang="ts">
  import Icon from '../components/Icon.svelte';
  import { count } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { alertsPanel, closeAlerts, openAlerts } from './panel.svelte';

  const summary = $derived(live.overview?.alerts);
</script>

<button
  class="btn ghost"
  type="button"
  title="Show alerts and activity (!)"
  data-testid="header.alerts"
  data-count={summary?.count}
  data-keeps-alerts-open
  aria-haspopup="dialog"
  aria-expanded={alertsPanel.open}
  onclick={() => (alertsPanel.open ? closeAlerts() : openAlerts())}
>
  <Icon name="bell" size={16} />Alerts
  {#if summary && summary.count > 0}
    <span class="badge solid num tone-{summary.severity === 'error' ? 'danger' : 'warn'}">{count(summary.count)}</span>
  {/if}
</button>

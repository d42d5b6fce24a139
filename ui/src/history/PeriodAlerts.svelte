<!-- @component The alerts of the charted period, newest first. Each can select its time range in the charts. -->
<script lang="ts">
  import { alertDetails, toneOf } from '../alerts/alertText';
  import type { HistoryView } from '../bindings/HistoryView';
  import Icon from '../components/Icon.svelte';
  import { visible } from '../lib/format';
  import { settings } from '../lib/settings.svelte';
  import { alertRange } from './bands';
  import type { TimeRange } from './periods';

  let { view, onselect }: { view: HistoryView; onselect: (range: TimeRange) => void } = $props();

  const COLLAPSED_ROWS = 4;
  let expanded = $state(false);
  const alerts = $derived([...view.alerts].reverse());
</script>

<section class="card" data-testid="history.alerts">
  <h2>Alerts in this period</h2>
  <ul>
    {#each expanded ? alerts : alerts.slice(0, COLLAPSED_ROWS) as alert, index (index)}
      <li class="hstack" data-testid="history.alert" data-kind={alert.kind} data-queue={alert.queue}>
        <span class="icon toned tone-{toneOf(alert.severity)}"><Icon name="warn" size={16} /></span>
        <button class="link" type="button" title="Select this time range" onclick={() => onselect(alertRange(alert))}>
          {visible(alert.title)}
        </button>
        <span class="sub num push">{alertDetails(alert, view.now, settings.times === 'utc')}</span>
      </li>
    {/each}
  </ul>
  {#if alerts.length > COLLAPSED_ROWS}
    <button class="link" type="button" aria-expanded={expanded} onclick={() => (expanded = !expanded)}>
      {expanded ? 'Show fewer' : `Show all ${alerts.length}`}
    </button>
  {/if}
</section>

<style>
  section {
    grid-column: 1 / -1;
    padding: 10px var(--s3) var(--s2);
  }
  h2 {
    margin-bottom: 2px;
    font: 600 var(--t-md) var(--sans);
    letter-spacing: normal;
  }
  .icon {
    display: flex;
  }
  .link {
    min-height: 26px;
    overflow-wrap: anywhere;
    text-align: left;
  }
  .sub {
    flex: none;
  }
</style>

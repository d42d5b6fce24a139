<!-- @component Switches that turn alert types on or off for all queues, and the alerts that this server cannot report. -->
<script lang="ts">
  import type { UndetectedAlert } from '../bindings/UndetectedAlert';
  import Icon from '../components/Icon.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { live } from '../lib/live.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import { setMuted } from './alertActions';

  let { undetected }: { undetected: UndetectedAlert[] } = $props();

  const types = $derived((live.overview?.alarms ?? []).filter((type) => type.unknown === null));
</script>

<details>
  <summary class="group-head" data-testid="alerts.types">
    Alert categories
    {#if undetected.length > 0}<span class="sub">{undetected.length} limited or unavailable</span>{/if}
    <span class="push t3 arrow"><Icon name="down" /></span>
  </summary>
  <div class="types">
    {#each types as { cause, title, muted } (cause)}
      <label class="hstack">
        <span class="grow">{title}</span>
        <input
          type="checkbox"
          role="switch"
          disabled={live.readOnly}
          data-testid="alerts.type"
          data-cause={cause}
          bind:checked={() => !muted, (on) => void setMuted({ type: 'muteAlarm', cause, muted: !on })}
        />
      </label>
    {/each}
    <label class="hstack">
      <span class="grow">Open this panel after connecting to a server with alerts</span>
      <input
        type="checkbox"
        role="switch"
        data-testid="alerts.opens"
        bind:checked={() => settings.opensAlerts, (on) => setSetting('opensAlerts', on)}
      />
    </label>
    {#each undetected as { title, reason } (title)}
      <p data-testid="alerts.undetected">{title}<br /><span class="sub"><Sentence text={reason} /></span></p>
    {/each}
  </div>
</details>

<style>
  summary {
    list-style: none;
    cursor: pointer;
  }
  summary::-webkit-details-marker {
    display: none;
  }
  summary .sub {
    font-weight: 400;
  }
  [open] .arrow {
    rotate: 180deg;
  }
  .types {
    padding: 6px var(--s4);
  }
  label,
  p {
    padding: 2px 0;
  }
</style>

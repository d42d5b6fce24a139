<!-- @component The app's preferences, beside the settings of the local broker or of the remote connection. -->
<script lang="ts">
  import { here } from '../lib/places.svelte';
  import AppSettings from '../settings/AppSettings.svelte';
  import BrokerSettings from '../settings/BrokerSettings.svelte';
  import ConnectionSettings from '../settings/ConnectionSettings.svelte';

  const connection = $derived(here());
</script>

<div class="list">
  <div class="bar ruled"><h1>Settings</h1></div>
  <div class="scroller">
    <div class="columns">
      <AppSettings />
      {#if connection}<ConnectionSettings {connection} />{:else}<BrokerSettings />{/if}
    </div>
  </div>
</div>

<style>
  .scroller {
    position: relative;
    flex: 1;
    overflow: auto;
  }
  .columns {
    display: grid;
    grid-template-columns: minmax(0, 1fr) minmax(0, 1.2fr);
    gap: var(--s6);
    max-width: 1240px;
    padding: var(--s4) var(--s5);
  }
  @media (max-width: 1099px) {
    .columns {
      gap: var(--s4);
      padding: var(--s4);
    }
  }
  @media (max-width: 799px) {
    .columns {
      grid-template-columns: minmax(0, 1fr);
    }
  }
</style>

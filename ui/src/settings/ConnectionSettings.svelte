<!-- @component Describes the remote connection, in place of the local broker's settings. -->
<script lang="ts">
  import { editConnection } from '../connections/open.svelte';
  import { live } from '../lib/live.svelte';
  import { colorOf, goHome, nameOf, places, type Place } from '../lib/places.svelte';
  import SettingRow from './SettingRow.svelte';
  import SettingsColumn from './SettingsColumn.svelte';
  import SettingsGroup from './SettingsGroup.svelte';

  let { connection }: { connection: Place } = $props();

  const view = $derived(live.overview?.place);
</script>

<SettingsColumn
  title={nameOf(connection)}
  icon="database"
  tone={colorOf(connection)}
  note={!view ? 'Not connected' : view.mayChange ? 'Changes allowed' : 'Read-only'}
>
  <SettingsGroup title="Connection">
    <SettingRow label={view?.title ?? 'Address'} description={connection.address} testid="settings.connection">
      {#if places.allowed}
        <button
          class="btn"
          type="button"
          data-testid="settings.connection.edit"
          onclick={() => editConnection(connection.address)}
        >
          Edit connection…
        </button>
      {/if}
    </SettingRow>
  </SettingsGroup>
  <SettingsGroup title="Local broker">
    <SettingRow label="Settings and data" description="Hidden on a remote connection.">
      <button class="btn" type="button" data-testid="settings.local" onclick={() => goHome('settings')}>
        Switch to local broker
      </button>
    </SettingRow>
  </SettingsGroup>
</SettingsColumn>

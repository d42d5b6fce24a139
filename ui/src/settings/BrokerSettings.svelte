<!-- @component Loads the local broker's settings and keeps them up to date. -->
<script lang="ts">
  import type { SettingsView } from '../bindings/SettingsView';
  import Icon from '../components/Icon.svelte';
  import { brokerWord } from '../lib/broker';
  import { timeSince } from '../lib/clock.svelte';
  import { Detail } from '../lib/detail.svelte';
  import { age } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import DangerZone from './DangerZone.svelte';
  import DataSettings from './DataSettings.svelte';
  import ServerSettings from './ServerSettings.svelte';
  import SettingsColumn from './SettingsColumn.svelte';

  const detail = new Detail<SettingsView>();
  const refresh = (): Promise<void> => detail.load(() => ask({ type: 'settings' }), false);

  const overview = $derived(live.overview);
  const isListening = $derived(overview?.broker.state === 'listening');
  const status = $derived.by(() => {
    if (!overview || !isListening) return brokerWord(overview).text;
    const uptime = age(timeSince(overview.startedAt) - overview.startedAt);
    return uptime === 'now' ? 'Running' : `Running for ${uptime}`;
  });

  void refresh();
  followPulse(1000, () => void refresh());
</script>

<SettingsColumn
  title="Local broker"
  icon="database"
  tone={isListening && live.connected ? 'ok' : 'warn'}
  note={live.connected ? status : 'Disconnected'}
>
  {#if detail.error}
    <p class="callout tone-danger" role="alert" data-testid="settings.error">
      <Icon name="warn" /><span>Cannot load the settings. {detail.error}</span>
    </p>
  {/if}
  {#if detail.value && overview}
    <ServerSettings view={detail.value} {overview} {refresh} />
    <DataSettings view={detail.value} />
    {#if !live.readOnly}<DangerZone view={detail.value} counts={overview.counts} />{/if}
  {/if}
</SettingsColumn>

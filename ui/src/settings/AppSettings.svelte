<!-- @component The preferences that the UI stores itself, for all connections. -->
<script lang="ts">
  import type { Choice } from '../controls/choice';
  import Segmented from '../controls/Segmented.svelte';
  import Select from '../controls/Select.svelte';
  import { copyText } from '../lib/actions';
  import type { TimesMode } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { route } from '../lib/route.svelte';
  import { setSetting, settings, type Closing, type Density, type Theme } from '../lib/settings.svelte';
  import { theHost } from '../platform';
  import SettingRow from './SettingRow.svelte';
  import SettingsColumn from './SettingsColumn.svelte';
  import SettingsGroup from './SettingsGroup.svelte';
  import Switch from './Switch.svelte';

  const THEMES: Choice<Theme>[] = [
    { value: 'system', label: 'System' },
    { value: 'light', label: 'Light' },
    { value: 'dark', label: 'Dark' },
  ];
  const DENSITIES: Choice<Density>[] = [
    { value: 'normal', label: 'Default' },
    { value: 'compact', label: 'Compact' },
  ];
  const TIME_FORMATS: Choice<TimesMode>[] = [
    { value: 'mixed', label: 'Auto' },
    { value: 'relative', label: 'Relative' },
    { value: 'local', label: 'Local' },
    { value: 'utc', label: 'UTC' },
  ];
  const CLOSINGS: Choice<Closing>[] = [
    { value: 'ask', label: 'Ask every time' },
    { value: 'keep', label: 'Keep broker running' },
    { value: 'quit', label: 'Stop broker' },
  ];

  const version = $derived(live.home?.version);
</script>

<SettingsColumn title="App" icon="clients" tone="gray" note="Applies to all connections">
  <SettingsGroup title="Appearance">
    <SettingRow label="Theme">
      <Segmented
        label="Theme"
        testid="settings.theme"
        options={THEMES}
        value={settings.theme}
        onchange={(theme) => setSetting('theme', theme)}
      />
    </SettingRow>
    <SettingRow label="Row density">
      <Segmented
        label="Row density"
        testid="settings.density"
        options={DENSITIES}
        value={settings.density}
        onchange={(density) => setSetting('density', density)}
      />
    </SettingRow>
    <SettingRow label="Time format">
      <Segmented
        label="Time format"
        testid="settings.times"
        options={TIME_FORMATS}
        value={settings.times}
        onchange={(times) => setSetting('times', times)}
      />
    </SettingRow>
  </SettingsGroup>
  <SettingsGroup title="Behavior">
    <SettingRow label="Single-key shortcuts" description="Press ? to list all shortcuts.">
      <Switch
        label="Single-key shortcuts"
        testid="settings.singleKeys"
        checked={settings.singleKeys}
        onchange={(on) => setSetting('singleKeys', on)}
      />
    </SettingRow>
    <!-- This setting stops the local broker, so a remote connection does not show it. -->
    {#if theHost().shell && !route.place.at}
      <SettingRow label="When the window closes">
        <Select
          label="When the window closes"
          testid="settings.closing"
          options={CLOSINGS}
          value={settings.closing}
          onchange={(closing) => setSetting('closing', closing)}
        />
      </SettingRow>
    {/if}
  </SettingsGroup>
  {#if version}
    <SettingsGroup title="About">
      <SettingRow label="Onceover {version}" testid="settings.version">
        <button class="btn" type="button" onclick={() => copyText(version, 'the version')}>Copy version</button>
      </SettingRow>
    </SettingsGroup>
  {/if}
</SettingsColumn>

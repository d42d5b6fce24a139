<!-- @component What is set, where it can be changed, and how the window looks. What only a start can change says so. -->
<script lang="ts">
  import type { DedupWindow } from '../bindings/DedupWindow';
  import Banner from '../components/Banner.svelte';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import Moment from '../components/Moment.svelte';
  import PortChoice from '../components/PortChoice.svelte';
  import { perform } from '../lib/actions';
  import { address, brokerWord } from '../lib/broker';
  import { Detail } from '../lib/detail.svelte';
  import { plural, type TimesMode } from '../lib/format';
  import { act, ask, followPulse, live } from '../lib/live.svelte';
  import { goHome, here } from '../lib/places.svelte';
  import { formatPlace } from '../lib/route.svelte';
  import { setSetting, settings, TIMES_LABEL, type Closing, type Density, type Theme } from '../lib/settings.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost } from '../platform';
  import AddressSetting from '../settings/AddressSetting.svelte';
  import BackupSetting from '../settings/BackupSetting.svelte';
  import DataSetting from '../settings/DataSetting.svelte';
  import HttpSetting from '../settings/HttpSetting.svelte';
  import TokensSetting from '../settings/TokensSetting.svelte';
  import WebhooksSetting from '../settings/WebhooksSetting.svelte';

  const THEMES: Record<Theme, string> = { system: 'system', dark: 'dark', light: 'light' };
  const DENSITIES: Record<Density, string> = { normal: 'normal rows', compact: 'compact rows' };
  const CLOSINGS: Record<Closing, string> = {
    ask: 'always ask',
    keep: 'keep the broker running',
    quit: 'stop the broker',
  };
  const WINDOWS: Record<DedupWindow, string> = {
    ttl: 'Released when the TTL expires',
    untilDone: 'Released when the job finishes or the TTL expires',
  };
  const PINNED: Record<string, string> = {
    host: 'address',
    port: 'port',
    http: 'HTTP API',
    authTokens: 'tokens',
    dataFile: 'database',
    dedupWindow: 'key release',
  };
  const shell = theHost().shell;
  /** Broker settings belong to the local broker, so a remote connection only links to them. */
  const isRemote = here() !== null;
  const overview = $derived(live.overview);
  const detail = new Detail<Awaited<ReturnType<typeof fetchSettings>>>();
  const fetchSettings = () => ask({ type: 'settings' });
  const view = $derived(detail.value);
  let restarting = $state(false);

  if (!isRemote) {
    void detail.load(fetchSettings, true);
    followPulse(1000, () => void detail.load(fetchSettings, false));
  }

  async function restart() {
    await shell?.ask({ type: 'restart' }).catch((reason: Error) => toasts.error(reason.message));
    live.refreshAll();
  }

  /** Goes past the lock that it opens. */
  async function setReadOnly(on: boolean) {
    try {
      const result = await act({ type: 'changeSetting', change: { setting: 'readOnly', on } });
      if (result.ok) toasts.done(result.message);
      else toasts.error(result.message);
    } catch (reason) {
      toasts.error(reason instanceof Error ? reason.message : String(reason));
    }
    void detail.load(fetchSettings, false);
  }
</script>

{#snippet choice(
  legend: string,
  name: string,
  options: Record<string, string>,
  value: string,
  set: (value: string) => void,
  off: boolean = false,
)}
  <fieldset disabled={off}>
    <legend>{legend}</legend>
    {#each Object.entries(options) as [key, label] (key)}
      <label>
        <input
          type="radio"
          {name}
          value={key}
          checked={value === key}
          data-testid="settings.{name}.{key}"
          onchange={() => set(key)}
        />
        {label}
      </label>
    {/each}
  </fieldset>
{/snippet}

<div class="page">
  <h1>Settings</h1>

  <h2>Broker</h2>
  {#if detail.error && live.connected}
    <Banner kind="bad" testid="settings.error"><span>Could not load settings. {detail.error}</span></Banner>
  {/if}
  {#if isRemote}
    <p class="t2">
      You are connected to a remote server. Its settings cannot be changed here.
      <a
        class="link"
        href={formatPlace({ screen: 'settings', params: {} })}
        data-testid="settings.local"
        onclick={(event) => {
          event.preventDefault();
          goHome('settings');
        }}>Open the local broker's settings</a
      >
    </p>
  {:else if overview}
    <dl class="facts-list">
      <dt>Status</dt>
      <dd class="line">
        <code data-testid="settings.address">{address(overview)}</code><CopyButton
          text={address(overview)}
          what="the address"
        />
        <span class="t2"
          >{brokerWord(overview).text}{#if overview.broker.state === 'listening'}, started <Moment
              at={overview.startedAt}
              ago
            />{/if}</span
        >
      </dd>
      {#if overview.broker.state === 'portTaken'}
        <dt></dt>
        <dd class="line"><PortChoice port={overview.broker.port} suggestion={overview.broker.suggestion} /></dd>
      {/if}
      {#if view}
        <dt>Listen address</dt>
        <dd><AddressSetting {view} /></dd>
        <dt>HTTP API</dt>
        <dd><HttpSetting {view} changed={() => void detail.load(fetchSettings, false)} /></dd>
        <dt>Tokens</dt>
        <dd><TokensSetting {view} /></dd>
        <dt>TLS</dt>
        <dd data-testid="settings.tls">
          {view.tls ? 'On.' : 'Off.'}
          <span class="t3"
            >{view.tls ? 'Set at startup with' : 'To enable TLS, start with'} --tls-cert and --tls-key.</span
          >
        </dd>
        <dt>Database</dt>
        <dd><DataSetting {view} /></dd>
        <dt>Backup</dt>
        <dd><BackupSetting {view} /></dd>
        <dt>Webhooks</dt>
        <dd><WebhooksSetting /></dd>
        <dt>Keys with a TTL</dt>
        <dd data-testid="settings.dedupWindow">
          {#if view.kept && !live.readOnly}
            {@render choice('', 'dedupWindowNext', WINDOWS, view.dedupWindowNext, (window) => {
              void perform({
                type: 'changeSetting',
                change: { setting: 'dedupWindow', window: window as DedupWindow },
              }).then(() => detail.load(fetchSettings, false));
            })}
            {#if view.dedupWindowNext !== view.dedupWindow}
              <p class="warn line" data-testid="settings.needsRestart">
                Restart the broker to apply this change.
                {#if shell}<button class="btn" type="button" onclick={() => (restarting = true)}>Restart broker…</button
                  >{/if}
              </p>
            {/if}
          {:else}{WINDOWS[view.dedupWindow]}.
            <span class="t3">To change when they are released, restart with --dedup-window.</span>{/if}
        </dd>
        <dt>Access</dt>
        <dd>
          <label>
            <input
              type="checkbox"
              checked={view.readOnly}
              disabled={view.readOnlyLocked || !live.connected}
              data-testid="settings.readOnly"
              onchange={(event) => void setReadOnly(event.currentTarget.checked)}
            /> read-only
          </label>
          {#if view.readOnlyLocked}<span class="t3">(set at startup with --read-only)</span>{/if}
        </dd>
        <dt></dt>
        <dd class="t3" data-testid="settings.kept">
          {#if view.kept}Changes are saved across restarts.{#if view.pinned.length > 0}
              Flags or environment variables override these saved settings: {view.pinned
                .map((name) => PINNED[name] ?? name)
                .join(', ')}.{/if}
          {:else}Settings changed here are reset when the broker exits. Use flags or environment variables to make them
            permanent.{/if}
        </dd>
      {/if}
      <dt>Version</dt>
      <dd class="line">
        <span data-testid="settings.version">{overview.version}</span><CopyButton
          text={overview.version}
          what="the version"
        />
      </dd>
    </dl>
  {:else}
    <p class="t2">Settings are unavailable while the broker is disconnected.</p>
  {/if}

  <h2>Interface</h2>
  {@render choice('Theme', 'theme', THEMES, settings.theme, (v) => setSetting('theme', v as Theme))}
  {@render choice('Density', 'density', DENSITIES, settings.density, (v) => setSetting('density', v as Density))}
  {@render choice('Time format', 'times', TIMES_LABEL, settings.times, (v) => setSetting('times', v as TimesMode))}
  {#if shell}
    {@render choice('On close', 'closing', CLOSINGS, settings.closing, (v) => setSetting('closing', v as Closing))}
  {/if}
  <fieldset>
    <legend>Keyboard</legend>
    <label>
      <input
        type="checkbox"
        checked={settings.singleKeys}
        data-testid="settings.singleKeys"
        onchange={(event) => setSetting('singleKeys', event.currentTarget.checked)}
      />
      enable single-key shortcuts (L, R, X, G then A …); press <kbd>?</kbd> for the list
    </label>
  </fieldset>
</div>
<ConfirmDialog
  bind:open={restarting}
  title="Restart the broker"
  verb="Restart broker"
  danger={false}
  testid="settings.restart.dialog"
  run={restart}
>
  <p>
    {plural(overview?.counts.clients ?? 0, 'connected client')} will have to reconnect. All acknowledged adds are in the
    database. The add log will be cleared.
  </p>
</ConfirmDialog>

<style>
  h2 {
    margin: 20px 0 8px;
  }
  .facts-list {
    align-items: baseline;
    gap: 10px 12px;
    grid-template-columns: 120px minmax(0, 1fr);
  }
  .line {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 2px 6px;
  }
  fieldset {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px 18px;
    min-height: 28px;
    margin: 0 0 4px;
    padding: 0;
    border: 0;
  }
  legend {
    float: left;
    width: 114px;
    padding: 0;
    color: var(--text3);
  }
  legend:empty {
    display: none;
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 6px;
    min-height: 24px;
  }
  dd > label {
    align-items: baseline;
    line-height: 24px;
  }
  input {
    align-self: center;
    margin: 0;
    accent-color: var(--accent);
  }
</style>

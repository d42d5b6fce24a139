<!-- @component How clients reach the local broker, and how it releases keys. -->
<script lang="ts">
  import type { DedupWindow } from '../bindings/DedupWindow';
  import type { Overview } from '../bindings/Overview';
  import type { SettingsView } from '../bindings/SettingsView';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import PortChoice from '../components/PortChoice.svelte';
  import type { Choice } from '../controls/choice';
  import Modal from '../controls/Modal.svelte';
  import Select from '../controls/Select.svelte';
  import { copyText, perform } from '../lib/actions';
  import { address } from '../lib/broker';
  import { plural } from '../lib/format';
  import type { HarmlessSetting } from '../lib/harmless';
  import { live } from '../lib/live.svelte';
  import { theHost } from '../platform';
  import AddressDialog from './AddressDialog.svelte';
  import SettingRow from './SettingRow.svelte';
  import SettingsGroup from './SettingsGroup.svelte';
  import Switch from './Switch.svelte';
  import TokensSetting from './TokensSetting.svelte';
  import WebhooksSetting from './WebhooksSetting.svelte';

  let { view, overview, refresh }: { view: SettingsView; overview: Overview; refresh: () => Promise<void> } = $props();

  const KEY_RELEASES: Choice<DedupWindow>[] = [
    { value: 'ttl', label: 'When the TTL expires' },
    { value: 'untilDone', label: 'When the job finishes or the TTL expires' },
  ];
  const SETTING_NAMES: Record<string, string> = {
    host: 'address',
    http: 'HTTP API',
    redisPort: 'extra Redis port',
    authTokens: 'tokens',
    dataFile: 'database',
    dedupWindow: 'key release',
  };

  const { shell } = theHost();
  let dialogs = $state({ address: false, tokens: false, webhooks: false, restart: false });
  const access = $derived(view.loopback ? 'Only this computer can connect.' : 'Other computers can connect.');
  const overridden = $derived(view.pinned.map((name) => SETTING_NAMES[name] ?? name).join(', '));

  async function change(setting: HarmlessSetting): Promise<void> {
    await perform({ type: 'changeSetting', change: setting });
    await refresh();
  }

  async function restart(): Promise<void> {
    await shell?.ask({ type: 'restart' });
    live.refreshAll();
  }
</script>

{#snippet opener(name: keyof typeof dialogs, text: string, label: string)}
  <button
    class="btn"
    type="button"
    aria-label="{text} {label}"
    data-testid="settings.{name}.open"
    onclick={() => (dialogs[name] = true)}
  >
    {text}…
  </button>
{/snippet}

<SettingsGroup title="Server">
  <SettingRow label="Address" description="{access} TLS is {view.tls ? 'on' : 'off'}.">
    <code class="t2 cut" data-testid="settings.address">{address(overview)}</code>
    {#if !live.readOnly}{@render opener('address', 'Edit', 'the address')}{/if}
  </SettingRow>
  {#if overview.broker.state === 'portTaken'}
    <div class="card-row vstack warn">
      <PortChoice port={overview.broker.port} suggestion={overview.broker.suggestion} />
    </div>
  {/if}
  <SettingRow
    label="Extra Redis port"
    description={overview.redis.shared
      ? 'Optional. BullMQ and Bull can use the address above.'
      : 'BullMQ and Bull cannot use the address above.'}
  >
    {#if overview.redis.port !== null}<code class="t2" data-testid="settings.redis.port">
        {overview.redis.port}
      </code>{/if}
    <Switch
      label="Extra Redis port"
      testid="settings.redis"
      checked={overview.redis.port !== null}
      disabled={!live.canAct}
      onchange={(on) => change({ setting: 'redisPort', on })}
    />
  </SettingRow>
  <SettingRow label="HTTP API and web UI">
    {#snippet description()}
      {#if view.httpUrl === null}<span data-testid="settings.http.closed">Off</span>
      {:else}<code data-testid="settings.http">{view.httpUrl}</code>{/if}
    {/snippet}
    {#if view.httpUrl !== null}<CopyButton text={view.httpUrl} what="the HTTP API address" />{/if}
    {#if view.pageLink !== null}
      {const link = $derived(view.pageLink)}
      <button class="btn" type="button" onclick={() => copyText(link, 'the link, which contains a secret token')}>
        Copy web UI link
      </button>
    {/if}
    <!-- The web UI cannot turn off the server that serves it. -->
    {#if view.kept && shell}
      <Switch
        label="HTTP API and web UI"
        testid="settings.http.on"
        checked={view.httpUrl !== null}
        disabled={!live.canAct}
        onchange={(on) => change({ setting: 'http', on })}
      />
    {/if}
  </SettingRow>
  <SettingRow
    label="Tokens"
    description={view.authTokenCount === 0
      ? 'Clients do not need a token.'
      : `Clients must authenticate. The broker has ${plural(view.authTokenCount, 'token')}.`}
  >
    {#if !live.readOnly}{@render opener('tokens', 'Manage', 'tokens')}{/if}
  </SettingRow>
  <SettingRow label="Webhooks" description="Send bunqueue job events and alerts to a URL.">
    {@render opener('webhooks', live.readOnly ? 'View' : 'Manage', 'webhooks')}
  </SettingRow>
  <SettingRow label="When to release keys that have a TTL" testid="settings.dedupWindow">
    {#snippet description()}
      {#if view.dedupWindowNext !== view.dedupWindow}
        <span class="warn" data-testid="settings.needsRestart">Applies after a restart.</span>
        {#if shell}
          <button class="link" type="button" onclick={() => (dialogs.restart = true)}>Restart broker…</button>
        {/if}
      {:else if !view.kept}Set with <code class="flag">--dedup-window</code>.{/if}
    {/snippet}
    {#if view.kept && !live.readOnly}
      <Select
        label="When to release keys that have a TTL"
        testid="settings.dedupWindowNext"
        options={KEY_RELEASES}
        bind:value={() => view.dedupWindowNext, (window) => void change({ setting: 'dedupWindow', window })}
      />
    {:else}<span class="t2">{KEY_RELEASES.find(({ value }) => value === view.dedupWindow)?.label}</span>{/if}
  </SettingRow>
  <SettingRow
    label="Read-only mode"
    description={view.readOnlyLocked
      ? 'Set at startup, or by the link that opened this page.'
      : 'Block changes from the UI. Clients are not affected.'}
  >
    <Switch
      label="Read-only mode"
      testid="settings.readOnly"
      checked={view.readOnly}
      disabled={view.readOnlyLocked || !live.connected}
      onchange={(on) => change({ setting: 'readOnly', on })}
    />
  </SettingRow>
</SettingsGroup>
{#if !view.kept}
  <p class="sub" data-testid="settings.kept">
    These settings reset when the broker exits. To make them permanent, use command-line flags.
  </p>
{:else if overridden}
  <p class="sub" data-testid="settings.kept">
    Changes are saved, but flags or environment variables currently override these settings at startup: {overridden}.
  </p>
{/if}

{#if dialogs.address}<AddressDialog {view} onclose={() => (dialogs.address = false)} />{/if}
<Modal bind:open={dialogs.tokens} title="Tokens" testid="settings.tokens.dialog" width={560}>
  <TokensSetting {view} />
</Modal>
<Modal bind:open={dialogs.webhooks} title="Webhooks" testid="settings.webhooks.dialog" width={640}>
  <WebhooksSetting />
</Modal>
<ConfirmDialog
  bind:open={dialogs.restart}
  title="Restart the broker"
  verb="Restart broker"
  danger={false}
  testid="settings.restart.dialog"
  run={restart}
>
  <p>
    {plural(overview.counts.clients, 'connected client')} will have to reconnect. All acknowledged adds are in the database.
    The add log will be cleared.
  </p>
</ConfirmDialog>

<style>
  .flag {
    white-space: nowrap;
  }
</style>

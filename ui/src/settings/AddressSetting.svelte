<!-- @component Where clients connect. Any address but this machine's own is asked about twice, with who can then reach it. -->
<script lang="ts">
  import type { SettingsView } from '../bindings/SettingsView';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import { perform } from '../lib/actions';
  import { live } from '../lib/live.svelte';

  let { view }: { view: SettingsView } = $props();

  let host = $state('');
  let port = $state('');
  let asking = $state(false);
  let busy = $state(false);

  const shownHost = $derived(host === '' ? view.host : host.trim());
  const shownPort = $derived(port === '' ? String(view.port) : port.trim());
  const loopback = $derived(/^(127\.|::1$|localhost$)/.test(shownHost));
  const everywhere = $derived(shownHost === '0.0.0.0' || shownHost === '::');
  const portOk = $derived(/^\d{1,5}$/.test(shownPort) && Number(shownPort) >= 1 && Number(shownPort) <= 65535);
  const hostOk = $derived(/^(localhost|[0-9a-f:.]+)$/i.test(shownHost));
  const changed = $derived(shownHost !== view.host || shownPort !== String(view.port));
  const problem = $derived.by(() => {
    if (!hostOk) return 'The address must be an IP address or localhost.';
    if (!portOk) return 'The port must be a number from 1 to 65535.';
    if (!loopback && view.authTokenCount === 0)
      return 'Add a token first. Without one, other machines would have full access.';
    return null;
  });

  async function use() {
    busy = true;
    const result = await perform({
      type: 'changeSetting',
      change: { setting: 'address', host: shownHost, port: Number(shownPort) },
    });
    busy = false;
    if (result?.ok) host = port = '';
  }
</script>

<form
  class="line"
  onsubmit={(event) => {
    event.preventDefault();
    if (problem !== null || !changed || !live.canAct) return;
    if (loopback) void use();
    else asking = true;
  }}
>
  <label
    >Address <input
      class="field mono host"
      value={shownHost}
      autocomplete="off"
      spellcheck="false"
      readonly={live.readOnly}
      data-testid="settings.host"
      oninput={(event) => (host = event.currentTarget.value)}
    /></label
  >
  <label
    >Port <input
      class="field mono port"
      inputmode="numeric"
      maxlength="5"
      value={shownPort}
      readonly={live.readOnly}
      data-testid="settings.port"
      oninput={(event) => (port = event.currentTarget.value)}
    /></label
  >
  {#if !live.readOnly}
    <button
      class="btn"
      disabled={!changed || problem !== null || busy || !live.canAct}
      data-testid="settings.address.use">Use this address</button
    >
  {/if}
</form>
{#if changed && problem}<p class="bad" role="status" data-testid="settings.address.problem">{problem}</p>
{:else if !loopback}
  <p class="warn">
    {everywhere ? 'Any machine that can reach this one' : `Any machine that can reach ${shownHost}`} can connect with a token.
  </p>
{:else}<p class="t3">
    Only programs on this machine can connect. Changing the address does not disconnect clients.
  </p>{/if}

<ConfirmDialog
  bind:open={asking}
  title="Allow remote connections"
  verb="Listen on {shownHost}:{shownPort}"
  testid="settings.address.dialog"
  run={use}
>
  <p>
    {everywhere ? 'Any machine that can reach this one on any network' : `Any machine that can reach ${shownHost}`} will
    be able to connect to port {shownPort}.
  </p>
  <p>
    Clients must authenticate with {view.authTokenCount === 1
      ? 'the token'
      : `one of the ${view.authTokenCount} tokens`}.
    {view.tls ? 'Connections use TLS.' : 'TLS is off, so tokens and payloads are sent unencrypted.'}
  </p>
  <p>The UI remains accessible only from this machine.</p>
</ConfirmDialog>

<style>
  .line {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 6px 12px;
  }
  .host {
    width: 190px;
  }
  .port {
    width: 76px;
  }
  p {
    margin-top: 4px;
  }
</style>

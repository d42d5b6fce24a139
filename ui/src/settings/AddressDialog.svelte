<!-- @component Changes the address on which the local broker listens, and says who can then connect. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { SettingsView } from '../bindings/SettingsView';
  import Icon from '../components/Icon.svelte';
  import { isLoopback, isWildcard } from '../lib/endpoint';
  import ChangeDialog from './ChangeDialog.svelte';

  let { view, onclose }: { view: SettingsView; onclose: () => void } = $props();

  let hostText = $state(untrack(() => view.host));
  let portText = $state(untrack(() => String(view.port)));
  const host = $derived(hostText.trim().replace(/^\[(.*)\]$/, '$1'));
  const port = $derived(/^\d{1,5}$/.test(portText.trim()) ? Number(portText) : 0);
  const isValidHost = $derived(/^(localhost|[0-9a-f:.]+)$/i.test(host));
  const isPublic = $derived(isValidHost && !isLoopback(host));
  const problem = $derived.by(() => {
    if (!isValidHost) return 'The address must be an IP address or localhost.';
    if (port < 1 || port > 65535) return 'The port must be a number from 1 to 65535.';
    if (isPublic && view.authTokenCount === 0) {
      return 'Add a token first. Without one, other computers would have full access.';
    }
    return null;
  });
</script>

<ChangeDialog
  title="Change the address"
  verb={isPublic ? 'Allow remote connections' : 'Use this address'}
  testid="settings.address.dialog"
  change={{ setting: 'address', host, port }}
  {problem}
  {onclose}
>
  <div class="hstack">
    <label class="vstack grow">
      <span class="medium">Address</span>
      <input
        class="field mono"
        autocomplete="off"
        spellcheck="false"
        data-testid="settings.host"
        bind:value={hostText}
      />
    </label>
    <label class="vstack port">
      <span class="medium">Port</span>
      <input class="field mono" inputmode="numeric" data-testid="settings.port" bind:value={portText} />
    </label>
  </div>
  {#if isPublic}
    <p class="callout tone-warn">
      <Icon name="warn" />
      <span>
        Any computer that can reach {isWildcard(host) ? 'this one on any network' : host} will be able to connect with a token.
        {view.tls ? 'Connections use TLS.' : 'TLS is off, so tokens and payloads are sent unencrypted.'}
      </span>
    </p>
  {:else}<p class="t2">Only programs on this computer can connect to a loopback address.</p>{/if}
  <p class="sub">
    Connected clients stay connected, and the web UI keeps its address.
    {#if !view.tls}To use TLS, start Onceover with <code>--tls-cert</code> and <code>--tls-key</code>.{/if}
  </p>
</ChangeDialog>

<style>
  label {
    gap: var(--s1);
  }
  .port {
    width: 96px;
  }
</style>

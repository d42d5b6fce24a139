<!-- @component The HTTP interface: where it is, the link to this page in a browser, and whether it is open. -->
<script lang="ts">
  import type { SettingsView } from '../bindings/SettingsView';
  import CopyButton from '../components/CopyButton.svelte';
  import { perform } from '../lib/actions';
  import { live } from '../lib/live.svelte';
  import { theHost } from '../platform';

  let { view, changed }: { view: SettingsView; changed: () => void } = $props();

  // A page in a browser would close its own door.
  const canSwitch = $derived(view.kept && theHost().shell !== undefined);

  async function set(on: boolean) {
    await perform({ type: 'changeSetting', change: { setting: 'http', on } });
    changed();
  }
</script>

<div class="line">
  {#if canSwitch}
    <label>
      <input
        type="checkbox"
        checked={view.httpUrl !== null}
        disabled={!live.canAct}
        data-testid="settings.http.on"
        onchange={(event) => void set(event.currentTarget.checked)}
      /> enabled
    </label>
  {/if}
  {#if view.httpUrl !== null}
    <code data-testid="settings.http">{view.httpUrl}</code><CopyButton text={view.httpUrl} what="the address" />
  {:else}<span class="t2" data-testid="settings.http.closed">off</span>{/if}
  {#if view.pageLink !== null}
    <span class="t2">Web UI link:</span><CopyButton text={view.pageLink} what="the link (contains a secret token)" />
  {/if}
</div>
<p class="t3">
  Use the API for dashboards and metrics, or from languages that have no client library. It is accessible only from this
  machine.
</p>

<style>
  .line {
    display: flex;
    flex-wrap: wrap;
    align-items: center;
    gap: 4px 8px;
    min-height: 28px;
  }
  label {
    display: inline-flex;
    align-items: center;
    gap: 6px;
  }
  input {
    margin: 0;
    accent-color: var(--accent);
  }
  p {
    margin-top: 4px;
  }
</style>

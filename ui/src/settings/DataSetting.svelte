<!-- @component Where the jobs are kept: the file and its folder. Opens other data or a temporary workspace, and removes
  all queues. -->
<script lang="ts">
  import type { SettingsView } from '../bindings/SettingsView';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopyButton from '../components/CopyButton.svelte';
  import { perform } from '../lib/actions';
  import { bytes, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost } from '../platform';

  let { view }: { view: SettingsView } = $props();

  const shell = theHost().shell;
  let asking = $state<'open' | 'temporary' | 'empty' | null>(null);
  let path = $state('');
  const counts = $derived(live.overview?.counts);
  const is = (what: 'open' | 'temporary' | 'empty') => () => asking === what;
  const close = (open: boolean) => {
    if (!open) asking = null;
  };

  function openFolder() {
    void shell?.ask({ type: 'openDataFolder' }).catch((reason: Error) => toasts.error(reason.message));
  }

  const data = (choice: { kind: 'file'; path: string } | { kind: 'temporary' }) =>
    perform({ type: 'changeSetting', change: { setting: 'data', data: choice } });
</script>

<div class="line">
  <code class="cut" data-testid="settings.dataFile" title={view.dataFile}>{view.dataFile}</code>
  <CopyButton text={view.dataFile} what="the path" />
  <span class="t2 num">{bytes(view.dataBytes)}</span>
</div>
{#if view.data === 'temporary'}
  <p class="warn">A temporary workspace: its jobs go away when other data is opened or the program ends.</p>
{/if}
<div class="row-buttons buttons">
  {#if shell}
    <button class="btn" type="button" data-testid="settings.data.folder" onclick={openFolder}>Open folder</button>
  {/if}
  {#if !live.readOnly}
    <button
      class="btn"
      type="button"
      disabled={!live.canAct}
      data-testid="settings.data.open"
      onclick={() => (asking = 'open')}>Open other data…</button
    >
    <button
      class="btn"
      type="button"
      disabled={!live.canAct || view.data === 'temporary'}
      data-testid="settings.data.temporary"
      onclick={() => (asking = 'temporary')}>Temporary workspace…</button
    >
    <button
      class="btn danger"
      type="button"
      disabled={!live.canAct || counts?.queues === 0}
      data-testid="settings.data.empty"
      onclick={() => (asking = 'empty')}>Remove all queues…</button
    >
  {/if}
</div>

<ConfirmDialog
  bind:open={is('open'), close}
  title="Open other data"
  verb="Open data"
  danger={false}
  off={path.trim() === '' ? 'Name a file or a folder first.' : null}
  testid="settings.data.dialog"
  run={() => data({ kind: 'file', path: path.trim() })}
>
  <label>
    Data file, or its folder
    <input
      class="field mono path"
      placeholder="the whole path"
      autocomplete="off"
      spellcheck="false"
      data-testid="settings.data.path"
      bind:value={path}
    />
  </label>
  <p>
    The broker goes on with it at once. {plural(counts?.clients ?? 0, 'connected client')} will be closed and connect anew;
    the log of adds begins anew. A file that is not there is made; one that is not ours is left alone.
  </p>
</ConfirmDialog>

<ConfirmDialog
  bind:open={is('temporary'), close}
  title="Open a temporary workspace"
  verb="Open temporary workspace"
  danger={false}
  testid="settings.temporary.dialog"
  run={() => data({ kind: 'temporary' })}
>
  <p>
    An empty place for trying things out. What is in <code>{view.dataFile}</code> stays there and is open again after the
    next start.
  </p>
  <p>{plural(counts?.clients ?? 0, 'connected client')} will be closed and connect anew.</p>
</ConfirmDialog>

<ConfirmDialog
  bind:open={is('empty'), close}
  title="Remove all queues"
  verb="Remove {plural(counts?.queues ?? 0, 'queue')}"
  typed="remove"
  testid="settings.empty.dialog"
  run={(send) => send({ type: 'changeSetting', change: { setting: 'empty' } })}
>
  <h3>Goes</h3>
  <p>
    {plural(counts?.queues ?? 0, 'queue')} with {plural(counts?.jobs ?? 0, 'job')}, their data and results, and {plural(
      counts?.keys ?? 0,
      'key',
    )}. Active jobs go too: their workers are refused when they answer.
  </p>
  <h3>Stays</h3>
  <p>The file itself, the settings, connected clients, and the log of adds until the program ends.</p>
</ConfirmDialog>

<style>
  .line {
    display: flex;
    align-items: center;
    gap: 4px 8px;
    min-width: 0;
  }
  .buttons {
    margin-top: 6px;
  }
  .path {
    display: block;
    width: 100%;
    margin: 4px 0 8px;
  }
  h3 {
    margin-top: 8px;
  }
</style>

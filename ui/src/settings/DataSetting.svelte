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

{#if view.data === 'memory'}
  <p class="warn" data-testid="settings.memory">In memory only. All data is deleted when the broker stops.</p>
{:else}
  <div class="line">
    <code class="cut" data-testid="settings.dataFile" title={view.dataFile}>{view.dataFile}</code>
    <CopyButton text={view.dataFile} what="the path" />
    <span class="t2 num">{bytes(view.dataBytes)}</span>
  </div>
{/if}
{#if view.data === 'temporary'}
  <p class="warn">This database is temporary. Its jobs are deleted when you open another database or quit Onceover.</p>
{/if}
<div class="row-buttons buttons">
  {#if shell && view.data !== 'memory'}
    <button class="btn" type="button" data-testid="settings.data.folder" onclick={openFolder}>Open folder</button>
  {/if}
  {#if !live.readOnly && view.data !== 'memory'}
    <button
      class="btn"
      type="button"
      disabled={!live.canAct}
      data-testid="settings.data.open"
      onclick={() => (asking = 'open')}>Open database…</button
    >
    <button
      class="btn"
      type="button"
      disabled={!live.canAct || view.data === 'temporary'}
      data-testid="settings.data.temporary"
      onclick={() => (asking = 'temporary')}>Use temporary database…</button
    >
  {/if}
  {#if !live.readOnly}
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
  title="Open another database"
  verb="Open database"
  danger={false}
  off={path.trim() === '' ? 'Enter the path of a file or folder.' : null}
  testid="settings.data.dialog"
  run={() => data({ kind: 'file', path: path.trim() })}
>
  <label>
    Database file or data folder
    <input
      class="field mono path"
      placeholder="absolute path"
      autocomplete="off"
      spellcheck="false"
      data-testid="settings.data.path"
      bind:value={path}
    />
  </label>
  <p>
    The broker switches to this database immediately. {plural(counts?.clients ?? 0, 'connected client')} will have to reconnect,
    and the add log will be cleared. If the file does not exist, it is created. A file that is not an Onceover database is
    not changed.
  </p>
</ConfirmDialog>

<ConfirmDialog
  bind:open={is('temporary'), close}
  title="Use a temporary database"
  verb="Open temporary workspace"
  danger={false}
  testid="settings.temporary.dialog"
  run={() => data({ kind: 'temporary' })}
>
  <p>
    Opens an empty database for experiments. The database <code>{view.dataFile}</code> is kept and reopens at the next startup.
  </p>
  <p>{plural(counts?.clients ?? 0, 'connected client')} will have to reconnect.</p>
</ConfirmDialog>

<ConfirmDialog
  bind:open={is('empty'), close}
  title="Remove all queues"
  verb="Remove {plural(counts?.queues ?? 0, 'queue')}"
  typed="remove"
  testid="settings.empty.dialog"
  run={(send) => send({ type: 'changeSetting', change: { setting: 'empty' } })}
>
  <h3>Will be deleted</h3>
  <p>
    {plural(counts?.queues ?? 0, 'queue')} with {plural(counts?.jobs ?? 0, 'job')}, their payloads and results, and {plural(
      counts?.keys ?? 0,
      'key',
    )}. Active jobs are also deleted, and their workers' acknowledgments will be rejected.
  </p>
  <h3>Will be kept</h3>
  <p>
    {view.data === 'memory' ? 'Settings' : 'The database file, settings'}, client connections, and the add log (until
    Onceover exits).
  </p>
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

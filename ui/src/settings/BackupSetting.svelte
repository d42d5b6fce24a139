<!-- @component Copies of the data: made, opened again, and an empty start. What was open before is always kept. -->
<script lang="ts">
  import type { SettingChange } from '../bindings/SettingChange';
  import type { SettingsView } from '../bindings/SettingsView';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Sentence from '../components/Sentence.svelte';
  import { perform } from '../lib/actions';
  import { plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import MoveDialog from './MoveDialog.svelte';

  let { view }: { view: SettingsView } = $props();

  let asking = $state<'backUp' | 'restore' | 'startAfresh' | 'import' | 'move' | null>(null);
  let target = $state('');
  let backup = $state('');
  let source = $state('');
  /** What was done last, with the place of the file: a toast would take it away. */
  let done = $state<string | null>(null);

  const clients = $derived(plural(live.overview?.counts.clients ?? 0, 'connected client'));
  const isInMemory = $derived(view.data === 'memory');
  const folder = $derived(isInMemory ? '~/' : view.dataFile.replace(/[^\\/]*$/, ''));
  const is = (what: typeof asking) => () => asking === what;
  const close = (open: boolean) => {
    if (!open) asking = null;
  };

  /** `onceover-2026-12-24-0905.db`, by the clock on the wall. */
  function named(at: Date): string {
    const two = (number: number) => String(number).padStart(2, '0');
    const day = `${at.getFullYear()}-${two(at.getMonth() + 1)}-${two(at.getDate())}`;
    return `onceover-${day}-${two(at.getHours())}${two(at.getMinutes())}.db`;
  }

  async function run(change: SettingChange) {
    const result = await perform({ type: 'changeSetting', change });
    if (!result?.ok) return;
    done = result.message;
    if (change.setting === 'backUp') backup = change.path;
  }

  /** Shows the whole report on the page, even after a failure. A success toast has only its first line. */
  async function runImport() {
    const result = await perform({ type: 'changeSetting', change: { setting: 'import', path: source.trim() } }, true);
    if (!result) return;
    done = result.message;
    const [summary = ''] = result.message.split('\n');
    if (result.ok) toasts.done(summary);
    else toasts.error(result.message);
  }
</script>

{#if live.readOnly}
  <p class="t3">Not available in read-only mode.</p>
{:else}
  <div class="row-buttons">
    <button
      class="btn"
      type="button"
      disabled={!live.canAct}
      data-testid="settings.backUp"
      onclick={() => ((target = folder + named(new Date())), (asking = 'backUp'))}>Back up…</button
    >
    {#if !isInMemory}
      <button
        class="btn"
        type="button"
        disabled={!live.canAct}
        data-testid="settings.restore"
        onclick={() => ((backup ||= folder), (asking = 'restore'))}>Restore…</button
      >
    {/if}
    <button
      class="btn"
      type="button"
      disabled={!live.canAct}
      data-testid="settings.startAfresh"
      onclick={() => (asking = 'startAfresh')}>Reset database…</button
    >
    <button
      class="btn"
      type="button"
      disabled={!live.canAct}
      data-testid="settings.import"
      onclick={() => (asking = 'import')}>Import from bunqueue…</button
    >
    {#if !isInMemory}
      <button
        class="btn"
        type="button"
        disabled={!live.canAct}
        data-testid="settings.move"
        onclick={() => (asking = 'move')}>Move to bunqueue…</button
      >
    {/if}
  </div>
{/if}
{#if done}<p role="status" style:white-space="pre-wrap" data-testid="settings.backup.done">
    <Sentence text={done} />
  </p>{/if}

<ConfirmDialog
  bind:open={is('backUp'), close}
  title="Back up the database"
  verb="Back up"
  danger={false}
  off={target.trim() === '' ? 'Enter a file path.' : null}
  testid="settings.backUp.dialog"
  run={() => run({ setting: 'backUp', path: target.trim() })}
>
  <label>
    Backup file <input
      class="field mono path"
      autocomplete="off"
      spellcheck="false"
      data-testid="settings.backUp.path"
      bind:value={target}
    />
  </label>
  <p>Saves a full copy of all jobs, keys and schedules. The broker keeps running during the backup.</p>
</ConfirmDialog>

<ConfirmDialog
  bind:open={is('restore'), close}
  title="Restore a backup"
  verb="Restore"
  danger={false}
  off={backup.trim() === '' || backup === folder ? 'Enter the path of the backup.' : null}
  testid="settings.restore.dialog"
  run={() => run({ setting: 'restore', path: backup.trim() })}
>
  <label>
    Backup
    <input
      class="field mono path"
      autocomplete="off"
      spellcheck="false"
      data-testid="settings.restore.path"
      bind:value={backup}
    />
  </label>
  <p>
    Replaces the database with a copy of the backup. The backup file is not changed. The current database is kept, and
    its location is shown afterward.
  </p>
  <p>{clients} will have to reconnect. The add log will be cleared.</p>
</ConfirmDialog>

<ConfirmDialog
  bind:open={is('startAfresh'), close}
  title="Reset the database"
  verb="Reset"
  danger={isInMemory}
  testid="settings.startAfresh.dialog"
  run={() => run({ setting: 'startAfresh' })}
>
  {#if isInMemory}
    <p>Permanently deletes all jobs, keys, queues, rules, schedules, webhooks and the add log.</p>
    <p>The clock returns to real time. Clients stay connected.</p>
  {:else}
    <p>Switches the broker to an empty database. The current database is kept, and its location is shown afterward.</p>
    <p>{clients} will have to reconnect. The add log will be cleared.</p>
  {/if}
</ConfirmDialog>

<ConfirmDialog
  bind:open={is('import'), close}
  title="Import from bunqueue"
  verb="Import"
  danger={false}
  off={source.trim() === '' ? 'Enter the path of the bunqueue database.' : null}
  testid="settings.import.dialog"
  run={runImport}
>
  <label>
    bunqueue database
    <input
      class="field mono path"
      autocomplete="off"
      spellcheck="false"
      placeholder="/var/lib/bunqueue/bunqueue.db"
      data-testid="settings.import.path"
      bind:value={source}
    />
  </label>
  <p>
    Adds the database's jobs, keys, schedules and settings to this broker. Stop bunqueue first; its database is not
    changed. Jobs that were imported earlier are left out.
  </p>
</ConfirmDialog>

<MoveDialog bind:open={is('move'), close} ondone={(message) => (done = message)} />

<style>
  .path {
    display: block;
    width: 100%;
    margin: 4px 0 8px;
  }
  p {
    margin-top: 4px;
    overflow-wrap: anywhere;
  }
</style>

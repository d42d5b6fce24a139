<!-- @component The local broker's database: where it is, and backing up, restoring, importing and exporting its data. -->
<script lang="ts">
  import { tick } from 'svelte';
  import type { ExportFormat } from '../bindings/ExportFormat';
  import type { SettingsView } from '../bindings/SettingsView';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import { copyText } from '../lib/actions';
  import { exportAdds } from '../lib/export';
  import { bytes, plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost } from '../platform';
  import { changeSetting, readDataId, type ChangeResult } from './changeSetting';
  import FileTaskDialog from './FileTaskDialog.svelte';
  import { backupName, choosePath, FILE_TASKS, type FileTask } from './fileTasks';
  import MoveDialog from './MoveDialog.svelte';
  import SettingMenu, { type Command } from './SettingMenu.svelte';
  import SettingRow from './SettingRow.svelte';
  import SettingsGroup from './SettingsGroup.svelte';
  import TaskReport from './TaskReport.svelte';

  let { view }: { view: SettingsView } = $props();

  const { shell } = theHost();
  let task = $state<FileTask | null>(null);
  let path = $state('');
  let dataId = $state('');
  let dialogs = $state({ move: false, temporary: false });
  let report = $state.raw<ChangeResult | null>(null);
  let busy = $state(false);
  const hasFile = $derived(view.data !== 'memory');
  const canSwitch = $derived(hasFile && live.canAct);
  const folder = $derived(hasFile ? view.dataFile.replace(/[^\\/]*$/, '') : '');

  const command = (id: string, label: string, isOffered: boolean, run: Command['run']): Command => ({
    testid: `settings.${id}`,
    label,
    isOffered,
    run,
  });
  const exportLog = (format: ExportFormat): Promise<void> =>
    exportAdds({ filter: '', exactly: null, chip: 'all' }, format);
  const showError = (reason: unknown): unknown =>
    toasts.error(reason instanceof Error ? reason.message : String(reason));

  const databaseCommands = $derived([
    command('data.copy', 'Copy path', true, () => copyText(view.dataFile, 'the path')),
    command('data.folder', 'Open folder', !!shell, () => shell?.ask({ type: 'openDataFolder' }).catch(showError)),
    command('data.open', 'Open another database…', canSwitch, () => askForPath('open', '')),
    command('data.temporary', 'Use a temporary database…', canSwitch && view.data !== 'temporary', () => {
      dialogs.temporary = true;
    }),
  ]);
  const exportCommands = $derived([
    command('export.csv', 'Add log as CSV', true, () => exportLog('csv')),
    command('export.ndjson', 'Add log as NDJSON', true, () => exportLog('ndjson')),
    command('move', 'Move to bunqueue…', canSwitch, () => (dialogs.move = true)),
  ]);

  function askForPath(next: FileTask, suggestion: string): void {
    path = suggestion;
    task = next;
  }

  /** The desktop app starts with the system's file dialog, and falls back to the path field if that cannot be shown. */
  async function begin(next: FileTask): Promise<void> {
    dataId = await readDataId();
    if (busy) return;
    const start = next === 'import' ? '' : folder;
    const suggestion = next === 'backUp' ? (folder || '~/') + backupName(new Date()) : start;
    if (!shell) return askForPath(next, suggestion);
    busy = true;
    try {
      const chosen = await choosePath(shell, next, start);
      if (chosen === null) return;
      // A backup needs no confirmation, because the Save dialog asks before it returns an existing file.
      if (next !== 'backUp') askForPath(next, chosen);
      else report = await changeSetting({ setting: 'backUp', path: chosen });
    } catch (reason) {
      askForPath(next, suggestion);
      // The dialog must be open to show the error.
      await tick();
      showError(reason);
    } finally {
      busy = false;
    }
  }
</script>

{#snippet taskRow(name: FileTask, label: string, description: string)}
  <SettingRow {label} {description}>
    <button
      class="btn"
      type="button"
      disabled={!live.canAct}
      aria-disabled={busy || !live.canAct}
      data-testid="settings.{name}"
      onclick={() => begin(name)}
    >
      {FILE_TASKS[name].verb}…
    </button>
  </SettingRow>
{/snippet}

<SettingsGroup title="Data">
  <SettingRow label="Database">
    {#snippet description()}
      {#if hasFile}
        <code data-testid="settings.dataFile">{view.dataFile}</code> · <span class="size">{bytes(view.dataBytes)}</span>
        {#if view.data === 'temporary'}
          <br /><span class="warn">This database is deleted when you open another one or quit Onceover.</span>
        {/if}
      {:else}
        <span class="warn" data-testid="settings.memory">
          In memory only. All data is deleted when the broker stops.
        </span>
      {/if}
    {/snippet}
    {#if hasFile}<SettingMenu label="Manage" testid="settings.data" commands={databaseCommands} />{/if}
  </SettingRow>
  {#if !live.readOnly}
    {@render taskRow('backUp', 'Back up', 'Save a copy of the database.')}
    {#if hasFile}{@render taskRow('restore', 'Restore', 'Replace the database with a backup.')}{/if}
    {@render taskRow('import', 'Import', 'Copy jobs, keys and schedules from a bunqueue database.')}
  {/if}
  <SettingRow
    label="Export"
    description={canSwitch ? 'Save the add log, or move jobs to a bunqueue server.' : 'Save the add log to a file.'}
  >
    <SettingMenu label="Export" testid="settings.export" commands={exportCommands} />
  </SettingRow>
</SettingsGroup>
{#if report}<TaskReport text={report.message} ok={report.ok} testid="settings.backup.done" />{/if}

{#if task}
  <FileTaskDialog
    {task}
    bind:path
    {dataId}
    ondone={(message) => (report = { ok: true, message })}
    onclose={() => (task = null)}
  />
{/if}
<MoveDialog bind:open={dialogs.move} ondone={(result) => (report = result)} />
<ConfirmDialog
  bind:open={dialogs.temporary}
  title="Use a temporary database"
  verb="Use temporary database"
  danger={false}
  testid="settings.temporary.dialog"
  run={(send) => send({ type: 'changeSetting', change: { setting: 'data', data: { kind: 'temporary' } } })}
>
  <p>
    Opens an empty database for experiments. The database <code>{view.dataFile}</code> is kept and reopens at the next
    startup. {plural(live.overview?.counts.clients ?? 0, 'connected client')} will have to reconnect.
  </p>
</ConfirmDialog>

<style>
  .size {
    white-space: nowrap;
  }
</style>

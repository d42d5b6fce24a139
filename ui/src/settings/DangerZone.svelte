<!-- @component The commands that empty the local broker. -->
<script lang="ts">
  import type { NavCounts } from '../bindings/NavCounts';
  import type { SettingsView } from '../bindings/SettingsView';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import type { Perform } from '../lib/actions';
  import { plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { readDataId } from './changeSetting';
  import { databaseContents } from './contents';
  import SettingRow from './SettingRow.svelte';
  import SettingsGroup from './SettingsGroup.svelte';
  import TaskReport from './TaskReport.svelte';

  let { view, counts }: { view: SettingsView; counts: NavCounts } = $props();

  let dialogs = $state({ queues: false, reset: false });
  let report = $state.raw<{ ok: boolean; message: string } | null>(null);
  const isInMemory = $derived(view.data === 'memory');
  const queues = $derived(plural(counts.queues, 'queue'));
  const jobs = $derived(plural(counts.jobs, 'job'));

  /** Identifies the database that was open when the dialog was opened. */
  let dataId = '';

  async function ask(dialog: keyof typeof dialogs): Promise<void> {
    dataId = await readDataId();
    dialogs[dialog] = true;
  }

  async function reset(send: Perform): Promise<void> {
    const result = await send({ type: 'changeSetting', change: { setting: 'startAfresh', dataId } }, 'ok');
    report = result?.ok ? result : null;
  }
</script>

<SettingsGroup title="Danger zone" danger>
  <SettingRow
    label="Delete all queues"
    description={counts.queues === 0 ? 'The local broker has no queues.' : `Delete ${queues} and ${jobs} permanently.`}
  >
    <button
      class="btn danger"
      type="button"
      disabled={!live.canAct || counts.queues === 0}
      data-testid="settings.data.empty"
      onclick={() => ask('queues')}
    >
      Delete queues…
    </button>
  </SettingRow>
  <SettingRow label="Reset data" description="Switch the local broker to an empty database.">
    <button
      class="btn danger"
      type="button"
      disabled={!live.canAct}
      data-testid="settings.startAfresh"
      onclick={() => ask('reset')}
    >
      Reset data…
    </button>
  </SettingRow>
</SettingsGroup>
{#if report}<TaskReport text={report.message} ok={report.ok} testid="settings.startAfresh.done" />{/if}

<ConfirmDialog
  bind:open={dialogs.queues}
  title="Delete all queues"
  verb="Delete {queues}"
  typed="delete"
  testid="settings.empty.dialog"
  run={(send) => send({ type: 'changeSetting', change: { setting: 'empty', dataId } })}
>
  <dl class="facts-list">
    <dt>To be deleted:</dt>
    <dd>
      {databaseContents()}, their payloads and results, and {plural(counts.keys, 'key')}. Active jobs are also deleted,
      and their workers' acknowledgments will be rejected.
    </dd>
    <dt>Not deleted:</dt>
    <dd>
      {isInMemory ? 'Settings' : 'The database file, settings'}, client connections and the history on the Adds screen.
    </dd>
  </dl>
</ConfirmDialog>
<ConfirmDialog
  bind:open={dialogs.reset}
  title="Reset data"
  verb="Reset data"
  testid="settings.startAfresh.dialog"
  run={reset}
>
  <p>
    The broker has {databaseContents()}.
  </p>
  <p class="gap">
    {#if isInMemory}
      Permanently deletes all jobs, keys, queues, rules, schedules, webhooks and the add log. The clock returns to real
      time. Clients stay connected.
    {:else}
      Switches the broker to an empty database. The current database is kept, and its location is shown afterward.
      {plural(counts.clients, 'connected client')} will have to reconnect, and the add log will be cleared.
    {/if}
  </p>
</ConfirmDialog>

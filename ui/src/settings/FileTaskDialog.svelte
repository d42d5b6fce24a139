<!-- @component Asks for the file of a backup, restore, import or database switch, and states what will happen. -->
<script lang="ts">
  import { plural } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { toasts } from '../lib/toasts.svelte';
  import { theHost, type Shell } from '../platform';
  import ChangeDialog from './ChangeDialog.svelte';
  import { databaseContents } from './contents';
  import { choosePath, FILE_TASKS, unquoted, type FileTask } from './fileTasks';

  interface Props {
    task: FileTask;
    path: string;
    /** Identifies the database that was open when the task began. */
    dataId: string;
    ondone: (report: string) => void;
    onclose: () => void;
  }
  let { task, path = $bindable(), dataId, ondone, onclose }: Props = $props();

  const { shell } = theHost();
  const id = $props.id();
  const spec = $derived(FILE_TASKS[task]);
  const file = $derived(unquoted(path));
  const isMissing = $derived(file === '' || (task !== 'open' && /[\\/]$/.test(file)));
  const problem = $derived.by(() => {
    if (isMissing) return `${spec.label}: enter the path of a file.`;
    const isRelative = /^[\w.]/.test(file) && !/^[a-z]:/i.test(file);
    return isRelative ? `${spec.label}: enter an absolute path, or one that starts with ~/.` : null;
  });

  async function browse(desktop: Shell): Promise<void> {
    try {
      path = (await choosePath(desktop, task, file)) ?? path;
    } catch (reason) {
      toasts.error(reason instanceof Error ? reason.message : String(reason));
    }
  }
</script>

<ChangeDialog
  title={spec.title}
  verb={spec.verb}
  testid="settings.{task}.dialog"
  change={spec.change(file, dataId)}
  {problem}
  {ondone}
  {onclose}
>
  <div class="vstack file">
    <label class="medium" for={id}>{spec.label}</label>
    <div class="hstack">
      <input
        {id}
        class="field mono grow"
        autocomplete="off"
        spellcheck="false"
        data-testid="settings.{task}.path"
        bind:value={path}
      />
      {#if shell}<button class="btn" type="button" onclick={() => browse(shell)}>Browse…</button>{/if}
    </div>
    {#if !shell}<p class="sub">Enter an absolute path on the computer that runs the broker.</p>{/if}
  </div>
  <p class="t2">
    {spec.description}
    {#if spec.restarts}
      The current database has {databaseContents()}.
      {plural(live.overview?.counts.clients ?? 0, 'connected client')} will have to reconnect, and the add log will be cleared.
    {/if}
  </p>
</ChangeDialog>

<style>
  .file {
    gap: var(--s1);
  }
</style>

<!-- @component Another payload for a job that has not started or has failed. What will change is shown line by line before it is saved; a job
  that started or changed meanwhile stays as it is. -->
<script lang="ts">
  import { onDestroy, untrack } from 'svelte';
  import type { JobDetail } from '../bindings/JobDetail';
  import Diff from '../components/Diff.svelte';
  import JsonEditor from '../components/JsonEditor.svelte';
  import { formatJson, payloadError } from '../composer/formatJson';
  import { runConfirmed } from '../lib/actions';
  import { ask, live } from '../lib/live.svelte';
  import { currentTarget } from '../lib/route.svelte';
  import { keepEdit, takeEdit } from './unsavedEdits';

  let { job, ondone }: { job: JobDetail; ondone: () => void } = $props();

  const target = currentTarget();
  const resumed = untrack(() => takeEdit(target, job.row.id));
  /** The job as it was when the editor opened: what is saved is compared with that. */
  const seen = resumed?.seen ?? untrack(() => ({ id: job.row.id, generation: job.generation, dataMark: job.dataMark }));
  let before = $state(resumed?.before ?? null);
  let text = $state(resumed?.text ?? '');
  let error = $state<string | null>(null);
  let reviewing = $state(false);
  let busy = $state(false);

  const can = $derived(job.can.find((one) => one.action === 'edit'));
  const changed = $derived(before !== null && text !== before);
  const problem = $derived(text.trim() === '' ? null : payloadError(text));
  const stale = $derived(job.dataMark !== seen.dataMark || job.generation !== seen.generation);

  let editor = $state<HTMLElement>();
  // The button that opened the editor, or switched between editing and reviewing, has been removed.
  $effect(() => {
    void reviewing;
    editor?.focus();
  });

  let isClosed = false;
  onDestroy(() => {
    if (isClosed || before === null || text === before) return;
    const edit = { seen, before, text };
    // The toast cannot be added while this component is being removed.
    queueMicrotask(() => keepEdit(target, edit));
  });

  function close() {
    isClosed = true;
    editor?.closest<HTMLElement>('.drawer')?.focus();
    ondone();
  }

  if (!resumed) void load();

  async function load() {
    try {
      const data = await ask({ type: 'jobData', id: seen.id, part: 'data', plain: false });
      if (!data.complete) throw new Error('Cannot edit the payload: it is corrupt or nested too deeply.');
      // A remote server stores the payload on one line.
      text = before = data.text.includes('\n') ? data.text : (formatJson(data.text) ?? data.text);
    } catch (reason) {
      error = reason instanceof Error ? reason.message : String(reason);
    }
  }

  async function save() {
    busy = true;
    const isSaved = await runConfirmed(currentTarget(), (send) =>
      send({ type: 'editJobData', ...seen, dataText: text }),
    );
    busy = false;
    if (isSaved) close();
  }
</script>

<div role="group" aria-label="Payload editor" tabindex="-1" bind:this={editor}>
  {#if error}<p class="bad">{error}</p>
  {:else if before === null}<p class="t2">Loading…</p>
  {:else}
    {#if can && !can.allowed}<p class="warn" role="status">{can.reason}</p>
    {:else if stale}<p class="warn" role="status">
        Cannot save: the job changed while you were editing. Copy your changes, cancel, and edit the job again.
      </p>
    {/if}
    {#if reviewing}
      <Diff
        removed={formatJson(before) ?? before}
        added={formatJson(text) ?? text}
        removedLabel="Current"
        addedLabel="New"
      />
    {:else}
      <JsonEditor bind:value={text} label="Job payload" testid="jobs.editor" />
      {#if problem}<p class="bad" role="status" data-testid="jobs.editor.problem">{problem}</p>{/if}
    {/if}
    <div class="row-buttons gap">
      {#if reviewing}
        <button
          class="btn primary"
          type="button"
          disabled={busy || stale || can?.allowed === false || !live.canAct}
          data-testid="jobs.editor.save"
          onclick={save}
        >
          Save payload
        </button>
        <button class="btn" type="button" onclick={() => (reviewing = false)}>Keep editing</button>
      {:else}
        <button
          class="btn primary"
          type="button"
          disabled={!changed || problem !== null}
          title={changed ? undefined : 'No changes to review.'}
          data-testid="jobs.editor.review"
          onclick={() => (reviewing = true)}
        >
          Review changes…
        </button>
      {/if}
      <button class="btn" type="button" data-testid="jobs.editor.cancel" onclick={close}>Cancel</button>
    </div>
    <p class="t3 gap">Editing the payload does not change the job's key or create a new job.</p>
  {/if}
</div>

<style>
  div:focus-visible {
    outline-offset: 4px;
    border-radius: var(--r1);
  }
</style>

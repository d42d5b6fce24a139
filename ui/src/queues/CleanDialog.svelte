<!-- @component Deletes a queue's jobs by state and age, after showing how many match. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { CleanPreview } from '../bindings/CleanPreview';
  import type { JobState } from '../bindings/JobState';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopiesNote from '../components/CopiesNote.svelte';
  import Sentence from '../components/Sentence.svelte';
  import type { Choice } from '../controls/choice';
  import Segmented from '../controls/Segmented.svelte';
  import Select from '../controls/Select.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { capitalized, count, plural, shortId } from '../lib/format';
  import { quotedQueue } from '../lib/libraries.svelte';
  import { ask } from '../lib/live.svelte';

  let { queue, close }: { queue: string; close: (open: boolean) => void } = $props();

  const HOUR_MS = 3_600_000;
  const AGES: Choice<number>[] = [
    { value: 0, label: 'Any age' },
    { value: 60_000, label: 'Older than 1 minute' },
    { value: HOUR_MS, label: 'Older than 1 hour' },
    { value: 24 * HOUR_MS, label: 'Older than 1 day' },
    { value: 7 * 24 * HOUR_MS, label: 'Older than 7 days' },
  ];

  const preview = new Detail<CleanPreview>();
  let jobState = $state<JobState>('completed');
  let olderThanMs = $state(HOUR_MS);
  /** Kept while the next preview loads. */
  let states = $state.raw<CleanPreview['states']>([{ state: 'completed', allowed: true, reason: null, jobs: null }]);

  /** Bull has no prioritized jobs, and many other queues have none. */
  const isUnused = ({ state, jobs }: CleanPreview['states'][number]) =>
    state === 'prioritized' && jobs === 0 && state !== jobState;
  const choices = $derived(
    states
      .filter((one) => one.allowed && !isUnused(one))
      .map(({ state }) => ({ value: state, label: capitalized(state) })),
  );
  const error = $derived(preview.gone ? 'This queue no longer exists.' : preview.error);
  const blocked = $derived.by(() => {
    if (!preview.value) return error ?? 'Counting…';
    return preview.value.matching === 0 ? 'No matching jobs.' : null;
  });

  function refresh(): void {
    const request = { type: 'cleanPreview', queue, state: jobState, olderThanMs } as const;
    untrack(() => void preview.load(() => ask(request), true).then(() => (states = preview.value?.states ?? states)));
  }
  // The preview does not follow the queue, because the confirmation applies exactly what it shows.
  $effect(refresh);

  async function clean(send: Perform): Promise<void> {
    if (!preview.value) return;
    await send({ type: 'cleanQueue', queue, state: jobState, olderThanMs, plan: preview.value.plan });
  }
</script>

<ConfirmDialog
  bind:open={() => true, close}
  title={`Clean queue ${quotedQueue(queue)}`}
  verb={preview.value ? `Delete ${plural(preview.value.matching, 'job')}` : 'Delete jobs'}
  off={blocked}
  testid="queues.clean.dialog"
  run={clean}
  {refresh}
>
  <div class="vstack">
    <div class="row-buttons">
      <Segmented label="State" testid="queues.clean.state" options={choices} bind:value={jobState} />
      <Select label="Age" testid="queues.clean.age" options={AGES} bind:value={olderThanMs} />
    </div>
    <p class="sub">
      Age is measured from when a job {jobState === 'completed' || jobState === 'failed' ? 'finished' : 'was added'}.
    </p>
    <hr />
    <div class="preview" role="status" data-testid="queues.clean.preview">
      {#if preview.value}
        <dl class="facts-list">
          <dt>To be deleted:</dt>
          <dd><Sentence text={preview.value.deleted} /></dd>
          {#if preview.value.jobIds.length > 0}
            {const others = $derived(preview.value.matching - preview.value.jobIds.length)}
            <dt>Job IDs:</dt>
            <dd>
              {#each preview.value.jobIds as id, index (index)}{index > 0 ? ', ' : ''}<code>
                  {shortId(id)}
                </code>{/each}{others > 0 ? ` and ${count(others)} more` : ''}
            </dd>
          {/if}
          <dt>Not affected:</dt>
          <dd><Sentence text={preview.value.kept} /></dd>
          {#if preview.value.copies}<dt>Copies:</dt>
            <dd><CopiesNote note={preview.value.copies} /></dd>{/if}
        </dl>
        {#if preview.value.warning}<p class="warn"><Sentence text={preview.value.warning} /></p>{/if}
      {:else if error}<p class="bad"><Sentence text={error} /></p>
      {:else}<p>Counting…</p>{/if}
    </div>
  </div>
</ConfirmDialog>

<style>
  /* The controls stay in place while the preview loads. */
  .preview {
    min-height: 66px;
    padding-top: var(--s1);
  }
  .warn {
    margin-top: var(--s2);
  }
  code {
    display: inline-block;
  }
  dd {
    color: var(--text);
  }
</style>

<!-- @component The question before an action on many jobs: how many of which state, what becomes of them, the first few. Asked
  anew while it is open; each job is then acted on for itself. -->
<script lang="ts">
  import type { JobCounts } from '../bindings/JobCounts';
  import type { JobState } from '../bindings/JobState';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Ident from '../components/Ident.svelte';
  import SampleList from '../components/SampleList.svelte';
  import WordMark from '../components/WordMark.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { count, plural, visible } from '../lib/format';
  import { ask, followPulse, live } from '../lib/live.svelte';
  import { STATES } from '../lib/words';
  import { bulk } from './jobActions.svelte';

  const STATES_SHOWN: [keyof JobCounts, JobState][] = [
    ['waiting', 'waiting'],
    ['prioritized', 'prioritized'],
    ['delayed', 'delayed'],
    ['active', 'active'],
    ['waitingChildren', 'waiting-children'],
    ['completed', 'completed'],
    ['failed', 'failed'],
  ];

  const SKIPPED: Record<string, string> = {
    retry: 'A job can be retried only if it has finished and no other job holds its key.',
    promote: 'Only delayed jobs can be run early.',
    remove: 'Active jobs cannot be removed.',
  };

  let { ondone }: { ondone: () => void } = $props();

  const preview = new Detail<Awaited<ReturnType<typeof fetchPreview>>>();
  const fetchPreview = () => ask({ type: 'jobsPreview', action: bulk.action, jobs: bulk.jobs! });

  const seen = $derived(preview.value);
  const possible = $derived(seen?.possible ?? 0);
  const title = $derived(wording(seen?.total ?? 0));
  const verb = $derived(wording(possible));

  function wording(number: number): string {
    const jobs = plural(number, 'job');
    if (bulk.action === 'retry') return `Retry ${jobs}`;
    return bulk.action === 'promote' ? `Run ${jobs} now` : `Remove ${jobs}`;
  }

  $effect(() => {
    if (bulk.jobs) void preview.load(fetchPreview, true);
  });
  followPulse(1000, () => {
    if (bulk.jobs) void preview.load(fetchPreview, false);
  });

  async function run(send: Perform) {
    const jobs = bulk.jobs;
    if (!jobs) return;
    const result = await send({ type: 'bulkJobs', action: bulk.action, jobs });
    if (result) ondone();
  }
</script>

<ConfirmDialog
  bind:open={() => bulk.jobs !== null, (open) => !open && (bulk.jobs = null)}
  {title}
  {verb}
  danger={bulk.action === 'remove'}
  off={seen && possible === 0 ? 'This action does not apply to any of the selected jobs.' : null}
  testid="jobs.bulk.dialog"
  {run}
>
  {#if preview.error}<p class="bad">{preview.error}</p>{/if}
  {#if seen}
    <ul class="states" data-testid="jobs.bulk.states">
      {#each STATES_SHOWN as [member, state] (state)}
        {#if seen.counts[member] > 0}
          <li class="num">
            <WordMark word={{ ...STATES[state], text: `${count(seen.counts[member])} ${STATES[state].text}` }} />
          </li>
        {/if}
      {/each}
    </ul>
    <!-- On a remote connection, the note has the reasons. -->
    {#if possible < seen.total && !live.overview?.place}
      <p class="warn">{plural(seen.total - possible, 'job')} will be skipped. {SKIPPED[bulk.action] ?? ''}</p>
    {/if}
    {#if seen.note ?? bulk.note}<p class="warn">{seen.note ?? bulk.note}</p>{/if}
    <p>
      {#if bulk.action === 'retry'}Jobs return to waiting with the same IDs. Deduplication is skipped.
      {:else if bulk.action === 'promote'}The jobs run as soon as a worker is available.
      {:else}
        The jobs' payloads and results will be deleted. This cannot be undone.
        {#if seen.keys > 0}{plural(seen.keys, 'key')} will be released.{/if}
      {/if}
    </p>
    <SampleList rows={seen.sample} total={seen.total} rowKey={(row) => row.id} columns="120px 1fr 1fr">
      {#snippet row(row)}
        <Ident text={row.id} id /> <span class="t2 cut">{row.queue}</span>
        <span class="cut">{visible(row.name)}</span>
      {/snippet}
    </SampleList>
  {:else if !preview.error}<p>Counting…</p>{/if}
</ConfirmDialog>

<style>
  .states {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 16px;
  }

  p {
    margin-top: 8px;
  }
</style>

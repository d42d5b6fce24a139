<!-- @component Previews and confirms an action on many jobs. Only the previewed jobs are changed. -->
<script lang="ts">
  import type { JobCounts } from '../bindings/JobCounts';
  import type { JobState } from '../bindings/JobState';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import CopiesNote from '../components/CopiesNote.svelte';
  import Ident from '../components/Ident.svelte';
  import QueueName from '../components/QueueName.svelte';
  import SampleList from '../components/SampleList.svelte';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import type { Perform } from '../lib/actions';
  import { Detail } from '../lib/detail.svelte';
  import { count, plural, visible } from '../lib/format';
  import { ask } from '../lib/live.svelte';
  import { STATES } from '../lib/words';
  import { bulk } from './jobActions.svelte';
  import MatchText from './MatchText.svelte';

  const STATES_SHOWN: [keyof JobCounts, JobState][] = [
    ['waiting', 'waiting'],
    ['prioritized', 'prioritized'],
    ['delayed', 'delayed'],
    ['active', 'active'],
    ['waitingChildren', 'waiting-children'],
    ['completed', 'completed'],
    ['failed', 'failed'],
  ];

  let { ondone }: { ondone: () => void } = $props();

  const preview = new Detail<Awaited<ReturnType<typeof fetchPreview>>>();
  const fetchPreview = () => ask({ type: 'jobsPreview', action: bulk.action, jobs: bulk.jobs! });

  const seen = $derived(preview.value);
  const possible = $derived(seen?.possible ?? 0);
  const title = $derived(wording(possible || (seen?.total ?? 0)));
  const verb = $derived(wording(possible));

  function wording(number: number): string {
    const jobs = seen ? plural(number, 'job') : 'jobs';
    if (bulk.action === 'retry') return `Retry ${jobs}`;
    return bulk.action === 'promote' ? `Run ${jobs} now` : `Remove ${jobs}`;
  }

  $effect(() => {
    if (bulk.jobs) void preview.load(fetchPreview, true);
  });

  async function run(send: Perform) {
    const jobs = bulk.jobs;
    if (!jobs || !seen) return;
    const result = await send({ type: 'bulkJobs', action: bulk.action, jobs, plan: seen.plan });
    // A selection freezes its list, and even a change that fails can have changed some jobs.
    if (result) ondone();
  }
</script>

<ConfirmDialog
  bind:open={() => bulk.jobs !== null, (open) => !open && (bulk.jobs = null)}
  {title}
  {verb}
  danger={bulk.action === 'remove'}
  off={!seen ? 'Counting…' : possible === 0 ? 'This action does not apply to any of the selected jobs.' : null}
  testid="jobs.bulk.dialog"
  {run}
  refresh={() => preview.load(fetchPreview, true)}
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
    {#if seen.note ?? bulk.note}<p class="warn"><Sentence text={seen.note ?? bulk.note ?? ''} /></p>{/if}
    <p>
      {#if possible === 0}This action does not apply to any of the selected jobs.
      {:else if bulk.action === 'retry'}Jobs return to waiting with the same IDs. Deduplication is skipped.
      {:else if bulk.action === 'promote'}The jobs run as soon as a worker is available.
      {:else}
        The jobs' payloads and results will be deleted. <CopiesNote note={seen.copies} />
        {#if seen.unknownKeys}Up to {plural(seen.keys + seen.unknownKeys, 'key')} will be released.
        {:else if seen.keys > 0}{plural(seen.keys, 'key')} will be released.{/if}
      {/if}
    </p>
    {#if bulk.action === 'retry' && possible > 0 && seen.counts.completed > 0}
      <p class="warn">Retrying a completed job runs its work twice.</p>
    {/if}
    <SampleList rows={seen.sample} total={possible} rowKey={(row) => row.id} columns="120px 1fr 1fr">
      {#snippet row(row)}
        <Ident text={row.id} id /> <span class="t2 cut"><QueueName id={row.queue} /></span>
        <span class="cut">{visible(row.name)}</span>
        {#if row.found}<span class="match" data-testid="jobs.bulk.match"><MatchText match={row.found} /></span>{/if}
      {/snippet}
    </SampleList>
  {:else if preview.gone}<p>The jobs no longer exist.</p>
  {:else if !preview.error}<p>Counting…</p>{/if}
</ConfirmDialog>

<style>
  .states {
    display: flex;
    flex-wrap: wrap;
    gap: 4px 16px;
  }
  .match {
    grid-column: 1 / -1;
    margin: -8px 0 4px;
  }
  p {
    margin-top: 8px;
  }
</style>

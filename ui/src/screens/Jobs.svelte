<!-- @component Jobs of all queues or of one, by state. Failed jobs are the dead letters. -->
<script lang="ts">
  import type { JobCounts } from '../bindings/JobCounts';
  import type { JobRow } from '../bindings/JobRow';
  import type { JobState } from '../bindings/JobState';
  import type { JobsPage } from '../bindings/JobsPage';
  import Icon from '../components/Icon.svelte';
  import Ident from '../components/Ident.svelte';
  import JobWhen from '../components/JobWhen.svelte';
  import ListScreen from '../components/ListScreen.svelte';
  import Moment from '../components/Moment.svelte';
  import OnlyThis from '../components/OnlyThis.svelte';
  import TimeLeft from '../components/TimeLeft.svelte';
  import Unknown from '../components/Unknown.svelte';
  import WordMark from '../components/WordMark.svelte';
  import JobBulkDialog from '../jobs/JobBulkDialog.svelte';
  import { JOB_ACTIONS, byState } from '../jobs/jobActions.svelte';
  import LeaseLeft from '../jobs/LeaseLeft.svelte';
  import { bytes, plural, visible } from '../lib/format';
  import { hasWords, JOBS_FIELDS } from '../lib/filter';
  import { ask } from '../lib/live.svelte';
  import { Pager } from '../lib/pager.svelte';
  import { exactlyOf, plainId, route, setParams } from '../lib/route.svelte';
  import type { Column } from '../lib/table';
  import { REASONS, STATES } from '../lib/words';
  import QueueStrip from '../queues/QueueStrip.svelte';
  import JobDrawer from './JobDrawer.svelte';

  const PAGE_ROWS = 100;
  const COLUMNS: Column[] = [
    { id: 'id', label: 'ID', width: 120, grow: 0.6 },
    { id: 'name', label: 'NAME', width: 90, grow: 0.7, drop: 3 },
    { id: 'queue', label: 'QUEUE', width: 100, drop: 5 },
    { id: 'state', label: 'STATE', width: 112 },
    { id: 'key', label: 'KEY', width: 170, grow: 1.6, drop: 1 },
    {
      id: 'attempts',
      label: 'ATTEMPTS',
      title: 'Attempts made / maximum, and stalls',
      width: 84,
      align: 'right',
      drop: 6,
    },
  ];
  const CREATED: Column = { id: 'created', label: 'CREATED', width: 96, drop: 7 };
  const WHEN: Column = { id: 'when', label: 'TIMING', width: 128, drop: 2 };
  const WORKER: Column = {
    id: 'worker',
    label: 'WORKER',
    title: 'Worker that is processing the job',
    width: 120,
    grow: 0.5,
  };
  const LEASE: Column = { id: 'lease', label: 'LOCK EXPIRES', width: 116 };
  const REASON: Column = { id: 'reason', label: 'REASON', title: 'Failure reason', width: 136, off: true };
  const FOUND: Column = { id: 'found', label: 'MATCH', title: 'Where the search term was found', width: 150, grow: 2 };
  const SIZE: Column = {
    id: 'size',
    label: 'PAYLOAD',
    title: 'Size of a large payload, which is loaded on request',
    width: 84,
    align: 'right',
  };
  const ENTERED: Column = { id: 'entered', label: 'FAILED', width: 96, drop: 3 };
  const ERROR: Column = { id: 'error', label: 'ERROR', width: 104, grow: 1, drop: 8 };

  /** All of them have the state; why they failed is what differs. */
  const FAILED = COLUMNS.filter((column) => column.id !== 'state');

  /** Rare ones stand last and only while they count something, so that the others keep their places. */
  const CHIPS: { state: JobState; count: keyof JobCounts; label: string; rare?: boolean }[] = [
    { state: 'waiting', count: 'waiting', label: 'Waiting' },
    { state: 'delayed', count: 'delayed', label: 'Delayed' },
    { state: 'active', count: 'active', label: 'Active' },
    { state: 'completed', count: 'completed', label: 'Completed' },
    { state: 'failed', count: 'failed', label: 'Failed' },
    { state: 'prioritized', count: 'prioritized', label: 'Prioritized', rare: true },
    { state: 'waiting-children', count: 'waitingChildren', label: 'Waiting for children', rare: true },
  ];
  const NOTHING: Partial<Record<JobState, string>> = {
    failed: 'No failed jobs.',
    completed: 'No completed jobs. Jobs added with `removeOnComplete` are deleted as soon as they complete.',
    active: 'No active jobs.',
    delayed: 'No delayed jobs.',
  };

  const params = $derived(route.place.params);
  const queue = $derived(params.queue ?? '');
  const jobState = $derived((params.state ?? '') as JobState | '');
  /** Stays set once a job with large data was listed, so that the columns do not change while scrolling. */
  let hasLargeData = $state(false);
  /** Stays set likewise: "waiting for children" needs a wider state column. */
  let hasParents = $state(false);
  const columns = $derived(
    [
      ...(hasWords(params.q ?? '') ? withFound(columnsOf(jobState)) : columnsOf(jobState)),
      ...(hasLargeData ? [SIZE] : []),
    ].map((column) => (column.id === 'state' && hasParents ? { ...column, width: 160 } : column)),
  );

  const pager: Pager<JobRow, JobsPage> = new Pager<JobRow, JobsPage>((after) =>
    ask({
      type: 'jobs',
      queue: queue || null,
      state: jobState || null,
      filter: params.q ?? '',
      exactly: exactlyOf(params),
      after,
      limit: PAGE_ROWS,
    }),
  );
  $effect(() => {
    if (pager.last?.rows.some((row) => row.largeBytes !== null)) hasLargeData = true;
    if (pager.last?.rows.some((row) => row.state === 'waiting-children')) hasParents = true;
  });
  const counts = $derived(pager.last?.countsUnknown ? undefined : pager.last?.counts);
  const chips = $derived([
    { id: '', label: 'All', n: counts?.all },
    ...CHIPS.filter((chip) => !chip.rare || (pager.last?.counts[chip.count] ?? 0) > 0 || jobState === chip.state).map(
      (chip) => ({
        id: chip.state,
        label: chip.label,
        n: counts?.[chip.count],
      }),
    ),
  ]);

  let clearSelection = $state(0);

  function columnsOf(state: JobState | ''): Column[] {
    if (state === 'active') return [...COLUMNS, WORKER, LEASE, WHEN, CREATED];
    if (state === 'failed') return [...FAILED, { ...ERROR, grow: 2, drop: 2 }, ENTERED, REASON, CREATED];
    return [...COLUMNS, CREATED, WHEN, ERROR, { ...WORKER, off: true }, { ...LEASE, off: true }];
  }

  /** While words are searched, where they stand is worth more than what else there is. */
  function withFound(columns: Column[]): Column[] {
    const rest = columns.filter((column) => column.id !== 'error');
    return rest.map((column) => (column.id === 'key' ? FOUND : column));
  }
</script>

<ListScreen
  what="jobs"
  label="Jobs"
  {pager}
  question="{queue} {params.key} {params.job} {clearSelection}"
  everyMs={400}
  {columns}
  placeholder="Filter, e.g. error:timeout*"
  fields={JOBS_FIELDS}
  {chips}
  chipParam="state"
  narrowing={['queue', 'key', 'job']}
  rowKey={(row) => row.id}
  rowAttrs={(row) => ({
    'data-id': row.id,
    'data-key': row.key?.key,
    'data-state': row.state,
    'data-queue': row.queue,
  })}
  nameOf={(row) => `job ${plainId(row.id)}`}
  copies={(row) => [plainId(row.id), 'the job ID']}
  actions={JOB_ACTIONS}
  counted={pager.last?.counted ?? true}
  describe={byState}
>
  {#snippet beside()}
    <OnlyThis what="jobs" />
    {#if queue}
      <button
        class="btn"
        type="button"
        title="Show all queues, not only {queue}"
        data-testid="jobs.queue"
        onclick={() => setParams({ queue: '' })}
      >
        queue <code class="cut name">{queue}</code>
        <Icon name="close" size={12} />
      </button>
    {/if}
  {/snippet}
  {#snippet notes()}{#if queue}{#key queue}<QueueStrip {queue} />{/key}{/if}{/snippet}
  {#snippet cell(row, column)}
    {#if column === 'id'}<Ident text={row.id} id strong />
    {:else if column === 'name'}<span title={visible(row.name)}>{visible(row.name)}</span>
    {:else if column === 'queue'}<span class="t2" title={row.queue}>{row.queue}</span>
    {:else if column === 'state'}<WordMark word={STATES[row.state]} />
    {:else if column === 'key'}
      {#if row.key}
        <span class="pair">
          {#if row.key.held}<TimeLeft expiresAt={row.key.expiresAt} ttlMs={row.key.ttlMs} brief />{/if}
          <Ident text={row.key.key} />
          {#if !row.key.held}<span class="t3" title="This job no longer holds the key">(no longer held)</span>{/if}
        </span>
      {/if}
    {:else if column === 'found'}
      {#if row.found}
        {@const { place, before, word, after } = row.found}
        <span title="{place}: {visible(before + word + after)}"
          ><span class="t3">{place}</span>
          <code class="t2">{visible(before)}<mark>{visible(word)}</mark>{visible(after)}</code></span
        >
      {/if}
    {:else if column === 'size'}
      {#if row.largeBytes !== null}<span class="t2 num" data-testid="jobs.size">{bytes(row.largeBytes)}</span>{/if}
    {:else if column === 'attempts'}
      {#if row.stalls > 0}<span class="warn" title="Lost its worker or lock {plural(row.stalls, 'time')}"
          ><Icon name="warn" size={12} /><span class="num">{row.stalls}</span></span
        >{/if}
      {#if row.attemptsUnknown}<Unknown />
      {:else}<span class="t2 gap-left">{row.attemptsMade}{row.attemptsMax === null ? '' : `/${row.attemptsMax}`}</span
        >{/if}
    {:else if column === 'created'}<span class="t2"
        >{#if row.createdAt !== null}<Moment at={row.createdAt} ago />{/if}</span
      >
    {:else if column === 'when'}<span class="t2"><JobWhen {row} /></span>
    {:else if column === 'worker'}
      {#if row.holder}
        <span class:warn={row.holder.goneSince !== null} title={visible(row.holder.client ?? 'Connection closed')}
          >{visible(row.holder.name)}{row.holder.goneSince !== null ? ' (offline)' : ''}</span
        >
      {/if}
    {:else if column === 'lease'}{#if row.holder}<LeaseLeft holder={row.holder} />{/if}
    {:else if column === 'reason'}
      {#if row.reason}<span class="t2" title={row.reason}>{REASONS[row.reason] ?? row.reason}</span>{/if}
    {:else if column === 'entered'}
      {#if row.finishedAt !== null}<span class="t2"><Moment at={row.finishedAt} ago /></span>{/if}
    {:else if column === 'error'}{#if row.error}<span class="bad" title={visible(row.error)}>{visible(row.error)}</span
        >{/if}
    {/if}
  {/snippet}
  {#snippet nothing()}
    <p>
      {#if jobState !== ''}{NOTHING[jobState] ?? `No jobs are ${STATES[jobState].text}.`}
      {:else}No jobs yet. Jobs appear here when clients add them.{/if}
    </p>
  {/snippet}
  {#snippet drawer(open, grab, close)}
    <JobDrawer id={open} {grab} onclose={close} />
  {/snippet}
</ListScreen>
<JobBulkDialog ondone={() => (clearSelection += 1)} />

<style>
  .name {
    max-width: 160px;
  }
</style>

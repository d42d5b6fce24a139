<!-- @component Jobs of all queues or of one, by state. Failed jobs are the dead letters. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { JobCounts } from '../bindings/JobCounts';
  import type { JobRow } from '../bindings/JobRow';
  import type { JobState } from '../bindings/JobState';
  import type { JobsPage } from '../bindings/JobsPage';
  import type { JobsSort } from '../bindings/JobsSort';
  import Icon from '../components/Icon.svelte';
  import Ident from '../components/Ident.svelte';
  import JobWhen from '../components/JobWhen.svelte';
  import type { ListEntry } from '../components/ListMenu.svelte';
  import ListScreen from '../components/ListScreen.svelte';
  import Moment from '../components/Moment.svelte';
  import OnlyThis from '../components/OnlyThis.svelte';
  import QueueName from '../components/QueueName.svelte';
  import TimeLeft from '../components/TimeLeft.svelte';
  import Unknown from '../components/Unknown.svelte';
  import Sentence from '../components/Sentence.svelte';
  import WordMark from '../components/WordMark.svelte';
  import JobBulkDialog from '../jobs/JobBulkDialog.svelte';
  import { JOB_ACTIONS, askForMany, byState, jobName, matching } from '../jobs/jobActions.svelte';
  import JobDetails from '../jobs/JobDetails.svelte';
  import { hasLostWorker, stateWord } from '../jobs/jobSummary';
  import LeaseLeft from '../jobs/LeaseLeft.svelte';
  import MatchText from '../jobs/MatchText.svelte';
  import { REMOVED, jobKey } from '../jobs/removed';
  import { supports } from '../lib/capabilities';
  import { bytes, plural, shortId, visible } from '../lib/format';
  import { JOBS_FIELDS } from '../lib/filter';
  import { queueText, queueWidth } from '../lib/libraries.svelte';
  import { listFilter } from '../lib/listFilter';
  import { handsOverFocus } from '../lib/listFocus';
  import { ask, live } from '../lib/live.svelte';
  import { Pager } from '../lib/pager.svelte';
  import { queueLabel } from '../lib/queueId';
  import { exactlyOf, plainId, route, setParams } from '../lib/route.svelte';
  import { bringBack, eraseCopies } from '../lib/savedJobs';
  import { KEY_WIDTH_MAX, type Column } from '../lib/table';
  import { lineCount, monoWidth, textWidth } from '../lib/textWidth';
  import { REASONS } from '../lib/words';
  import QueueStrip from '../queues/QueueStrip.svelte';

  const PAGE_ROWS = 100;
  /** Sizes in px: an icon with the space beside it, and the second line of an error. */
  const [ICON_PX, LINE_PX] = [22, 20];
  /** A scheduler's generated ID is shortened to this width in px, so that it does not displace other columns. */
  const SCHEDULED_ID_PX = 140;
  const idWidth = (id: string) => (id.startsWith('repeat:') ? SCHEDULED_ID_PX : monoWidth(shortId(id)));
  const COLUMNS: Record<string, Omit<Column<JobRow>, 'id'>> = {
    id: { label: 'ID', width: 76, fit: (row) => idWidth(plainId(row.id)), max: 240, grow: 0.2 },
    name: { label: 'Name', width: 64, fit: (row) => textWidth(row.name), max: 170, sparse: true, grow: 0.4, drop: 2 },
    queue: {
      label: 'Queue',
      width: 64,
      fit: (row) => queueWidth(row.queue),
      max: 150,
      grow: 0.4,
      drop: 3,
      sort: 'queue',
    },
    state: { label: 'State', width: 100, fit: (row) => textWidth(stateWord(row).text) + ICON_PX, sort: 'state' },
    key: {
      label: 'Key',
      width: 90,
      fit: (row) => (row.key ? monoWidth(row.key.key) + ICON_PX : 0),
      max: KEY_WIDTH_MAX,
      sparse: true,
      grow: 0.6,
      drop: 4,
    },
    found: {
      label: 'Match',
      title: 'Where the search term was found',
      width: 150,
      fit: (row) => (row.found && !isInError(row) ? 220 : 0),
      sparse: true,
      grow: 1,
    },
    error: {
      label: 'Error',
      width: 150,
      fit: (row) => textWidth(row.error ?? ''),
      max: 300,
      wraps: true,
      sparse: true,
      grow: 1,
      drop: 5,
    },
    worker: {
      label: 'Worker',
      title: 'Worker that is processing the job',
      width: 80,
      fit: (row) => (row.holder ? textWidth(workerOf(row)) : 0),
      max: 200,
      sparse: true,
      drop: 1,
    },
    progress: {
      label: 'Progress',
      width: 76,
      fit: (row) => (row.progress ? textWidth(row.progress) : 0),
      max: 200,
      sparse: true,
      drop: 3,
    },
    lease: { label: 'Lock expires', width: 92, fit: (row) => (row.holder ? 1 : 0), sparse: true, drop: 4 },
    attempts: {
      label: 'Attempts',
      title: 'Attempts made out of the maximum, and the number of stalls',
      width: 76,
      align: 'right',
      drop: 7,
    },
    when: {
      label: 'Timing',
      width: 124,
      align: 'right',
      fit: (row) => (row.startedAt !== null || row.state === 'delayed' ? 1 : 0),
      sparse: true,
      drop: 6,
    },
    entered: { label: 'Failed', width: 100, align: 'right', drop: 5, sort: 'failed' },
    reason: { label: 'Reason', title: 'Failure reason', width: 150, off: true, drop: 9 },
    removed: { label: 'Removed', width: 100, align: 'right', drop: 1 },
    created: { label: 'Created', width: 100, align: 'right', drop: 8, sort: 'created' },
    size: {
      label: 'Payload',
      title: 'Size of a large payload, which is loaded on request',
      width: 84,
      align: 'right',
      fit: (row) => (row.largeBytes === null ? 0 : 1),
      sparse: true,
    },
  };
  const LAYOUTS: Partial<Record<JobState | '', string>> = {
    active: 'id name queue key found progress worker lease attempts when created size',
    failed: 'id name queue key found error reason attempts entered created size',
  };
  const DEFAULT_LAYOUT = 'id name queue state progress key found error attempts when created size';
  const REMOVED_LAYOUT = DEFAULT_LAYOUT.replace('created', 'removed');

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
    failed: 'Jobs appear here after their last attempt fails.',
    completed: 'Jobs added with `removeOnComplete` are removed as soon as they complete.',
    active: 'Jobs appear here while a worker runs them.',
    delayed: 'Jobs appear here while they wait for a delay or a backoff.',
  };
  const UNVERIFIED =
    'Cannot confirm that all of these copies come from this server. It may have restarted, or its address may now lead to another one.';

  const params = $derived(route.place.params);
  const queue = $derived(params.queue ?? '');
  const isRemovedList = $derived(params.state === REMOVED);
  const change = $derived(isRemovedList ? params.change : '');
  const jobState = $derived((isRemovedList ? '' : (params.state ?? '')) as JobState | '');
  /** The `sort` parameter's value for the order in which the server takes jobs. */
  const PROCESSING = 'processing';
  const isSorted = $derived(params.sort !== PROCESSING);
  const sortDefault = $derived(jobState === 'failed' ? 'failed' : 'created');
  const columns = $derived(columnsOf(jobState));

  const pager: Pager<JobRow, JobsPage> = new Pager<JobRow, JobsPage>((after) =>
    ask({
      type: 'jobs',
      queue: queue || null,
      state: jobState || null,
      filter: listFilter(),
      exactly: exactlyOf(params),
      ...(isSorted && { sort: (params.sort || sortDefault) as JobsSort, reverse: params.rev === '1' }),
      removed: isRemovedList ? 'only' : params.q ? 'append' : 'hide',
      ...(change && { change }),
      after,
      limit: PAGE_ROWS,
    }),
  );
  // A link can name a queue with or without its prefix, but the queue's strip and its navigation entry need its ID.
  $effect(() => {
    const id = pager.rows[0]?.queue;
    untrack(() => queue && id && id !== queue && !pager.isResetting && setParams({ queue: id }));
  });
  const unsorted = $derived(pager.last?.unsorted);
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
    ...(pager.last?.removed || isRemovedList ? [{ id: REMOVED, label: 'Removed', n: pager.last?.removed }] : []),
  ]);

  /** The newest change that has copies. The actions on copies ignore a search, so they are not offered during one. */
  const lastChange = $derived(
    isRemovedList && !live.readOnly && !(params.q || params.key || params.job) ? pager.last?.savedChange : null,
  );
  const bringBackLabel = $derived(change ? 'Bring back all…' : 'Bring back last removal…');
  const hasUnverifiedCopy = $derived(pager.rows.some((row) => row.removed?.copy?.isSameServer === false));
  const erase = () => eraseCopies(queue || null, change || null);

  let clearSelection = $state(0);

  /** Returns the menu entries that replace the buttons for copies, which do not fit beside the drawer. */
  function copyEntries(last: string): ListEntry[] {
    const entries: ListEntry[] = [{ id: 'eraseCopies', label: 'Erase copies…', icon: 'trash', run: erase }];
    if (pager.last?.canBringBack) {
      entries.unshift({ id: 'bringBackLast', label: bringBackLabel, icon: 'redo', run: () => bringBack(last) });
    }
    return entries;
  }

  function columnsOf(state: JobState | ''): Column<JobRow>[] {
    return (isRemovedList ? REMOVED_LAYOUT : (LAYOUTS[state] ?? DEFAULT_LAYOUT)).split(' ').map((id) => {
      const { drop, sort, ...column } = COLUMNS[id]!;
      const isEssential = (id === 'error' && state === 'failed') || (id === 'when' && state === 'delayed');
      // In an unfiltered list few rows have an error, so that column is the first to go.
      const order = id === 'error' && !params.q && !isRemovedList ? 10 : drop;
      return {
        id,
        ...column,
        ...(sort && !unsorted && !isRemovedList && { sort }),
        ...(!isEssential && order !== undefined && { drop: order }),
      };
    });
  }

  /** Returns whether the search matched the error that the row already shows. */
  function isInError({ found, error }: JobRow): boolean {
    return jobState === 'failed' && found?.place === 'error' && (error?.includes(found.word) ?? false);
  }

  function workerOf({ holder }: JobRow): string {
    return holder ? visible(holder.name) + (holder.goneSince === null ? '' : ' (offline)') : '';
  }

  const wraps = (row: JobRow, width: number) => width > 0 && lineCount(row.error ?? '', width) > 1;
</script>

{#snippet copyButtons()}
  {#if lastChange && !params.open}
    <button class="btn" type="button" data-testid="jobs.eraseCopies" {@attach handsOverFocus} onclick={erase}>
      Erase copies…
    </button>
    {#if pager.last?.canBringBack}
      <button
        class="btn"
        type="button"
        data-testid="jobs.bringBackLast"
        {@attach handsOverFocus}
        onclick={() => bringBack(lastChange)}
      >
        <Icon name="redo" size={16} />{bringBackLabel}
      </button>
    {/if}
  {/if}
{/snippet}

{#snippet retryAll()}
  {#if pager.rows.length > 0 && supports('changeJobs') && !live.readOnly}
    <button class="btn" type="button" data-testid="jobs.retryAll" onclick={() => askForMany('retry', matching())}>
      <Icon name="redo" size={16} />Retry all…
    </button>
  {/if}
{/snippet}

<ListScreen
  what="jobs"
  label="Jobs"
  {pager}
  question="{queue} {params.key} {params.job} {change} {clearSelection}"
  everyMs={400}
  {columns}
  placeholder="Filter by ID, name or error"
  icon="jobs"
  emptyTitle={jobState === 'waiting-children' ? 'No jobs are waiting for children' : `No ${params.state ?? ''} jobs`}
  explainsTabs
  countsNarrowed={!params.key && !params.job}
  extraHeight={(row, widthOf) => (wraps(row, widthOf('error')) ? LINE_PX : 0)}
  fields={JOBS_FIELDS}
  {chips}
  chipParam="state"
  narrowing={['queue', 'key', 'job']}
  rowKey={jobKey}
  rowAttrs={(row) => ({
    'data-id': row.id,
    'data-key': row.key?.key,
    'data-state': row.state,
    'data-queue': row.queue,
  })}
  nameOf={jobName}
  copies={(row) => [plainId(row.id), 'the job ID']}
  actions={isRemovedList ? JOB_ACTIONS.map(({ bulk: _, ...action }) => action) : JOB_ACTIONS}
  counted={pager.last?.counted ?? true}
  describe={byState}
  {sortDefault}
  gap={hasUnverifiedCopy ? UNVERIFIED : (unsorted ?? pager.last?.roughlySorted)}
  entries={lastChange && params.open ? copyEntries(lastChange) : []}
  primary={jobState === 'failed' ? retryAll : isRemovedList ? copyButtons : undefined}
  toggle={{
    id: PROCESSING,
    label: 'Processing order',
    title: 'List jobs by state, with the next job to run first',
    on: !isSorted,
    set: (on) => setParams({ sort: on ? PROCESSING : '', rev: '' }),
  }}
>
  {#snippet beside()}
    <OnlyThis what="jobs" />
    {#if change}<button
        class="btn"
        type="button"
        title="Show all removed jobs"
        onclick={() => setParams({ change: '' })}
      >
        One change <Icon name="close" size={12} />
      </button>{/if}
    {#if queue}
      <button
        class="btn"
        type="button"
        title="Show all queues, not only {queueText(queue)}"
        data-testid="jobs.queue"
        onclick={() => setParams({ queue: '' })}
      >
        Queue <code class="cut name">{queueLabel(queue)}</code>
        <Icon name="close" size={12} />
      </button>
    {/if}
  {/snippet}
  {#snippet notes()}{#if queue}{#key queue}<QueueStrip {queue} />{/key}{/if}{/snippet}
  {#snippet cell(row, column, width)}
    {#if column === 'id'}<Ident text={row.id} id room={width} strong />
    {:else if column === 'name'}<span title={visible(row.name)}>{visible(row.name)}</span>
    {:else if column === 'queue'}<span class="t2"><QueueName id={row.queue} /></span>
    {:else if column === 'state'}<WordMark
        word={stateWord(row)}
        quiet={row.state !== 'failed' && !hasLostWorker(row)}
      />
    {:else if column === 'key'}
      {#if row.key}
        <span class="pair key {row.key.held ? 't2' : 't3'}">
          {#if row.key.held}<TimeLeft
              expiresAt={row.key.expiresAt}
              ttlMs={row.key.ttlMs}
              isMinimum={row.key.ttlIsMinimum}
              brief
            />
          {:else if !row.key.isUnknown}<span class="pair" title="This job no longer holds the key">
              <Icon name="unlock" size={16} /><span class="sr">No longer held:</span>
            </span>{/if}
          <Ident text={row.key.key} room={width - ICON_PX} />
        </span>
      {/if}
    {:else if column === 'found'}
      {#if row.found}<MatchText match={row.found} />{/if}
    {:else if column === 'size'}
      {#if row.largeBytes !== null}<span class="t2 num" data-testid="jobs.size">{bytes(row.largeBytes)}</span>{/if}
    {:else if column === 'attempts'}
      {#if row.stalls > 0}<span class="warn" title="Lost its worker or lock {plural(row.stalls, 'time')}">
          <Icon name="warn" size={12} /><span class="num">{row.stalls}</span>
        </span>{/if}
      {#if row.attemptsUnknown}<Unknown />
      {:else}<span class="t3 gap-left">
          {row.attemptsMade}{row.attemptsMax === null ? '' : `/${row.attemptsMax}`}
        </span>{/if}
    {:else if column === 'created'}<span class="t3">
        {#if row.createdAt !== null}<Moment at={row.createdAt} ago />{/if}
      </span>
    {:else if column === 'removed'}<span class="t3">
        {#if row.removed}<Moment at={row.removed.at} ago />{/if}
      </span>
    {:else if column === 'when'}<span class="t3"><JobWhen {row} /></span>
    {:else if column === 'worker'}
      {#if row.holder}
        <span class={{ warn: row.holder.goneSince !== null }} title={visible(row.holder.client ?? 'Connection closed')}>
          {workerOf(row)}
        </span>
      {/if}
    {:else if column === 'progress'}<span
        class="t2 num"
        title={visible(row.progress ?? '')}
        data-testid="jobs.progress"
      >
        {visible(row.progress ?? '')}
      </span>
    {:else if column === 'lease'}{#if row.holder}<LeaseLeft holder={row.holder} />{/if}
    {:else if column === 'reason'}
      {#if row.reason}<span class="t2" title={row.reason}>{REASONS[row.reason] ?? row.reason}</span>{/if}
    {:else if column === 'entered'}
      {#if row.finishedAt !== null}<span class="t2"><Moment at={row.finishedAt} ago /></span>{/if}
    {:else if column === 'error' && row.error}
      <p
        class={[`error ${row.state === 'failed' ? 'bad' : 't2'}`, { wraps: wraps(row, width) }]}
        title={visible(row.error)}
      >
        {visible(row.error)}
      </p>
    {/if}
  {/snippet}
  {#snippet nothing()}
    {#if pager.last?.missingCopies}<p><Sentence text={pager.last.missingCopies} /></p>
    {:else if isRemovedList}<p>
        {supports('addLog')
          ? 'The add log has no removed jobs.'
          : 'Unfinished and failed jobs that you remove with Onceover stay here for 7 days.'}
      </p>
    {:else if jobState === ''}<p>Jobs appear here when clients add them.</p>
    {:else}
      {#if NOTHING[jobState]}<p><Sentence text={NOTHING[jobState] ?? ''} /></p>{/if}
      <button class="btn" type="button" data-testid="jobs.showAll" onclick={() => setParams({ state: '' })}>
        Show all jobs
      </button>
    {/if}
  {/snippet}
  {#snippet drawer(open, close)}
    <JobDetails id={open} onclose={close} />
  {/snippet}
</ListScreen>
<JobBulkDialog ondone={() => (clearSelection += 1)} />

<style>
  .name {
    max-width: 120px;
  }
  .key {
    height: 20px;
  }
  .error {
    overflow: hidden;
    text-overflow: ellipsis;
  }
  .wraps {
    display: -webkit-box;
    white-space: normal;
    overflow-wrap: anywhere;
    -webkit-box-orient: vertical;
    -webkit-line-clamp: 2;
    line-clamp: 2;
  }
</style>

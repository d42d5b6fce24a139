<!-- @component The schedules: when each runs next, how often it ran, and what came of it. -->
<script lang="ts">
  import { untrack } from 'svelte';
  import type { ScheduleRow } from '../bindings/ScheduleRow';
  import type { SchedulesSort } from '../bindings/SchedulesSort';
  import type { SchedulesView } from '../bindings/SchedulesView';
  import Banner from '../components/Banner.svelte';
  import DataTable from '../components/DataTable.svelte';
  import Empty from '../components/Empty.svelte';
  import FilterBox from '../components/FilterBox.svelte';
  import Ident from '../components/Ident.svelte';
  import ListMenu from '../components/ListMenu.svelte';
  import Moment from '../components/Moment.svelte';
  import MoreMenu from '../components/MoreMenu.svelte';
  import QueueName from '../components/QueueName.svelte';
  import Sentence from '../components/Sentence.svelte';
  import Unknown from '../components/Unknown.svelte';
  import { copyText } from '../lib/actions';

  import { timeUntil } from '../lib/clock.svelte';
  import { ColumnChoice } from '../lib/columns.svelte';
  import { count, momentTitle, overdue, timeLeft, visible } from '../lib/format';
  import { queueWidth, quotedQueue } from '../lib/libraries.svelte';
  import { ask, followPulse, live, renewalPause } from '../lib/live.svelte';
  import { Pager } from '../lib/pager.svelte';
  import { plannedChange } from '../lib/plannedChange.svelte';
  import { isBullMq } from '../lib/queueId';
  import { go, joinKey, route, setParams } from '../lib/route.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
  import type { Column } from '../lib/table';
  import { monoWidth, textWidth } from '../lib/textWidth';

  const PAGE = 100;
  const hasOwnJobName = ({ name, jobName }: ScheduleRow) => ![name, 'default', '__default__', ''].includes(jobName);
  const SORTS: SchedulesSort[] = ['name', 'queue', 'next', 'executions'];
  const COLUMNS: Column<ScheduleRow>[] = [
    { id: 'name', label: 'Schedule', width: 140, grow: 1, max: 180, fit: (row) => monoWidth(row.name), sort: 'name' },
    {
      id: 'jobName',
      label: 'Job name',
      width: 90,
      max: 180,
      sparse: true,
      fit: (row) => (hasOwnJobName(row) ? textWidth(row.jobName) : 0),
    },
    { id: 'queue', label: 'Queue', width: 90, max: 150, fit: (row) => queueWidth(row.queue), sort: 'queue', drop: 2 },
    {
      id: 'when',
      label: 'Frequency',
      width: 150,
      grow: 2,
      max: 340,
      fit: (row) =>
        Math.max(textWidth(row.words), row.pattern ? monoWidth(row.pattern) + textWidth(` · ${row.zone}`) : 0),
    },
    { id: 'next', label: 'Next run', width: 104, sort: 'next' },
    {
      id: 'executions',
      label: 'Total runs',
      width: 100,
      sparse: true,
      fit: (row) => (row.executionsUnknown ? 0 : 1),
      sort: 'executions',
      drop: 4,
    },
    {
      id: 'last',
      label: 'Last run',
      width: 150,
      sparse: true,
      fit: (row) => (row.lastAt === null ? 0 : textWidth(row.last) + 168),
      drop: 3,
    },
    { id: 'actions', label: '', title: 'Actions', width: 44, fixed: true },
  ];

  const ACTIONS: RowAction<ScheduleRow>[] = [
    {
      id: 'job',
      label: 'Show last job',
      icon: 'jobs',
      hidden: (row) => row.lastJob === null,
      run: (row) => go('jobs', { open: row.lastJob ?? '' }),
    },
    {
      id: 'queue',
      label: 'Show jobs in queue',
      icon: 'queues',
      run: (row) => go('jobs', { queue: row.queue }),
    },
    {
      id: 'run',
      label: 'Run now…',
      icon: 'live',
      key: 'R',
      changes: true,
      needs: 'runSchedule',
      run: askToRun,
    },
    {
      id: 'delete',
      label: 'Delete…',
      icon: 'trash',
      key: 'Delete',
      danger: true,
      changes: true,
      run: askToDelete,
    },
  ];

  const pager = new Pager<ScheduleRow, SchedulesView>((after) =>
    ask({ type: 'schedules', filter, sort, reverse, after, limit: PAGE }),
  );
  const choice = new ColumnChoice('schedules');
  let table = $state<ReturnType<typeof DataTable<ScheduleRow>>>();
  let shown = { first: 0, last: 30 };
  let held = false;

  function askToDelete(row: ScheduleRow): void {
    const schedule = { queue: row.queue, name: row.name };
    plannedChange.pending = {
      title: `Delete schedule "${visible(row.name)}" of ${quotedQueue(row.queue)}`,
      verb: 'Delete schedule',
      danger: true,
      testid: 'schedules.delete.dialog',
      load: async () => [
        await ask({ type: 'deleteSchedulePreview', ...schedule }),
        { type: 'actOnSchedule', ...schedule, act: 'delete' },
      ],
    };
  }

  function askToRun(row: ScheduleRow): void {
    const schedule = { queue: row.queue, name: row.name };
    plannedChange.pending = {
      title: `Run ${visible(hasOwnJobName(row) ? row.jobName : row.name)} now?`,
      verb: 'Run now',
      danger: false,
      testid: 'schedules.run.dialog',
      load: async () => [await ask({ type: 'runSchedulePreview', ...schedule }), { type: 'runSchedule', ...schedule }],
    };
  }

  const params = $derived(route.place.params);
  const filter = $derived(params.q ?? '');
  const sort = $derived(SORTS.find((one) => one === params.sort) ?? 'name');
  const reverse = $derived(params.rev === '1');
  const view = $derived(pager.last);

  $effect(() => {
    void [filter, sort, reverse];
    untrack(() => {
      table?.scrollToTop();
      pager.reset();
    });
  });
  $effect(() => () => pager.end());
  const refresh = () => pager.refresh(shown.first, shown.last);
  followPulse(
    () => renewalPause(500, pager.tookMs),
    () => {
      if (!held) refresh();
    },
  );

  function toggleSort(next: string) {
    if (next !== sort) setParams({ sort: next === 'name' ? '' : next, rev: '' });
    else setParams({ rev: reverse ? '' : '1' });
  }

  function nextRun(row: ScheduleRow): string {
    if (row.finished) return 'finished';
    if (row.last === 'stopped') return 'stopped';
    if (!live.connected) return '?';
    const left = row.nextRun - timeUntil(row.nextRun);
    return left > 0 ? `in ${timeLeft(left)}` : overdue(-left);
  }
</script>

<div class="list">
  <div class="bar ruled">
    <h1>Schedules</h1>
    <FilterBox
      value={filter}
      placeholder="Filter by name, job or queue"
      testid="schedules.filter"
      problem={null}
      onchange={(q) => setParams({ q })}
    />
    <span class="grow"></span>
    <ListMenu testid="schedules" columns={COLUMNS} {choice} />
  </div>
  {#if pager.error && live.connected}
    <Banner kind="bad" testid="schedules.error">
      <span>Cannot load schedules. {pager.error.message}</span>
      <button class="btn" type="button" onclick={() => pager.reset()}>Retry</button>
    </Banner>
  {/if}
  {#if view?.note}<Banner kind="warn" testid="schedules.note"><span><Sentence text={view.note} /></span></Banner>{/if}
  <div class="under">
    <DataTable
      bind:this={table}
      label="Schedules"
      testid="schedules"
      columns={COLUMNS}
      rows={pager.rows}
      total={view?.total ?? 0}
      rowKey={(row) => joinKey(row.queue, row.name)}
      rowAttrs={(row) => ({
        'data-schedule': row.name,
        'data-queue': row.queue,
        'data-finished': String(row.finished),
      })}
      nameOf={(row) => `schedule ${row.name}`}
      actions={ACTIONS}
      {choice}
      rowHeight={48}
      ready={pager.ready}
      dimmed={!live.connected}
      {sort}
      {reverse}
      onsort={toggleSort}
      onview={(first, last) => (shown = { first, last })}
      onend={() => pager.grow()}
      onopen={(row) => go('jobs', row.lastJob === null ? { queue: row.queue } : { open: row.lastJob })}
      oncopy={(row) => void copyText(row.name, 'the name')}
      onhold={(now) => (held = now === 'pointing' || now === 'choosing')}
    >
      {#snippet cell(row, column, room)}
        {#if column === 'name'}<Ident text={row.name} {room} strong />
        {:else if column === 'jobName'}<span title={visible(row.jobName)}>{visible(row.jobName)}</span>
        {:else if column === 'queue'}<span class="t2"><QueueName id={row.queue} /></span>
        {:else if column === 'when'}
          <div class="cut" title={row.words}>{row.words}</div>
          {#if row.pattern}
            <div class="cut sub" title={row.ownZone ? `${row.zone} (broker time zone)` : row.zone}>
              <code>{row.pattern}</code>{row.zone && ` · ${row.zone}`}
            </div>
          {/if}
        {:else if column === 'next'}<span
            class={['num', { t3: row.finished, warn: row.last === 'stopped' }]}
            title={row.note ??
              (row.finished
                ? `Run limit reached. The schedule will be deleted: ${momentTitle(row.nextRun)}`
                : momentTitle(row.nextRun))}
          >
            {nextRun(row)}
          </span>
        {:else if column === 'executions' && row.executionsUnknown}<Unknown />
        {:else if column === 'executions'}<span class={['num', { t3: row.executions === 0 }]}>
            {count(row.executions)}{row.limit === null ? '' : ` of ${count(row.limit)}`}
          </span>
        {:else if column === 'last'}
          {#if row.lastAt !== null}
            <span class="pair">
              <Moment at={row.lastAt} ago />
              {#if row.last}<span class={['rejected', 'failed'].includes(row.last) ? 'warn' : 't2'}>
                  ({row.last}{#if row.lastJob && !isBullMq(row.queue)}{row.last === 'added' ? '' : ','} job <Ident
                      text={row.lastJob}
                      id
                      max={9}
                    />{/if})
                </span>{/if}
            </span>
          {/if}
        {:else if column === 'actions'}
          <MoreMenu testid="schedules" label="Actions for schedule {visible(row.name)}" actions={ACTIONS} {row} />
        {/if}
      {/snippet}
      {#snippet empty()}
        <Empty
          what="schedules"
          icon="stateDelayed"
          title="No schedules"
          filtered={filter !== ''}
          hidden={view?.all ?? 0}
          partial={view?.note !== undefined}
          onclear={() => setParams({ q: '' })}
        >
          <p>
            A schedule adds jobs at a fixed interval or according to a cron pattern. Create one from a client with <code>
              upsertJobScheduler
            </code>.
          </p>
        </Empty>
      {/snippet}
    </DataTable>
  </div>
</div>

<!-- @component The log of adds: every add that reached the broker, with what was decided and why. -->
<script lang="ts">
  import type { AddRow } from '../bindings/AddRow';
  import type { AddsChip } from '../bindings/AddsChip';
  import type { AddsPage } from '../bindings/AddsPage';
  import type { AddsQuery } from '../bindings/AddsQuery';
  import { ADD_ACTIONS, uncut, addName } from '../adds/addActions';
  import AddDetails from '../adds/AddDetails.svelte';
  import { extraHeight, isOrdinary, toneOf } from '../adds/decision';
  import DecisionCell from '../adds/DecisionCell.svelte';
  import ElsewhereNote from '../adds/ElsewhereNote.svelte';
  import GroupDetails from '../adds/GroupDetails.svelte';
  import NotRunNote from '../adds/NotRunNote.svelte';
  import { listedAdds } from '../adds/recovery.svelte';
  import Icon from '../components/Icon.svelte';
  import Ident from '../components/Ident.svelte';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import ListScreen from '../components/ListScreen.svelte';
  import Moment from '../components/Moment.svelte';
  import OnlyThis from '../components/OnlyThis.svelte';
  import QueueName from '../components/QueueName.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { supports } from '../lib/capabilities';
  import { brokerNow, minute } from '../lib/clock.svelte';
  import { openComposer } from '../lib/composer.svelte';
  import { address } from '../lib/broker';
  import { exportAdds } from '../lib/export';
  import { brief, bytes, clock, count, daysOf, momentTitle, visible } from '../lib/format';
  import { ADDS_FIELDS } from '../lib/filter';
  import { localQueues, queueWidth } from '../lib/libraries.svelte';
  import { listFilter } from '../lib/listFilter';
  import { ask, live } from '../lib/live.svelte';
  import { Pager } from '../lib/pager.svelte';
  import { queueLabel } from '../lib/queueId';
  import { exactlyOf, go, route, setParams } from '../lib/route.svelte';
  import { connectedSystem } from '../lib/system';
  import { KEY_WIDTH_MAX, type Column } from '../lib/table';
  import { monoWidth, sentenceWidth, textWidth } from '../lib/textWidth';
  import { CHIPS, STATUSES } from '../lib/words';
  import { settings } from '../lib/settings.svelte';

  const PAGE_ROWS = 50;
  /** The width of a group's count beside its key, in px. */
  const COUNT_PX = 56;
  const isGroup = (row: AddRow) => (row.group?.count ?? 0) > 1;
  const timeOf = (row: AddRow, now: number) => clock(row.at, now, settings.times === 'utc', false);
  const COLUMNS: Column<AddRow>[] = [
    { id: 'when', label: 'Time', width: 70, fit: (row) => timeOf(row, brokerNow()).length * 7 },
    {
      id: 'client',
      label: 'Client',
      width: 60,
      fit: (row) => textWidth(row.client),
      max: 170,
      sparse: true,
      drop: 6,
      off: true,
    },
    {
      id: 'queue',
      label: 'Queue',
      width: 64,
      fit: (row) => queueWidth(row.queue),
      max: 150,
      drop: 1,
      cutsOthersTo: 150,
    },
    { id: 'name', label: 'Job name', width: 76, fit: (row) => textWidth(row.name), max: 150, sparse: true, drop: 4 },
    {
      id: 'key',
      label: 'Key',
      width: 120,
      fit: (row) => monoWidth(row.idText) + (isGroup(row) ? COUNT_PX : 0),
      max: KEY_WIDTH_MAX,
    },
    {
      id: 'what',
      label: 'Decision',
      width: 236,
      fit: (row) => sentenceWidth(row.short) + 8,
      max: 288,
      wraps: true,
      grow: 1,
    },
    { id: 'status', label: 'Status', width: 108, drop: 2 },
    { id: 'decision', label: 'Decision type', width: 130, drop: 2, off: true },
    { id: 'job', label: 'Job', width: 84, drop: 3, off: true },
    { id: 'data', label: 'Payload', width: 130, grow: 1, drop: 5 },
    { id: 'size', label: 'Size', width: 76, align: 'right', drop: 7, off: true },
    { id: 'took', label: 'Latency', width: 76, align: 'right', drop: 8, off: true },
  ];

  /** The queue that the filter names, if it names one; else What if takes the one with the most adds. */
  const queueOf = (filter: string) =>
    /(?:^|\s)queue:=?("[^"]*"|[^\s,*]+)(?=\s|$)/.exec(filter)?.[1]?.replace(/^"|"$/g, '') ?? '';

  const took = (us: number) => (us < 1000 ? `${us}µs` : `${(us / 1000).toFixed(1)}ms`);
  let clearing = $state(false);
  const hasLog = $derived(supports('addLog'));
  const compact = $derived(settings.density === 'compact');
  const params = $derived(route.place.params);
  const filteredQueue = $derived.by(() => {
    const name = queueOf(params.q ?? '');
    return localQueues.rows.find((row) => queueLabel(row.name) === name)?.name ?? name;
  });
  const within = $derived(params.within ?? '');

  // Repeats are grouped while adds come faster than one can read, unless the user has chosen. The two limits lie apart,
  // so that the list does not switch to and fro.
  const GROUP_ABOVE_PER_S = 50;
  const SINGLE_BELOW_PER_S = 10;
  let storm = $state(false);
  $effect(() => {
    const rate = live.overview?.addsPerS ?? 0;
    if (rate > GROUP_ABOVE_PER_S) storm = true;
    else if (rate < SINGLE_BELOW_PER_S) storm = false;
  });
  /** The adds of a group can differ in their status. */
  const isByStatus = $derived(
    ['late', 'notRun', 'repeated', 'superseded'].includes(params.chip ?? '') || /\bstatus:/i.test(params.q ?? ''),
  );
  const grouped = $derived(!within && !isByStatus && (params.group === '1' || (params.group !== '0' && storm)));

  const idOf = (row: AddRow) => (row.group && row.group.count > 1 ? `g${row.group.firstSeq}` : String(row.seq));

  function exported(format: 'ndjson' | 'csv') {
    return exportAdds(
      { filter: listFilter(), exactly: exactlyOf(params), chip: (params.chip || 'all') as AddsChip },
      format,
    );
  }

  function query(after: string | null, limit: number): { type: 'adds' } & AddsQuery {
    const [first] = pager.rows;
    return {
      type: 'adds',
      ...listedAdds(),
      after,
      limit,
      since: first ? (first.group?.firstSeq ?? first.seq) : null,
      grouped,
      groupTicks: params.group !== '0',
    };
  }

  const pager: Pager<AddRow, AddsPage> = new Pager<AddRow, AddsPage>((after) => ask(query(after, PAGE_ROWS)));
  const page = $derived(pager.last);
  /** Where the day changes: the date, by the `seq` of the day's oldest row. */
  const days = $derived(daysOf(pager.rows, settings.times === 'utc'));
  const counts = $derived(page?.counts);
  /** These tabs appear only when a link leads to them. */
  const linkedTabs = $derived([
    { id: 'repeated', label: 'Repeated', n: counts?.statuses?.repeated },
    { id: 'superseded', label: 'Superseded', n: counts?.statuses?.superseded },
    { id: 'dataDiffers', label: 'Payload discarded', n: counts?.dataDiffers },
    { id: 'late', label: 'Late', n: counts?.late },
  ]);
  /** Without payloads, being late is all that a server can show about missing work. */
  const hasLateTab = $derived(!supports('duplicatePayloads') && !!counts?.late);
</script>

<ListScreen
  what="adds"
  label="Adds"
  {pager}
  everyMs={0}
  columns={COLUMNS.filter(({ id }) => (id !== 'name' || !params.open) && (id !== 'status' || params.chip !== 'notRun'))}
  placeholder="Filter by key or queue"
  icon="adds"
  emptyTitle="No adds yet"
  rowsAreGroups={grouped}
  fields={ADDS_FIELDS}
  chips={[
    { id: '', label: 'All', n: counts?.all },
    { id: 'collapsed', label: 'Deduplicated', n: counts?.collapsed },
    ...(supports('duplicatePayloads') ? [{ id: 'notRun', label: 'Not run', n: counts?.statuses?.notRun }] : []),
    ...linkedTabs.filter(({ id }) => id === params.chip || (id === 'late' && hasLateTab)),
    ...(hasLog ? [{ id: 'rejected', label: 'Rejected', n: counts?.rejected }] : []),
    ...(counts?.replays || params.chip === 'replays' ? [{ id: 'replays', label: 'Replays', n: counts?.replays }] : []),
    ...(counts?.mayRunTwice || params.chip === 'mayRunTwice'
      ? [{ id: 'mayRunTwice', label: 'May run twice', n: counts?.mayRunTwice }]
      : []),
  ]}
  question="{grouped} {within} {params.key} {params.job}"
  narrowing={['within', 'key', 'job']}
  rowKey={idOf}
  rowAttrs={(row) => ({
    'data-count': row.group && row.group.count > 1 ? row.group.count : undefined,
    'data-day': days.get(row.seq),
    'data-seq': row.seq,
    'data-key': row.idKind === 'none' || row.idKind === 'unknown' ? undefined : row.idText,
    'data-decision': row.decision ?? 'unknown',
    'data-status': row.status,
    'data-owner': row.jobId ?? undefined,
    'data-queue': row.queue,
  })}
  nameOf={addName}
  copies={(row) => [uncut(row).then(({ idText, jobId, seq }) => idText || jobId || String(seq)), 'the ID']}
  actions={ADD_ACTIONS}
  entries={!hasLog
    ? []
    : [
        ...(connectedSystem(filteredQueue) === 'bullmq'
          ? []
          : [
              {
                id: 'whatif',
                label: 'Test a rule',
                icon: 'rules' as const,
                run: () => go('whatif', { queue: filteredQueue }),
              },
            ]),
        { id: 'ndjson', label: 'Export as NDJSON', icon: 'download', run: () => void exported('ndjson') },
        { id: 'csv', label: 'Export as CSV', icon: 'download', run: () => void exported('csv') },
        ...(live.readOnly
          ? []
          : [{ id: 'clear', label: 'Clear log…', icon: 'trash' as const, danger: true, run: () => (clearing = true) }]),
      ]}
  toggle={!hasLog
    ? undefined
    : {
        id: 'group',
        label: 'Group similar adds',
        title: 'Combine adds with the same queue, key and decision within 10s into one row',
        on: grouped,
        set: (on) => setParams({ group: on ? '1' : '0' }),
      }}
  extraHeight={(row, widthOf) => (compact || widthOf('what') === 0 ? 0 : extraHeight(row, widthOf('what')))}
  gap={page?.gap}
  countNewer={async () => (await ask(query(null, 0))).newer}
>
  {#snippet beside()}
    <OnlyThis what="adds" />
    {#if within}
      <button
        class="btn"
        type="button"
        title="Show all adds"
        data-testid="adds.within"
        onclick={() => setParams({ within: '' })}
      >
        One group of adds <Icon name="close" size={12} />
      </button>
    {/if}
  {/snippet}
  {#snippet mark(row)}
    <span class="pair {isOrdinary(row) ? 't3' : `toned tone-${toneOf(row)}`}">
      <Icon name={CHIPS[row.chip].icon} size={16} />
    </span>
  {/snippet}
  {#snippet cell(row, column, width)}
    {#if column === 'when'}
      {#if settings.times === 'relative'}<span class="time"><Moment at={row.at} ago /></span>
      {:else}<span class="time" title={momentTitle(row.at)}>{timeOf(row, minute())}</span>{/if}
    {:else if column === 'key'}
      <div class={['pair key', { t2: isOrdinary(row) }]}>
        {#if row.idKind === 'none'}<span class="t3">No key</span>
        {:else if row.idKind === 'unknown'}<span class="t3">Unknown</span>
        {:else}<Ident text={row.idText} room={width - (isGroup(row) ? COUNT_PX : 0)} strong={!isOrdinary(row)} />{/if}
        {#if row.group && isGroup(row)}
          <span
            class="badge tone-gray push"
            title="{count(row.group.count)} {grouped ? 'adds within 10s' : 'adds of this schedule'}"
          >
            ×{brief(row.group.count)}
          </span>
        {/if}
      </div>
    {:else if column === 'what'}<DecisionCell {row} {width} {compact} />
    {:else if column === 'client'}<span class="t3" title={visible(row.client)}>{visible(row.client)}</span>
    {:else if column === 'queue'}<span class={{ t3: isOrdinary(row) }}><QueueName id={row.queue} /></span>
    {:else if column === 'name'}<span class={{ t3: isOrdinary(row) }} title={visible(row.name)}>
        {visible(row.name)}
      </span>
    {:else if column === 'decision'}<WordMark word={CHIPS[row.chip]} />
    {:else if column === 'status'}{#if row.status}<WordMark
          word={STATUSES[row.status]}
          quiet={!row.work?.isMissing}
        />{/if}
    {:else if column === 'job'}{#if row.jobId}<Ident text={row.jobId} id room={width} />{/if}
    {:else if column === 'size'}<span class="t2">{bytes(row.sizeBytes)}</span>
    {:else if column === 'took'}<span class="t2">{took(row.tookUs)}</span>
    {:else if column === 'data'}<code class="t3" title={row.dataPreview}>{row.dataPreview}</code>
    {/if}
  {/snippet}
  {#snippet notes()}<ElsewhereNote /><NotRunNote
      chip={params.chip ?? ''}
      counts={counts?.statuses}
      total={page?.total ?? 0}
    />{/snippet}
  {#snippet nothing()}
    {const overview = $derived(live.overview)}
    {#if !hasLog}
      <p>New adds appear here as they happen.</p>
    {:else if overview && overview.counts.adds + overview.counts.jobs + overview.counts.keys > 0}
      <p>The add log is empty. New adds will appear here.</p>
    {:else if overview?.otherLibraries}
      <p>{overview.otherLibraries} Only the adds of bunqueue, BullMQ and Bull appear here.</p>
    {:else}
      <p>Connect a client to <code>{address(overview)}</code> and add a job to see it here.</p>
    {/if}
    {#if hasLog && !live.readOnly}
      <div class="row-buttons">
        <button class="btn" type="button" onclick={() => go('start')}>Get started</button>
        <button
          class="btn"
          type="button"
          onclick={() => openComposer({ queue: 'emails', name: 'test', dataText: '{}' })}
        >
          Add a test job…
        </button>
      </div>
    {/if}
  {/snippet}
  {#snippet drawer(open, close)}
    {#if open.startsWith('g')}
      <GroupDetails group={Number(open.slice(1))} onclose={close} />
    {:else}
      <AddDetails seq={Number(open)} onclose={close} />
    {/if}
  {/snippet}
</ListScreen>
<ConfirmDialog
  bind:open={clearing}
  title="Clear the add log"
  verb="Clear log"
  testid="adds.clear"
  run={(send) => send({ type: 'clearLog' })}
>
  Deletes all logged decisions, the payloads stored for replay, the recorded runs and the records and copies of removed
  jobs, also from the database. Clients wait while its file is rewritten. Jobs, keys and backups are not changed, and
  BullMQ's event stream keeps its results and errors.
</ConfirmDialog>

<style>
  .time {
    color: var(--text3);
    font-size: 12px;
  }
  .key {
    height: 20px;
  }
</style>

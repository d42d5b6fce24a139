<!-- @component The log of adds: every add that reached the broker, with what was decided and why. -->
<script lang="ts">
  import type { AddRow } from '../bindings/AddRow';
  import type { AddsChip } from '../bindings/AddsChip';
  import type { AddsPage } from '../bindings/AddsPage';
  import type { AddsQuery } from '../bindings/AddsQuery';
  import ElsewhereNote from '../adds/ElsewhereNote.svelte';
  import WhatHappened from '../adds/WhatHappened.svelte';
  import { showAddAsCode } from '../code/remoteAdd.svelte';
  import Icon from '../components/Icon.svelte';
  import Ident from '../components/Ident.svelte';
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import ListScreen from '../components/ListScreen.svelte';
  import Moment from '../components/Moment.svelte';
  import OnlyThis from '../components/OnlyThis.svelte';
  import WordMark from '../components/WordMark.svelte';
  import { copyAsCode, replay, replayMany } from '../lib/actions';
  import { supports } from '../lib/capabilities';
  import { openComposer } from '../lib/composer.svelte';
  import { address } from '../lib/broker';
  import { exportAdds } from '../lib/export';
  import { brief, bytes, clock, count, daysOf, visible } from '../lib/format';
  import { ADDS_FIELDS } from '../lib/filter';
  import { ask, live } from '../lib/live.svelte';
  import { Pager } from '../lib/pager.svelte';
  import { exactlyOf, go, joinKey, route, setParams } from '../lib/route.svelte';
  import type { RowAction } from '../lib/rowActions.svelte';
  import type { Column } from '../lib/table';
  import { CHIPS } from '../lib/words';
  import { settings } from '../lib/settings.svelte';
  import { connectedSystem } from '../lib/system';
  import AddDrawer from './AddDrawer.svelte';
  import GroupDrawer from './GroupDrawer.svelte';

  const PAGE_ROWS = 100;
  const COLUMNS: Column[] = [
    { id: 'when', label: 'TIME / CLIENT', width: 126 },
    { id: 'key', label: 'KEY / QUEUE', width: 180, grow: 0.36 },
    { id: 'what', label: 'DECISION AND REASON', width: 200, grow: 1 },
    { id: 'client', label: 'CLIENT', width: 104, drop: 3, off: true },
    { id: 'queue', label: 'QUEUE', width: 110, drop: 4, off: true },
    { id: 'name', label: 'NAME', width: 110, drop: 5, off: true },
    { id: 'decision', label: 'DECISION', width: 140, drop: 1, off: true },
    { id: 'job', label: 'JOB', width: 84, drop: 2, off: true },
    { id: 'data', label: 'PAYLOAD', width: 150, grow: 0.4, drop: 6, off: true },
    { id: 'size', label: 'SIZE', width: 76, align: 'right', drop: 7, off: true },
    { id: 'took', label: 'LATENCY', width: 84, align: 'right', drop: 8, off: true },
  ];
  const ACTIONS: RowAction<AddRow>[] = [
    {
      id: 'edit',
      label: 'Edit and replay…',
      icon: 'return',
      key: 'E',
      changes: true,
      can: 'replay',
      run: (row) => void replay(row.seq),
    },
    {
      id: 'replay',
      label: 'Replay…',
      icon: 'return',
      key: 'R',
      changes: true,
      can: 'replay',
      run: (row) => void replay(row.seq, true),
    },
    {
      id: 'replayMany',
      label: 'Replay multiple times…',
      icon: 'return',
      key: 'Shift R',
      changes: true,
      can: 'replay',
      run: (row) => void replayMany(row.seq),
    },
    {
      id: 'code',
      label: 'Copy as code…',
      icon: 'copy',
      key: 'C',
      can: 'replay',
      run: (row) => void copyAsCode(row.seq),
    },
    {
      id: 'bullmqCode',
      label: 'Copy as code…',
      icon: 'copy',
      key: 'C',
      hidden: () => connectedSystem() !== 'bullmq',
      run: (row) => void showAddAsCode(row),
    },
    {
      id: 'whatif',
      label: 'Try a rule on this queue',
      icon: 'whatif',
      hidden: (row) => row.queue === '',
      run: (row) => go('whatif', { queue: row.queue }),
    },
    {
      id: 'showKey',
      label: 'Show key',
      icon: 'keys',
      key: 'O',
      hidden: (row) => !hasKey(row),
      run: (row) => void whole(row).then(({ queue, idText }) => go('keys', { open: joinKey(queue, idText) })),
    },
    {
      id: 'showJob',
      label: 'Show job',
      icon: 'jobs',
      hidden: (row) => row.jobId === null,
      run: (row) => void whole(row).then(({ jobId }) => jobId !== null && go('jobs', { open: jobId })),
    },
  ];

  /** The queue that the filter names, if it names one; else What if takes the one with the most adds. */
  const queueOf = (filter: string) =>
    /(?:^|\s)queue:=?("[^"]*"|[^\s,*]+)(?=\s|$)/.exec(filter)?.[1]?.replace(/^"|"$/g, '') ?? '';

  /** The row with its ids in full; the list cuts long ones. */
  const whole = async (row: AddRow) => (row.cut ? (await ask({ type: 'add', seq: row.seq })).row : row);
  const took = (us: number) => (us < 1000 ? `${us}µs` : `${(us / 1000).toFixed(1)}ms`);
  const hasKey = (row: AddRow) => row.idKind === 'key' || row.idKind === 'hash';
  let clearing = $state(false);
  const hasLog = $derived(supports('addLog'));
  const compact = $derived(settings.density === 'compact');
  const params = $derived(route.place.params);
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
  const grouped = $derived(!within && (params.group === '1' || (params.group !== '0' && storm)));

  const idOf = (row: AddRow) => (row.group && row.group.count > 1 ? `g${row.group.firstSeq}` : String(row.seq));

  function exported(format: 'ndjson' | 'csv') {
    return exportAdds(
      { filter: params.q ?? '', exactly: exactlyOf(params), chip: (params.chip || 'all') as AddsChip },
      format,
    );
  }

  function query(after: string | null, limit: number): { type: 'adds' } & AddsQuery {
    const chip = (params.chip || 'all') as AddsChip;
    const [first] = pager.rows;
    return {
      type: 'adds',
      filter: params.q ?? '',
      exactly: exactlyOf(params),
      chip,
      after,
      limit,
      since: first ? (first.group?.firstSeq ?? first.seq) : null,
      grouped,
      within: within ? Number(within) : null,
    };
  }

  const pager: Pager<AddRow, AddsPage> = new Pager<AddRow, AddsPage>((after) => ask(query(after, PAGE_ROWS)));
  const page = $derived(pager.last);
  /** Where the day changes: the date, by the `seq` of the day's oldest row. */
  const days = $derived(daysOf(pager.rows, settings.times === 'utc'));
  const counts = $derived(page?.counts);
</script>

<ListScreen
  what="adds"
  label="Adds"
  {pager}
  everyMs={0}
  columns={COLUMNS}
  placeholder="Filter, e.g. queue:orders"
  fields={ADDS_FIELDS}
  chips={[
    { id: '', label: 'All', n: counts?.all },
    { id: 'collapsed', label: 'Deduplicated', n: counts?.collapsed },
    ...(!hasLog
      ? []
      : [
          { id: 'rejected', label: 'Rejected', n: counts?.rejected },
          { id: 'dataDiffers', label: 'Payload discarded', n: counts?.dataDiffers },
          { id: 'replays', label: 'Replays', n: counts?.replays },
        ]),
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
    'data-decision': row.decision,
    'data-owner': row.jobId ?? undefined,
    'data-queue': row.queue,
  })}
  nameOf={(row) => `add #${row.seq}`}
  copies={async (row) => {
    const { idText, jobId, seq } = await whole(row);
    return [idText || jobId || String(seq), 'the ID'];
  }}
  actions={ACTIONS}
  entries={!hasLog
    ? []
    : [
        {
          id: 'whatif',
          label: 'Try a deduplication rule',
          icon: 'whatif',
          run: () => go('whatif', { queue: queueOf(params.q ?? '') }),
        },
        { id: 'ndjson', label: 'Export as NDJSON', icon: 'external', run: () => void exported('ndjson') },
        { id: 'csv', label: 'Export as CSV', icon: 'external', run: () => void exported('csv') },
        ...(live.readOnly
          ? []
          : [{ id: 'clear', label: 'Clear log…', icon: 'cross' as const, danger: true, run: () => (clearing = true) }]),
      ]}
  toggle={!hasLog
    ? undefined
    : {
        id: 'group',
        label: 'Group similar',
        title: 'Combine adds with the same queue, key and decision within 10s into one row',
        on: grouped,
        set: (on) => setParams({ group: on ? '1' : '0' }),
      }}
  rowHeight={compact ? 28 : 44}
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
        one group of adds <Icon name="close" size={12} />
      </button>
    {/if}
  {/snippet}
  {#snippet mark(row)}
    {#if row.warn && !compact}<span class="warn"><Icon name="warn" size={13} /></span>{/if}
  {/snippet}
  {#snippet cell(row, column)}
    {#if column === 'when'}
      <div class="cut t2"><Moment at={row.at} log /></div>
      {#if !compact}<div class="cut t3 below" title={visible(row.client)}>{visible(row.client)}</div>{/if}
    {:else if column === 'key'}
      <div class="pair">
        {#if row.idKind === 'none'}<span class="t3">no key</span>
        {:else if row.idKind === 'unknown'}<span class="t3">unknown</span>
        {:else}<Ident text={row.idText} strong />{/if}
        {#if row.group && row.group.count > 1}
          <b class="num times" title="{count(row.group.count)} adds within 10s">×{brief(row.group.count)}</b>
        {/if}
      </div>
      {#if !compact}
        {@const place = row.name ? `${row.queue} · ${visible(row.name)}` : row.queue}
        <div class="cut t3 below" title={place}>{place}</div>
      {/if}
    {:else if column === 'what'}<WhatHappened {row} {compact} />
    {:else if column === 'client'}<span class="t2" title={visible(row.client)}>{visible(row.client)}</span>
    {:else if column === 'queue'}<span title={row.queue}>{row.queue}</span>
    {:else if column === 'name'}<span title={visible(row.name)}>{visible(row.name)}</span>
    {:else if column === 'decision'}<WordMark word={CHIPS[row.chip]} />
    {:else if column === 'job'}{#if row.jobId}<Ident text={row.jobId} id />{/if}
    {:else if column === 'size'}<span class="t2">{bytes(row.sizeBytes)}</span>
    {:else if column === 'took'}<span class="t2">{took(row.tookUs)}</span>
    {:else if column === 'data'}<code class="t3" title={row.dataPreview}>{row.dataPreview}</code>
    {/if}
  {/snippet}
  {#snippet notes()}<ElsewhereNote />{/snippet}
  {#snippet nothing()}
    {@const overview = live.overview}
    {#if !hasLog}
      <p>No adds yet. New adds appear here as they happen.</p>
    {:else if overview && overview.counts.adds > 0}
      <p>The add log was cleared. Jobs and keys were not changed. New adds will appear here.</p>
    {:else if overview && overview.counts.jobs + overview.counts.keys > 0}
      <p>
        No adds since the broker started at {clock(overview.startedAt, overview.now, settings.times === 'utc', false)}.
        The add log is saved only on a clean shutdown. Jobs and keys are always saved.
      </p>
    {:else}
      <p>No adds yet. Connect a client to <code>{address(overview)}</code> and add a job to see it here.</p>
    {/if}
    {#if supports('addJobs')}
      <div class="gap row-buttons center">
        <button class="btn primary" type="button" onclick={() => go('start')}>Get started</button>
        <button
          class="btn"
          type="button"
          onclick={() => openComposer({ queue: 'emails', name: 'test', dataText: '{}' })}
        >
          Add a test job
        </button>
        <button class="btn" type="button" onclick={() => go('playground')}>Open Playground</button>
      </div>
    {/if}
  {/snippet}
  {#snippet drawer(open, grab, close)}
    {#if open.startsWith('g')}
      <GroupDrawer group={Number(open.slice(1))} {grab} onclose={close} />
    {:else}
      <AddDrawer seq={Number(open)} {grab} actions={ACTIONS} onclose={close} />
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
  Deletes all logged decisions and the payloads stored for replay. Jobs, keys and queues are not changed.
</ConfirmDialog>

<style>
  .times {
    margin-left: auto;
  }
  .below {
    font-size: 12px;
  }
  .center {
    justify-content: center;
  }
</style>

<!-- @component The keys that are held: which, for how long, by whom, and how much they absorbed. -->
<script lang="ts">
  import type { ReleasedKey } from '../bindings/ReleasedKey';
  import type { KeyRow } from '../bindings/KeyRow';
  import type { KeysChip } from '../bindings/KeysChip';
  import type { KeysPage } from '../bindings/KeysPage';
  import type { KeysSort } from '../bindings/KeysSort';
  import Icon from '../components/Icon.svelte';
  import Ident from '../components/Ident.svelte';
  import ListScreen from '../components/ListScreen.svelte';
  import Sentence from '../components/Sentence.svelte';
  import StuckKeys from '../components/StuckKeys.svelte';
  import Moment from '../components/Moment.svelte';
  import TimeLeft from '../components/TimeLeft.svelte';
  import WordMark from '../components/WordMark.svelte';
  import JobBulkDialog from '../jobs/JobBulkDialog.svelte';
  import KeyBulkDialog from '../keys/KeyBulkDialog.svelte';
  import { actionsFor, byOwnerState, idOf } from '../keys/keyActions.svelte';
  import WhyAnswers from '../keys/WhyAnswers.svelte';
  import { supports } from '../lib/capabilities';
  import { openComposer } from '../lib/composer.svelte';
  import { count, visible } from '../lib/format';
  import { KEYS_FIELDS } from '../lib/filter';
  import { ask, live } from '../lib/live.svelte';
  import { Pager } from '../lib/pager.svelte';
  import { here } from '../lib/places.svelte';
  import { go, route } from '../lib/route.svelte';
  import type { Column } from '../lib/table';
  import { CHIPS, SEVERITY_COLOR, STATES, STRATEGIES } from '../lib/words';
  import KeyDrawer from './KeyDrawer.svelte';

  const PAGE_ROWS = 100;
  const COLUMNS: Column[] = [
    { id: 'mark', label: '', title: 'Needs attention', width: 32, fixed: true },
    { id: 'key', label: 'KEY', width: 104, grow: 1, sort: 'key' },
    { id: 'queue', label: 'QUEUE', width: 88, grow: 0.35, sort: 'queue', drop: 2 },
    { id: 'left', label: 'TIME LEFT', width: 108, sort: 'timeLeft' },
    { id: 'owner', label: 'OWNER', width: 162, grow: 0.9, sort: 'owner' },
    { id: 'collapsed', label: 'DUPLICATES', width: 106, align: 'right', sort: 'collapsed' },
    { id: 'last', label: 'LAST DECISION', width: 178, grow: 0.6, sort: 'lastDecision', drop: 1 },
    { id: 'strategy', label: 'STRATEGY', width: 92, sort: 'strategy', off: true, drop: 3 },
    {
      id: 'age',
      label: 'AGE',
      title: 'How long the current owner has held the key',
      width: 76,
      sort: 'age',
      off: true,
      drop: 4,
    },
    { id: 'generation', label: 'GENERATION', width: 92, align: 'right', off: true, drop: 7 },
    { id: 'extended', label: 'EXTENDED', width: 84, align: 'right', sort: 'extended', off: true, drop: 5 },
    { id: 'replaced', label: 'REPLACED', width: 84, align: 'right', sort: 'replaced', off: true, drop: 6 },
    { id: 'client', label: 'CLIENT', title: 'Client that sent the last add', width: 110, off: true, drop: 8 },
  ];
  /** At a place elsewhere, where the last decision is not kept with the key, and a sentence tells what holds it. */
  const ELSEWHERE = ['mark', 'key', 'queue', 'holder', 'left', 'collapsed', 'strategy', 'age', 'extended', 'replaced'];
  const HOLDER: Column = { id: 'holder', label: 'STATUS', width: 248, grow: 1.6, sort: 'owner' };
  /** Wider than on the local broker, to fit "never expires". */
  const REMOTE_LEFT: Column = { id: 'left', label: 'TIME LEFT', width: 140, sort: 'timeLeft' };
  const hasAlerts = $derived(supports('keyAlerts'));
  const columns = $derived(
    !hasAlerts
      ? ELSEWHERE.map((id) => [REMOTE_LEFT, ...COLUMNS].find((column) => column.id === id) ?? HOLDER)
      : COLUMNS,
  );
  const params = $derived(route.place.params);
  const chip = $derived((params.chip || 'all') as KeysChip);

  let clearSelection = $state(0);

  const pager: Pager<KeyRow, KeysPage> = new Pager<KeyRow, KeysPage>((after) =>
    ask({
      type: 'keys',
      filter: params.q ?? '',
      chip,
      sort: (params.sort || 'attention') as KeysSort,
      reverse: params.rev === '1',
      after,
      limit: PAGE_ROWS,
    }),
  );
  const counts = $derived(pager.last?.counts);
  const actions = $derived(actionsFor(chip === 'jobIds'));

  const isRetained = (row: KeyRow) => row.kind === 'jobId' && route.place.at !== undefined;

  function reasonOf(row: KeyRow, page: KeysPage): string | undefined {
    const isIt = (key: ReleasedKey) =>
      key.key === row.key && key.queue === row.queue && key.generation === row.generation;
    return page.ended.find(isIt)?.reason;
  }
</script>

<ListScreen
  what="keys"
  label="Keys"
  {pager}
  question={String(clearSelection)}
  everyMs={500}
  {columns}
  placeholder="Filter, e.g. key:user-*"
  fields={KEYS_FIELDS}
  chips={[
    { id: '', label: 'All', n: counts?.all },
    // A remote connection has no other alerts, so there the two chips would be the same.
    { id: hasAlerts ? 'stuck' : 'attention', label: 'Stuck', n: counts?.stuck, icon: 'warn', warn: true },
    ...(hasAlerts ? [{ id: 'attention', label: 'Alerts', n: counts?.attention, warn: true }] : []),
    { id: 'expiring', label: 'Expiring soon', n: counts?.expiring },
    { id: 'noTtl', label: 'No TTL', n: counts?.noTtl },
    ...(hasAlerts ? [{ id: 'hot', label: 'Many duplicates', n: counts?.hot }] : []),
    { id: 'jobIds', label: 'Job IDs', n: counts?.jobIds },
  ]}
  chipsWidth={hasAlerts ? 1_000 : 900}
  rowKey={idOf}
  rowAttrs={(row) => ({
    'data-key': row.key,
    'data-kind': row.kind,
    'data-queue': row.queue,
    'data-owner': row.ownerId,
    'data-state': row.ownerState,
    'data-generation': row.generation,
    'data-decision': row.lastDecision?.decision,
    'data-attention': row.attention.map((a) => a.code).join(' ') || undefined,
  })}
  nameOf={(row) => `key ${row.key}`}
  copies={(row) => [row.key, 'the key']}
  {actions}
  describe={byOwnerState}
  sortDefault="attention"
  {reasonOf}
  ticking
>
  {#snippet notes()}
    <StuckKeys />
    <WhyAnswers filter={params.q ?? ''} isListEmpty={pager.rows.length === 0} />
  {/snippet}
  {#snippet cell(row, column, _width, ended)}
    {#if column === 'mark'}
      {@const worst = row.attention[0]}
      {#if worst}
        <span style:color="var(--{SEVERITY_COLOR[worst.severity]})" title={worst.title}>
          <Icon name={worst.severity === 'info' ? 'info' : 'warn'} /><span class="sr">{worst.title}</span>
        </span>
      {/if}
    {:else if column === 'key' && row.kind === 'jobId' && chip !== 'jobIds'}
      <span class="pair"><Ident text={row.key} strong /><span class="tag t3">job ID</span></span>
    {:else if column === 'left' && isRetained(row) && !ended}<span class={row.stuck ? 'bad' : 't2'}>until removed</span>
    {:else if column === 'key'}<Ident text={row.kind === 'hash' ? `hash:${row.key}` : row.key} strong />
    {:else if column === 'queue'}<span class="t2" title={row.queue}>{row.queue}</span>
    {:else if column === 'left'}{#if ended}<span class="t2" data-testid="keys.ended">{ended}</span>{:else}<TimeLeft
          expiresAt={row.expiresAt}
          ttlMs={row.ttlMs}
          held={row.ownerId !== ''}
          stuck={row.stuck}
        />{/if}
    {:else if column === 'holder'}<span title={row.holder}
        ><span class={row.stuck ? 'bad' : 't2'}><Sentence text={row.holder ?? ''} /></span></span
      >
    {:else if column === 'owner'}
      <span class="pair"
        ><span class="t2"><Ident text={row.ownerId} id max={9} /></span><WordMark word={STATES[row.ownerState]} /></span
      >
    {:else if column === 'collapsed' && row.collapsed === 0 && here()}
      <span class="t3" title="The server does not count duplicates, and Onceover has not seen any">none seen</span>
    {:else if column === 'collapsed'}
      <span title={row.dataDiffers > 0 ? `${count(row.dataDiffers)} with a different payload` : undefined}
        >{count(row.collapsed)}</span
      >
    {:else if column === 'strategy'}<span class="t2">{STRATEGIES[row.strategy]}</span>
    {:else if column === 'age'}<span class="t2"
        >{#if row.registeredAt !== null}<Moment at={row.registeredAt} />{/if}</span
      >
    {:else if column === 'generation'}<span class="t2">{row.generation}</span>
    {:else if column === 'extended'}{count(row.extended)}
    {:else if column === 'replaced'}{count(row.replaced)}
    {:else if column === 'client'}<span class="t2" title={visible(row.lastDecision?.client ?? '')}
        >{visible(row.lastDecision?.client ?? '')}</span
      >
    {:else if column === 'last'}
      {#if row.lastDecision}
        <span class="pair" title="by {visible(row.lastDecision.client)}">
          <WordMark word={CHIPS[row.lastDecision.chip]} />
          <span class="t3"><Moment at={row.lastDecision.at} ago /></span>
        </span>
      {/if}
    {/if}
  {/snippet}
  {#snippet nothing()}
    {#if chip === 'jobIds' && route.place.at}
      <p>No retained job is known to have blocked an add. To check one job ID, type it into the filter.</p>
    {:else if chip === 'jobIds'}
      <p>
        No custom job IDs are in use. An ID appears here when a job is added with <code>jobId</code> and remains until the
        job finishes.
      </p>
    {:else if route.place.at}
      <p>{live.overview?.place?.pass.text ?? 'Scanning for keys…'}</p>
    {:else}
      <p>
        No keys are held. Keys appear when you add jobs with <code>deduplication</code>. A key is held until its TTL
        expires. Without a TTL, it is held until its job finishes. You can also release it yourself.
      </p>
      <div class="gap row-buttons center">
        <button
          class="btn primary"
          type="button"
          onclick={() =>
            openComposer({ queue: 'sync', name: 'test', dataText: '{}', dedupId: 'my-key', ttlMs: 60_000 })}
        >
          Add a job with a key
        </button>
        <button class="btn" type="button" onclick={() => go('playground')}>Open Playground</button>
      </div>
    {/if}
  {/snippet}
  {#snippet drawer(open, grab, close)}
    <KeyDrawer joined={open} {grab} onclose={close} />
  {/snippet}
</ListScreen>
<KeyBulkDialog ondone={() => (clearSelection += 1)} />
<JobBulkDialog ondone={() => (clearSelection += 1)} />

<style>
  .tag {
    flex: none;
    font-size: 11px;
  }
  .center {
    justify-content: center;
  }
</style>

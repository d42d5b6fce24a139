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
  import QueueName from '../components/QueueName.svelte';
  import StuckKeys from '../components/StuckKeys.svelte';
  import Moment from '../components/Moment.svelte';
  import TimeLeft from '../components/TimeLeft.svelte';
  import JobBulkDialog from '../jobs/JobBulkDialog.svelte';
  import KeyBulkDialog from '../keys/KeyBulkDialog.svelte';
  import { actionsFor, byOwnerState, idOf, keyName } from '../keys/keyActions.svelte';
  import KeyDetails from '../keys/KeyDetails.svelte';
  import { isRetained, markOf, ownerText, sectionOf, warningOf } from '../keys/keyStatus';
  import ReleasedKeys from '../keys/ReleasedKeys.svelte';
  import WhyAnswers from '../keys/WhyAnswers.svelte';
  import { supports } from '../lib/capabilities';
  import { openComposer } from '../lib/composer.svelte';
  import { capitalized, count, visible } from '../lib/format';
  import { KEYS_FIELDS } from '../lib/filter';
  import { queueWidth } from '../lib/libraries.svelte';
  import { listFilter } from '../lib/listFilter';
  import { ask, live } from '../lib/live.svelte';
  import { Pager } from '../lib/pager.svelte';
  import { here } from '../lib/places.svelte';
  import { go, route } from '../lib/route.svelte';
  import type { Column } from '../lib/table';
  import { lineCount, monoWidth, plainText, sentenceWidth } from '../lib/textWidth';
  import { CHIPS, strategyName } from '../lib/words';
  import QueueDialogs from '../queues/QueueDialogs.svelte';

  const PAGE_ROWS = 100;
  /** How often an unchanged list is reloaded, in seconds. Time alone changes its counts and alerts. */
  const RELOAD_EVERY_S = 10;
  /** Sizes in px: a further line of the owner, a warning below it, and the "job ID" tag. */
  const [LINE_PX, WARNING_PX, TAG_PX] = [20, 18, 44];
  const keyText = (row: KeyRow) => (row.kind === 'hash' ? `hash:${row.key}` : row.key);
  const isTagged = (row: KeyRow) => row.kind === 'jobId' && chip !== 'jobIds' && !isGrouped;
  const COLUMNS: Column<KeyRow>[] = [
    {
      id: 'key',
      label: 'Key or job ID',
      width: 130,
      fit: (row) => monoWidth(keyText(row)) + (isTagged(row) ? TAG_PX : 0),
      max: 300,
      grow: 1,
      sort: 'key',
    },
    {
      id: 'queue',
      label: 'Queue',
      width: 68,
      fit: (row) => queueWidth(row.queue),
      max: 150,
      grow: 0.3,
      sort: 'queue',
      drop: 2,
    },
    {
      id: 'owner',
      label: 'Owner',
      width: 180,
      fit: (row) => Math.max(sentenceWidth(ownerText(row)), sentenceWidth(warningOf(row))),
      max: 210,
      wraps: true,
      grow: 1,
      sort: 'owner',
    },
    { id: 'left', label: 'Expires', width: 100, sort: 'timeLeft' },
    { id: 'collapsed', label: 'Duplicates', width: 88, align: 'right', sort: 'collapsed', drop: 1 },
    { id: 'last', label: 'Last decision', width: 190, align: 'right', sort: 'lastDecision', drop: 3 },
    { id: 'strategy', label: 'Strategy', width: 128, sort: 'strategy', off: true, drop: 4 },
    {
      id: 'age',
      label: 'Age',
      title: 'How long the current owner has held the key',
      width: 76,
      sort: 'age',
      off: true,
      drop: 4,
    },
    { id: 'generation', label: 'Generation', width: 84, align: 'right', off: true, drop: 7 },
    { id: 'extended', label: 'Extended', width: 84, align: 'right', sort: 'extended', off: true, drop: 5 },
    { id: 'replaced', label: 'Replaced', width: 84, align: 'right', sort: 'replaced', off: true, drop: 6 },
    { id: 'client', label: 'Client', title: 'Client that sent the last add', width: 130, off: true, drop: 8 },
  ];
  /** Remote servers do not report these. */
  const LOCAL_ONLY = ['last', 'generation', 'client'];
  /** Tabs that appear only when the URL selects them. */
  const LINKED_TABS: Partial<Record<KeysChip, string>> = {
    expiring: 'Expiring soon',
    noTtl: 'No TTL',
    hot: 'Many duplicates',
  };
  const hasAlerts = $derived(supports('keyAlerts'));
  const columns = $derived(COLUMNS.filter((column) => hasAlerts || !LOCAL_ONLY.includes(column.id)));
  const params = $derived(route.place.params);
  const chip = $derived((params.chip || 'all') as KeysChip);

  const isGrouped = $derived(!params.sort && !params.rev);

  let clearSelection = $state(0);
  /** The rows that even the smallest window shows. */
  const ROWS_IN_SIGHT = 5;
  let answers = $state<{ hasFound: () => boolean }>();

  const pager: Pager<KeyRow, KeysPage> = new Pager<KeyRow, KeysPage>((after) =>
    ask({
      type: 'keys',
      filter: listFilter(),
      chip,
      sort: (params.sort || 'attention') as KeysSort,
      reverse: params.rev === '1',
      after,
      limit: PAGE_ROWS,
    }),
  );
  const counts = $derived(pager.last?.counts);
  /** On a remote connection, the tab has the same count as the banner. */
  const stuck = $derived(hasAlerts ? counts?.stuck : counts && (live.overview?.place?.stuck?.keys ?? 0));
  const actions = $derived(actionsFor(chip === 'jobIds'));

  function isDue(now: number): boolean {
    const connection = live.overview?.place;
    // A remote server's visible keys are reread only when the list is requested.
    if (connection && !connection.idle) return true;
    const hasExpired = pager.rows.some((row) => row.expiresAt !== null && row.expiresAt <= now);
    const hasEnded = (pager.last?.ended.length ?? 0) > 0;
    return hasExpired || hasEnded || Math.floor(now / 1000) % RELOAD_EVERY_S === 0;
  }

  function extraHeight(row: KeyRow, width: number): number {
    return width === 0 ? 0 : (lineCount(ownerText(row), width) - 1) * LINE_PX + (warningOf(row) ? WARNING_PX : 0);
  }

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
  placeholder="Filter by key or queue"
  icon="keys"
  emptyTitle={chip === 'jobIds' ? 'No job IDs' : 'No keys'}
  explainsTabs={chip === 'jobIds'}
  isFoundInNotes={answers?.hasFound() ?? false}
  fields={KEYS_FIELDS}
  chips={[
    { id: '', label: 'All', n: counts?.all },
    // A remote connection has no other alerts, so there the two chips would be the same.
    { id: hasAlerts || chip === 'stuck' ? 'stuck' : 'attention', label: 'Stuck', n: stuck, warn: true },
    ...(hasAlerts ? [{ id: 'attention', label: 'Warnings', n: counts?.attention }] : []),
    { id: 'jobIds', label: 'Job IDs', n: counts?.jobIds },
    ...(LINKED_TABS[chip] ? [{ id: chip, label: LINKED_TABS[chip], n: counts?.[chip] }] : []),
  ]}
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
  nameOf={keyName}
  copies={(row) => [row.key, 'the key']}
  {actions}
  describe={byOwnerState}
  sortDefault="attention"
  {reasonOf}
  {isDue}
  sectionOf={isGrouped ? sectionOf : undefined}
  extraHeight={(row, widthOf) => extraHeight(row, widthOf('owner'))}
>
  {#snippet primary()}{/snippet}
  {#snippet notes()}
    <StuckKeys />
    <ReleasedKeys />
    <WhyAnswers bind:this={answers} filter={params.q ?? ''} firstRows={pager.rows.slice(0, ROWS_IN_SIGHT).map(idOf)} />
  {/snippet}
  {#snippet mark(row)}
    {const { icon, tone } = $derived(markOf(row))}
    {const title = $derived(plainText(row.attention[0]?.title ?? ''))}
    <span class="pair {tone === 'gray' ? 't3' : `toned tone-${tone}`}">
      <Icon name={icon} size={16} />{#if title}<span class="sr">{title}</span>{/if}
    </span>
  {/snippet}
  {#snippet cell(row, column, width, ended)}
    {#if column === 'key'}
      <span class="pair key">
        <Ident text={keyText(row)} room={width - (isTagged(row) ? TAG_PX : 0)} strong />
        {#if isTagged(row)}<span class="sub">job ID</span>{/if}
      </span>
    {:else if column === 'queue'}<span class="t2"><QueueName id={row.queue} /></span>
    {:else if column === 'left'}
      {#if ended}<!-- The owner's cell says why. -->
      {:else if isRetained(row) && !row.stuck}<span class="hstack t3"><Icon name="stateGone" size={16} />Never</span>
      {:else}<TimeLeft
          expiresAt={row.expiresAt}
          ttlMs={row.ttlMs}
          isMinimum={row.ttlIsMinimum}
          held={row.ownerId !== ''}
          stuck={row.stuck}
        />{/if}
    {:else if column === 'owner' && ended}<span class="t2" data-testid="keys.ended">{ended}</span>
    {:else if column === 'owner'}
      {const warning = $derived(warningOf(row))}
      <p class="t2 owner" title={plainText(row.holder ?? row.attention[0]?.title ?? '') || undefined}>
        {plainText(ownerText(row))}
      </p>
      {#if warning}<p class="warn cut warning" title={plainText(warning)}>{plainText(warning)}</p>{/if}
    {:else if column === 'collapsed' && row.collapsed === 0 && here()}
      <span class="t3" title="The server does not count duplicates, and Onceover has not seen any">None seen</span>
    {:else if column === 'collapsed'}
      <span
        class={{ t3: row.collapsed === 0 }}
        title={row.dataDiffers > 0 ? `${count(row.dataDiffers)} with a different payload` : undefined}
      >
        {count(row.collapsed)}
      </span>
    {:else if column === 'strategy'}<span class="t2">{strategyName(row.strategy)}</span>
    {:else if column === 'age'}<span class="t2">
        {#if row.registeredAt !== null}<Moment at={row.registeredAt} />{/if}
      </span>
    {:else if column === 'generation'}<span class="t2">{row.generation}</span>
    {:else if column === 'extended'}{count(row.extended)}
    {:else if column === 'replaced'}{count(row.replaced)}
    {:else if column === 'client'}<span class="t2" title={visible(row.lastDecision?.client ?? '')}>
        {visible(row.lastDecision?.client ?? '')}
      </span>
    {:else if column === 'last'}
      {#if row.lastDecision}
        <span class="t3" title="By {visible(row.lastDecision.client)}">
          {capitalized(CHIPS[row.lastDecision.chip].text)}
          <Moment at={row.lastDecision.at} ago />
        </span>
      {/if}
    {/if}
  {/snippet}
  {#snippet nothing()}
    {#if chip === 'jobIds' && route.place.at}
      <p>No adds are known to have been blocked by a finished job. To check one job ID, type it into the filter.</p>
    {:else if chip === 'jobIds'}
      <p>
        An ID appears here when a job is added with <code>jobId</code> and remains until the job finishes.
        {#if live.overview?.redis.queues}A BullMQ job ID appears once its finished job has blocked an add.{/if}
      </p>
    {:else if route.place.at}
      <p>{live.overview?.place?.pass.text ?? 'Scanning for keys…'}</p>
    {:else}
      <p>
        Keys appear when you add jobs with <code>deduplication</code>. A key is held until its TTL expires. Without a
        TTL, it is held until its job finishes. You can also release it yourself.
      </p>
      <div class="row-buttons">
        <button
          class="btn"
          type="button"
          onclick={() =>
            openComposer({ queue: 'sync', name: 'test', dataText: '{}', dedupId: 'my-key', ttlMs: 60_000 })}
        >
          Add a job with a key…
        </button>
        <button class="btn" type="button" onclick={() => go('playground')}>Open Playground</button>
      </div>
    {/if}
  {/snippet}
  {#snippet drawer(open, close)}
    <KeyDetails joined={open} onclose={close} />
  {/snippet}
</ListScreen>
<KeyBulkDialog ondone={() => (clearSelection += 1)} />
<QueueDialogs />
<JobBulkDialog ondone={() => (clearSelection += 1)} />

<style>
  .key {
    height: 20px;
  }
  .owner {
    white-space: normal;
    overflow-wrap: anywhere;
  }
  .warning {
    font-size: 12px;
    line-height: 18px;
  }
</style>

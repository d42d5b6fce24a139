<!-- @component Search or run a command. Text that is no command can be looked up as a job id or as a filter. -->
<script lang="ts">
  import { Command, Dialog } from 'bits-ui';
  import type { JobRow } from '../bindings/JobRow';
  import { openConnectionDialog } from '../connections/dialog.svelte';
  import { idOf, openWith } from '../keys/keyActions.svelte';
  import { rowsOf } from '../keys/why';
  import { hasScreen, supports } from '../lib/capabilities';
  import { paletteCommands, type PaletteCommand } from '../lib/commands';
  import { count, visible } from '../lib/format';
  import { localQueues, queueBadge, queueText, quotedQueue } from '../lib/libraries.svelte';
  import { focusList } from '../lib/listFocus';
  import { ask, live } from '../lib/live.svelte';
  import { places } from '../lib/places.svelte';
  import { isBullMq, queueLabel } from '../lib/queueId';
  import { go, quoted, route } from '../lib/route.svelte';
  import { STATES } from '../lib/words';
  import Icon from './Icon.svelte';
  import Sentence from './Sentence.svelte';

  let { open = $bindable(false), onshortcuts }: { open?: boolean; onshortcuts: () => void } = $props();

  let text = $state('');
  const LOOK_AFTER_MS = 120;
  const FOUND_MAX = 5;
  /** In further BullMQ queues, only "Search jobs" finds a job ID. */
  const JOB_LOOKUPS_MAX = 20;

  const isAddress = $derived(places.allowed && /\b(https?|rediss?|bunqueues?|unix):\/\//i.test(text));
  /** An address with credentials is neither repeated in the list nor sent to the current server as a search. */
  const query = $derived(/:\/\/.*(@|token=|password=)/i.test(text) ? '' : text.trim());
  const commands = $derived(open ? paletteCommands(onshortcuts) : []);

  /** What the broker has that is called so: asked for a moment after the last letter. */
  let found = $state.raw<Found[]>([]);
  /** Lists that can be searched for the text, those with something in them first. */
  let searches = $state.raw<Search[]>([]);
  let queues = Promise.resolve<string[]>([]);
  let asked = 0;
  let hasNavigated = false;
  let timer: ReturnType<typeof setTimeout> | undefined;

  interface Search {
    id: 'jobs' | 'adds' | 'keys';
    label: string;
    /** How many rows match; absent until that is known. */
    n?: string;
  }
  const SEARCHES: Search[] = [
    { id: 'jobs', label: 'Search jobs for' },
    { id: 'adds', label: 'Search adds for' },
    { id: 'keys', label: 'Search keys for' },
  ];

  interface Found {
    id: string;
    kind: string;
    name: string;
    hint: string;
    run: () => void;
  }

  $effect(() => {
    const wanted = query;
    clearTimeout(timer);
    asked += 1;
    searches = SEARCHES;
    if (!open || wanted === '') {
      found = [];
      return;
    }
    const mine = asked;
    timer = setTimeout(() => {
      void look(wanted, mine);
      void countAll(wanted, mine);
    }, LOOK_AFTER_MS);
  });

  $effect(() => {
    if (!open) return;
    queues = ask({ type: 'queues' }).then(
      (view) => view.rows.map((row) => row.name),
      () => [],
    );
  });

  async function countAll(wanted: string, mine: number) {
    const [filter, after] = [quoted(wanted), null];
    const jobs = ask({ type: 'jobs', queue: null, state: null, filter, exactly: null, after, limit: 0 });
    const adds = !hasScreen('adds')
      ? null
      : ask({
          type: 'adds',
          filter,
          exactly: null,
          chip: 'all',
          after,
          limit: 0,
          since: null,
          grouped: false,
          within: null,
        });
    const keys = ask({ type: 'keys', filter, chip: 'all', sort: 'timeLeft', reverse: false, after, limit: 0 });
    const counts = await Promise.all([
      jobs.then((page) => ({ n: page.total, all: page.counted })),
      adds?.then((page) => ({ n: page.total, all: !page.note })) ?? { n: 0, all: true },
      keys.then((page) => ({ n: page.total, all: true })),
    ]).catch(() => null);
    if (mine !== asked || !counts) return;
    const named = SEARCHES.map((search, i) => ({ ...search, ...counts[i]! }));
    const order = [...named].sort((one, other) => Number(other.n > 0 || !other.all) - Number(one.n > 0 || !one.all));
    searches = order.map(({ id, label, n, all }) => ({ id, label, n: `${count(n)}${all ? '' : ' or more'}` }));
  }

  /** Finds jobs by their ID. Each BullMQ queue numbers its own, so there can be several. */
  async function findJobs(id: string): Promise<JobRow[]> {
    const inQueues = localQueues.rows
      .filter(({ name }) => isBullMq(name))
      .slice(0, JOB_LOOKUPS_MAX)
      .map(({ name }) => `${name.replace(/[%/]/g, encodeURIComponent)}/${id}`);
    const jobs = await Promise.all([id, ...inQueues].map((one) => ask({ type: 'job', id: one }).catch(() => null)));
    return jobs.flatMap((job) => job?.row ?? []);
  }

  async function look(wanted: string, mine: number) {
    const keysQuery = { filter: `key:*${quoted(wanted)}*`, chip: 'all', sort: 'attention', reverse: false } as const;
    const [jobs, keys, why, names] = await Promise.all([
      findJobs(wanted),
      ask({ type: 'keys', ...keysQuery, after: null, limit: FOUND_MAX }).catch(() => null),
      ask({ type: 'why', queue: null, key: wanted }).catch(() => null),
      queues,
    ]);
    if (mine !== asked) return;
    const named = names
      .filter((name) => queueLabel(name).toLowerCase().includes(wanted.toLowerCase()))
      .slice(0, FOUND_MAX);
    found = [
      ...jobs.map((row) => ({
        id: `job ${row.id}`,
        kind: 'Job',
        name: wanted,
        hint: `${STATES[row.state].text} in ${quotedQueue(row.queue)}`,
        run: () => go('jobs', { open: row.id }),
      })),
      ...named.map((name) => ({
        id: `queue ${name}`,
        kind: 'Queue',
        name: queueLabel(name),
        hint: queueBadge(name),
        run: () => go('jobs', { queue: name }),
      })),
      ...(keys?.rows ?? []).map((row) => ({
        id: `key ${idOf(row)}`,
        kind: row.kind === 'jobId' ? 'Job ID' : 'Key',
        name: row.key,
        hint: `in ${quotedQueue(row.queue)}`,
        run: () => go('keys', { open: idOf(row) }),
      })),
      ...(why?.answers ?? []).flatMap((answer) =>
        rowsOf(answer).map(({ diagnosis, id }) => ({
          id: `why ${id}`,
          kind: 'Explain adds with',
          name: wanted,
          hint: `${diagnosis.title} · ${queueText(answer.queue)}`,
          run: () => go('keys', { q: quoted(wanted), open: id }),
        })),
      ),
      ...(live.canAct && supports('release') ? (keys?.rows ?? []) : [])
        .filter((row) => row.kind !== 'jobId')
        .map((row) => ({
          id: `release ${row.queue} ${row.key}`,
          kind: 'Release key…',
          name: row.key,
          hint: `in ${quotedQueue(row.queue)}`,
          run: () => openWith(row, 'release'),
        })),
    ];
  }

  /** Like `run`, with the text as it stands now: closing empties it. */
  function runWith(entry: (wanted: string) => void) {
    const wanted = text.trim();
    run(() => entry(wanted));
  }

  function run(entry: () => void) {
    open = false;
    text = '';
    const before = route.place;
    entry();
    hasNavigated = route.place !== before;
  }

  /** After a navigation, the focus goes to the new list instead of back to where it was. */
  function restoreFocus(event: Event) {
    if (!hasNavigated) return;
    hasNavigated = false;
    event.preventDefault();
    focusList();
  }
</script>

{#snippet command({ id, label, detail, hint, tone, reason, run: action }: PaletteCommand)}
  <Command.Item
    class="palette-item"
    value="{label} {detail ?? ''}"
    disabled={reason !== null}
    data-testid={reason === null ? 'palette.item' : 'palette.unavailable'}
    data-key={id}
    onSelect={() => run(action)}
  >
    <span class={['hstack', { t3: reason !== null }]}>
      {#if tone}<i class="dot tone-{tone}"></i>{/if}
      <span class="cut">
        {visible(label)}
        {#if detail}<span class="t3">· {visible(detail)}</span>{/if}
      </span>
    </span>
    {#if reason !== null}<span class="sub reason"><Sentence text={reason} /></span>
    {:else if hint}<kbd>{hint}</kbd>{/if}
  </Command.Item>
{/snippet}

<Dialog.Root bind:open onOpenChange={(now) => !now && (text = '')}>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content class="popup palette-box" data-testid="palette" onCloseAutoFocus={restoreFocus}>
      <Dialog.Title class="sr">Search or run a command</Dialog.Title>
      <Command.Root label="Commands" loop>
        <div class="search hstack t3">
          <Icon name="search" size={16} />
          <Command.Input
            class="palette-input"
            placeholder="Command, connection, queue, job ID or key"
            data-testid="palette.input"
            bind:value={text}
          />
        </div>
        <Command.List class="palette-list" tabindex={0}>
          <Command.Viewport>
            {#if isAddress}
              <Command.Item
                forceMount
                class="palette-item"
                value="connect"
                data-testid="palette.visit"
                onSelect={() => runWith(openConnectionDialog)}
              >
                Connect to this server…
              </Command.Item>
            {/if}
            {#each found as item (item.id)}
              <Command.Item
                forceMount
                class="palette-item"
                value={item.id}
                data-testid="palette.found"
                data-kind={item.kind}
                onSelect={() => run(item.run)}
              >
                <span class="cut">{item.kind} <code>{visible(item.name)}</code></span><span class="t3">
                  {item.hint}
                </span>
              </Command.Item>
            {/each}
            <!-- An unavailable command is listed only when it is searched for, to give the reason. -->
            {#each commands.filter(({ reason }) => reason === null || query) as entry (entry.id)}
              {@render command(entry)}
            {/each}
            {#if query}
              {#each searches.filter(({ id }) => hasScreen(id)) as search (search.id)}
                <Command.Item
                  forceMount
                  class="palette-item"
                  value="{search.id} {text.trim()}"
                  data-testid="palette.search"
                  data-key={search.id}
                  onSelect={() => runWith((wanted) => go(search.id, { q: quoted(wanted) }))}
                >
                  <span class="cut">{search.label} <code>{visible(text.trim())}</code></span>
                  <span class="t3 num">{search.n ?? ''}</span>
                </Command.Item>
              {/each}
            {/if}
          </Command.Viewport>
        </Command.List>
      </Command.Root>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  :global(.palette-box) {
    position: fixed;
    top: 72px;
    left: 50%;
    width: min(560px, calc(100vw - 32px));
    transform: translateX(-50%);
    overflow: hidden;
  }
  .search {
    padding: 0 var(--s4);
    border-bottom: 1px solid var(--line);
  }
  .reason {
    flex: 0 1 55%;
    text-align: right;
  }
  :global(.palette-input) {
    width: 100%;
    height: 44px;
    padding: 0;
    border: 0;
    color: var(--text);
    background: none;
    outline: none;
  }
  :global(.palette-input:focus-visible) {
    outline: none;
  }
  :global(.palette-list) {
    max-height: min(420px, calc(100vh - 160px));
    overflow: auto;
    padding: 6px;
  }
  :global(.palette-item) {
    display: flex;
    align-items: center;
    justify-content: space-between;
    gap: 12px;
    padding: 6px 10px;
    border-radius: 6px;
    cursor: default;
  }
  :global(.palette-item[data-selected]) {
    background: var(--sel);
  }
</style>

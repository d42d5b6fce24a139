<!-- @component Search or run a command. Text that is no command can be looked up as a job id or as a filter. -->
<script lang="ts">
  import { Command, Dialog } from 'bits-ui';
  import { idOf, openWith } from '../keys/keyActions.svelte';
  import { rowsOf } from '../keys/why';
  import { copyText } from '../lib/actions';
  import { supports } from '../lib/capabilities';
  import { composer, openComposer } from '../lib/composer.svelte';
  import { attention } from '../lib/attention.svelte';
  import { count, visible, type TimesMode } from '../lib/format';
  import { ask, live } from '../lib/live.svelte';
  import { goHome, places } from '../lib/places.svelte';
  import { go, goAt, quoted, route } from '../lib/route.svelte';
  import { focused } from '../lib/rowActions.svelte';
  import { setSetting, settings, TIMES_LABEL, type Density, type Theme } from '../lib/settings.svelte';
  import { connectedSystem } from '../lib/system';
  import { STATES } from '../lib/words';
  import { toasts } from '../lib/toasts.svelte';
  import { address } from '../lib/broker';
  import { isLink, visitLink } from '../platform';

  let { open = $bindable(false), onshortcuts }: { open?: boolean; onshortcuts: () => void } = $props();

  interface Entry {
    id: string;
    label: string;
    hint: string;
    run: () => void;
  }

  let text = $state('');
  const LOOK_AFTER_MS = 120;
  const FOUND_MAX = 5;
  const themes: Theme[] = ['system', 'dark', 'light'];
  const densities: Density[] = ['normal', 'compact'];
  const times = Object.keys(TIMES_LABEL) as TimesMode[];
  const entries: Entry[] = [
    { id: 'adds', label: 'Adds', hint: 'G A', run: () => go('adds') },
    { id: 'keys', label: 'Keys', hint: 'G K', run: () => go('keys') },
    { id: 'jobs', label: 'Jobs', hint: 'G J', run: () => go('jobs') },
    { id: 'queues', label: 'Queues', hint: 'G Q', run: () => go('queues') },
    { id: 'schedules', label: 'Schedules', hint: 'G S', run: () => go('schedules') },
    { id: 'clients', label: 'Clients', hint: 'G C', run: () => go('clients') },
    { id: 'history', label: 'History and alerts', hint: 'G H', run: () => go('history') },
    { id: 'whatif', label: 'What if: try a deduplication rule', hint: 'G W', run: () => go('whatif') },
    { id: 'playground', label: 'Playground', hint: 'G P', run: () => go('playground') },
    { id: 'start', label: 'Start: connect a client', hint: '', run: () => go('start') },
    { id: 'settings', label: 'Settings', hint: 'Ctrl ,', run: () => go('settings') },
    { id: 'attention', label: 'Deduplication alerts', hint: '!', run: () => (attention.open = true) },
    { id: 'failed', label: 'Failed jobs', hint: '', run: () => go('jobs', { state: 'failed' }) },
    { id: 'add', label: 'Add job', hint: 'N', run: () => openComposer() },
    // A replay's draft refers to the local add log, so it cannot be continued on another connection.
    {
      id: 'code',
      label: 'Write an add as code',
      hint: '',
      run: () => openComposer(composer.draft.origin === null ? undefined : {}),
    },
    { id: 'copy', label: 'Copy address', hint: '', run: () => void copyText(address(live.overview), 'the address') },
    { id: 'pause', label: 'Pause or resume live updates', hint: 'L', run: () => live.setPaused(!live.paused) },
    ...themes.map((theme) => ({
      id: `theme-${theme}`,
      label: `Theme: ${theme}`,
      hint: '',
      run: () => setSetting('theme', theme),
    })),
    ...densities.map((density) => ({
      id: `density-${density}`,
      label: `Rows: ${density}`,
      hint: '',
      run: () => setSetting('density', density),
    })),
    ...times.map((mode) => ({
      id: `times-${mode}`,
      label: `Times: ${TIMES_LABEL[mode]}`,
      hint: '',
      run: () => setSetting('times', mode),
    })),
    {
      id: 'singleKeys',
      label: 'Toggle single-key shortcuts',
      hint: '',
      run: () => setSetting('singleKeys', !settings.singleKeys),
    },
    { id: 'elsewhere', label: 'Connect to a server…', hint: 'Ctrl O', run: () => goAt('', 'connect') },
    { id: 'home', label: 'Back to local broker', hint: '', run: () => goHome() },
    { id: 'shortcuts', label: 'Keyboard shortcuts', hint: '?', run: () => onshortcuts() },
  ];
  /** What only the own broker has. */
  const AT_HOME = ['clients', 'start', 'copy'];
  const offered = $derived(
    entries.filter(({ id }) => {
      if (id === 'elsewhere') return places.allowed;
      if (id === 'add') return supports('addJobs');
      if (id === 'code') return !supports('addJobs') && connectedSystem() !== null;
      if (id === 'attention') return supports('keyAlerts');
      return id === 'home' ? route.place.at !== undefined : !route.place.at || !AT_HOME.includes(id);
    }),
  );

  /** What the broker has that is called so: asked for a moment after the last letter. */
  let found = $state.raw<Found[]>([]);
  /** Lists that can be searched for the text, those with something in them first. */
  let searches = $state.raw<Search[]>([]);
  let queues: string[] = [];
  let asked = 0;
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
    const wanted = text.trim();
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
    void ask({ type: 'queues' }).then(
      (view) => (queues = view.rows.map((row) => row.name)),
      () => (queues = []),
    );
  });

  async function countAll(wanted: string, mine: number) {
    const [filter, after] = [quoted(wanted), null];
    const jobs = ask({ type: 'jobs', queue: null, state: null, filter, exactly: null, after, limit: 0 });
    const adds = ask({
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
      adds.then((page) => ({ n: page.total, all: !page.note })),
      keys.then((page) => ({ n: page.total, all: true })),
    ]).catch(() => null);
    if (mine !== asked || !counts) return;
    const named = SEARCHES.map((search, i) => ({ ...search, ...counts[i]! }));
    const order = [...named].sort((one, other) => Number(other.n > 0 || !other.all) - Number(one.n > 0 || !one.all));
    searches = order.map(({ id, label, n, all }) => ({ id, label, n: `${count(n)}${all ? '' : ' or more'}` }));
  }

  async function look(wanted: string, mine: number) {
    const keysQuery = { filter: `key:*${quoted(wanted)}*`, chip: 'all', sort: 'attention', reverse: false } as const;
    const [job, keys, why] = await Promise.all([
      ask({ type: 'job', id: wanted }).catch(() => null),
      ask({ type: 'keys', ...keysQuery, after: null, limit: FOUND_MAX }).catch(() => null),
      ask({ type: 'why', queue: null, key: wanted }).catch(() => null),
    ]);
    if (mine !== asked) return;
    const named = queues.filter((name) => name.toLowerCase().includes(wanted.toLowerCase())).slice(0, FOUND_MAX);
    found = [
      ...(job
        ? [
            {
              id: 'job',
              kind: 'Job',
              name: wanted,
              hint: `${STATES[job.row.state].text} in ${job.row.queue}`,
              run: () => go('jobs', { open: wanted }),
            },
          ]
        : []),
      ...named.map((name) => ({
        id: `queue ${name}`,
        kind: 'Queue',
        name,
        hint: '',
        run: () => go('jobs', { queue: name }),
      })),
      ...(keys?.rows ?? []).map((row) => ({
        id: `key ${idOf(row)}`,
        kind: row.kind === 'jobId' ? 'Job ID' : 'Key',
        name: row.key,
        hint: `in ${row.queue}`,
        run: () => go('keys', { open: idOf(row) }),
      })),
      ...(why?.answers ?? []).flatMap((answer) =>
        rowsOf(answer).map(({ diagnosis, id }) => ({
          id: `why ${id}`,
          kind: 'Explain adds with',
          name: wanted,
          hint: `${diagnosis.title} · ${answer.queue}`,
          run: () => go('keys', { q: quoted(wanted), open: id }),
        })),
      ),
      ...(live.canAct ? (keys?.rows ?? []) : [])
        .filter((row) => row.kind !== 'jobId')
        .map((row) => ({
          id: `release ${row.queue} ${row.key}`,
          kind: 'Release key…',
          name: row.key,
          hint: `in ${row.queue}`,
          run: () => openWith(row, 'release'),
        })),
    ];
  }

  /** Without the token. */
  const placeOf = (link: string) => link.trim().replace(/[/?#]*#.*$/, '');

  async function visit(link: string) {
    await visitLink(link).catch((reason: unknown) => toasts.error((reason as Error).message));
  }

  /** Like `run`, with the text as it stands now: closing empties it. */
  function runWith(entry: (wanted: string) => void) {
    const wanted = text.trim();
    run(() => entry(wanted));
  }

  function run(entry: () => void) {
    open = false;
    text = '';
    entry();
  }
</script>

<Dialog.Root bind:open onOpenChange={(now) => !now && (text = '')}>
  <Dialog.Portal>
    <Dialog.Overlay class="overlay" />
    <Dialog.Content class="popup palette-box" data-testid="palette">
      <Dialog.Title class="sr">Search or run a command</Dialog.Title>
      <Command.Root label="Commands" loop>
        <Command.Input
          class="palette-input"
          placeholder="Command, job ID, key…"
          data-testid="palette.input"
          bind:value={text}
        />
        <Command.List class="palette-list" tabindex={0}>
          <Command.Viewport>
            {#each focused.actions() as action (action.id)}
              <Command.Item
                class="palette-item"
                value="{action.label} {focused.what}"
                data-testid="palette.item"
                data-key="row.{action.id}"
                onSelect={() => run(action.run)}
              >
                <span class="cut">{action.label} <span class="t2">{visible(focused.what)}</span></span>
                <kbd class="t3">{action.key}</kbd>
              </Command.Item>
            {/each}
            {#if isLink(text)}
              <Command.Item
                forceMount
                class="palette-item"
                value="visit"
                data-testid="palette.visit"
                onSelect={() => runWith((link) => void visit(link))}
              >
                <span class="cut">Open the Onceover server at <code>{visible(placeOf(text))}</code></span>
                <span class="t3">with the link's permissions</span>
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
                <span class="cut">{item.kind} <code>{visible(item.name)}</code></span><span class="t3">{item.hint}</span
                >
              </Command.Item>
            {/each}
            {#each offered as entry (entry.id)}
              <Command.Item
                class="palette-item"
                value={entry.label}
                data-testid="palette.item"
                data-key={entry.id}
                onSelect={() => run(entry.run)}
              >
                <span>{entry.label}</span><kbd class="t3">{entry.hint}</kbd>
              </Command.Item>
            {/each}
            {#if text.trim()}
              {#each searches as search (search.id)}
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
  :global(.palette-input) {
    width: 100%;
    height: 40px;
    padding: 0 14px;
    border: 0;
    border-bottom: 1px solid var(--line);
    background: none;
    outline: none;
  }
  :global(.palette-input:focus-visible) {
    outline: none;
  }
  :global(.palette-input::placeholder) {
    color: var(--text3);
    opacity: 1;
  }
  :global(.palette-list) {
    max-height: min(420px, calc(100vh - 160px));
    overflow: auto;
    padding: 6px;
  }
  :global(.palette-item) {
    display: flex;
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

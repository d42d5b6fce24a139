<!-- @component The navigation: one level, with counts. -->
<script lang="ts">
  import { MediaQuery } from 'svelte/reactivity';
  import type { QueuesView } from '../bindings/QueuesView';
  import { hasScreen, SCREEN_LABELS } from '../lib/capabilities';
  import { Detail } from '../lib/detail.svelte';
  import { brief, count } from '../lib/format';
  import type { IconName } from '../lib/icons';
  import { localQueues, queueTerm } from '../lib/libraries.svelte';
  import { ask, live } from '../lib/live.svelte';
  import { incompleteNote } from '../lib/places.svelte';
  import { formatPlace, go, route, setParams, type Screen } from '../lib/route.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import Icon from './Icon.svelte';
  import QueueName from './QueueName.svelte';

  const counts = $derived(live.overview?.counts);
  interface Entry {
    screen: Screen;
    icon: IconName;
    n?: number | undefined;
  }
  const all = $derived<Entry[]>([
    { screen: 'adds', icon: 'adds', n: counts?.logged },
    { screen: 'keys', icon: 'keys', n: counts?.keys },
    { screen: 'jobs', icon: 'jobs', n: counts?.jobs },
    { screen: 'queues', icon: 'queues', n: counts?.queues },
    // Another place is asked for them only when they are shown.
    {
      screen: 'schedules',
      icon: 'stateDelayed',
      n: live.overview?.place ? undefined : counts?.schedules,
    },
    { screen: 'clients', icon: 'clients', n: counts?.clients },
    { screen: 'history', icon: 'history' },
    { screen: 'whatif', icon: 'rules' },
    { screen: 'playground', icon: 'playground' },
    { screen: 'start', icon: 'start' },
    { screen: 'settings', icon: 'settings' },
  ]);
  const showsRules = $derived(route.place.screen === 'whatif' || localQueues.rows.some((row) => row.rule));
  const entries = $derived(all.filter(({ screen }) => hasScreen(screen) && (screen !== 'whatif' || showsRules)));
  const firstAtBottom = $derived(entries.find(({ screen }) => screen === 'start' || screen === 'settings'));
  const narrowWindow = new MediaQuery('max-width: 1099px');
  const collapsed = $derived(settings.navCollapsed || narrowWindow.current);

  /** With more queues than this, the Queues screen is the way to find one. */
  const QUEUES_MAX = 100;
  const QUEUE_TERM = /(^| )queue:(=?"[^"]*"|\S*)/g;
  const queues = new Detail<QueuesView>();
  const screen = $derived(route.place.screen);
  const params = $derived(route.place.params);
  const queueCount = $derived(counts?.queues ?? 0);
  const bullMqCount = $derived(live.home?.redis.queues);
  const at = $derived(route.place.at);
  const hasQueues = $derived(
    !collapsed && ['adds', 'keys', 'jobs'].includes(screen) && queueCount > 1 && queueCount <= QUEUES_MAX,
  );
  $effect(() => {
    void [queueCount, bullMqCount, screen];
    if (at ? hasQueues : queueCount > 0) void queues.load(() => ask({ type: 'queues' }), false);
    else queues.clear();
  });
  $effect(() => {
    localQueues.rows = at ? [] : (queues.value?.rows ?? []);
  });

  const isSelected = (queue: string) => params.queue === queue || ` ${params.q} `.includes(` ${queueTerm(queue)} `);

  /** Limits the list to a queue, or removes that limit. The tab and the rest of the filter are kept. */
  function toggleQueue(name: string) {
    const queue = isSelected(name) ? '' : name;
    const q = (params.q ?? '').replace(QUEUE_TERM, '').trim();
    const filter: Record<string, string> =
      screen === 'jobs' ? { q, queue } : { q: `${queue && queueTerm(queue)} ${q}`.trim() };
    setParams({ ...filter, open: '', key: '', job: '' }, true);
  }

  /** The number of jobs is the sum over the queues. */
  const isIncomplete = (screen: Screen) => incompleteNote(screen === 'jobs' ? 'queues' : screen) !== undefined;
</script>

<nav aria-label="Screens" class={{ collapsed }}>
  {#each entries as entry (entry.screen)}
    {#if entry === firstAtBottom && hasQueues}
      <div class="queues" role="group" aria-label="Filter by queue">
        {#each queues.value?.rows ?? [] as { name } (name)}
          <button
            class={['hstack queue', { on: isSelected(name) }]}
            type="button"
            aria-pressed={isSelected(name)}
            data-testid="nav.queue"
            data-queue={name}
            onclick={() => toggleQueue(name)}
          >
            <span class="cut"><QueueName id={name} /></span>
          </button>
        {/each}
      </div>
    {/if}
    <a
      class={{ on: route.place.screen === entry.screen, bottom: entry === firstAtBottom }}
      href={formatPlace({ ...route.place, screen: entry.screen, params: {} })}
      aria-current={route.place.screen === entry.screen ? 'page' : undefined}
      title={collapsed ? SCREEN_LABELS[entry.screen] : undefined}
      data-testid="nav.{entry.screen}"
      onclick={(event) => {
        if (event.ctrlKey || event.metaKey || event.shiftKey) return;
        event.preventDefault();
        go(entry.screen);
      }}
    >
      <Icon name={entry.icon} size={16} />
      {#if !collapsed}
        <span class="label">{SCREEN_LABELS[entry.screen]}</span>
        {#if entry.n !== undefined && isIncomplete(entry.screen)}
          <small class="num" title="The total is unknown">{entry.n > 0 ? `${brief(entry.n)}+` : '?'}</small>
        {:else if entry.n !== undefined}<small class="num" title={count(entry.n)}>{brief(entry.n)}</small>{/if}
      {:else}<span class="sr">{SCREEN_LABELS[entry.screen]}</span>{/if}
    </a>
  {/each}
  {#if !narrowWindow.current}<button
      class="btn ghost fold"
      type="button"
      aria-label={settings.navCollapsed ? 'Expand sidebar' : 'Collapse sidebar'}
      title={settings.navCollapsed ? 'Expand sidebar' : 'Collapse sidebar'}
      data-testid="nav.fold"
      onclick={() => setSetting('navCollapsed', !settings.navCollapsed)}
    >
      <Icon name="nav" size={16} />
    </button>{/if}
</nav>

<style>
  nav {
    display: flex;
    flex-direction: column;
    gap: 2px;
    min-width: 0;
    padding: 1px var(--s2);
    overflow: hidden auto;
  }
  a {
    flex: none;
    display: flex;
    align-items: center;
    gap: 10px;
    height: 30px;
    padding: 0 10px;
    border-radius: var(--r2);
    color: var(--text2);
    font-weight: 500;
  }
  .queues {
    min-height: 60px;
    margin-top: var(--s2);
    padding: var(--s2) 1px;
    border-top: 1px solid var(--line);
    overflow: hidden auto;
  }
  .queue {
    width: 100%;
    height: 26px;
    padding: 0 9px;
    border: 0;
    border-radius: var(--r2);
    background: none;
    color: var(--text2);
    text-align: left;
    cursor: pointer;
  }
  .queue:hover,
  a:hover {
    background: var(--hover);
    text-decoration: none;
  }
  .queue.on,
  a.on {
    background: var(--raised);
    box-shadow:
      0 0 0 1px var(--line),
      var(--shadow1);
    color: var(--text);
  }
  a.on > :global(svg) {
    color: var(--accent);
  }
  a.bottom {
    margin-top: auto;
  }
  .label {
    flex: 1;
  }
  small {
    color: var(--text3);
    font-size: 12px;
    font-weight: 400;
  }
  .fold {
    align-self: flex-start;
    padding: 0 9px;
    color: var(--text3);
  }
</style>

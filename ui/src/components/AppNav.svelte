<!-- @component The navigation: one level, with counts. -->
<script lang="ts">
  import { brief, count } from '../lib/format';
  import type { IconName } from '../lib/icons';
  import { live } from '../lib/live.svelte';
  import { incompleteNote } from '../lib/places.svelte';
  import { formatPlace, go, route, type Screen } from '../lib/route.svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import Icon from './Icon.svelte';

  const counts = $derived(live.overview?.counts);
  interface Entry {
    screen: Screen;
    label: string;
    icon: IconName;
    n?: number | undefined;
  }
  /** What a place elsewhere cannot answer is left out. */
  const isHere = ({ screen }: Entry) =>
    !route.place.at ||
    ['history', 'playground', 'settings'].includes(screen) ||
    (live.overview?.place?.lists ?? ['keys']).some((list) => list === screen);
  const all = $derived<Entry[]>([
    { screen: 'adds', label: 'Adds', icon: 'adds', n: counts?.logged },
    { screen: 'keys', label: 'Keys', icon: 'keys', n: counts?.keys },
    { screen: 'jobs', label: 'Jobs', icon: 'jobs', n: counts?.jobs },
    { screen: 'queues', label: 'Queues', icon: 'queues', n: counts?.queues },
    // Another place is asked for them only when they are shown.
    {
      screen: 'schedules',
      label: 'Schedules',
      icon: 'stateDelayed',
      n: live.overview?.place ? undefined : counts?.schedules,
    },
    { screen: 'clients', label: 'Clients', icon: 'clients', n: counts?.clients },
    { screen: 'history', label: 'History', icon: 'history' },
    { screen: 'whatif', label: 'What if', icon: 'whatif' },
    { screen: 'playground', label: 'Playground', icon: 'playground' },
    { screen: 'start', label: 'Start', icon: 'start' },
    { screen: 'settings', label: 'Settings', icon: 'settings' },
  ]);
  const entries = $derived(all.filter(isHere));

  /** The number of jobs is the sum over the queues. */
  const isIncomplete = (screen: Screen) => incompleteNote(screen === 'jobs' ? 'queues' : screen) !== undefined;
</script>

<nav aria-label="Screens">
  {#each entries as entry (entry.screen)}
    <a
      class:on={route.place.screen === entry.screen}
      class:apart={entry.screen === 'start'}
      href={formatPlace({ ...route.place, screen: entry.screen, params: {} })}
      aria-current={route.place.screen === entry.screen ? 'page' : undefined}
      title={settings.navCollapsed ? entry.label : undefined}
      data-testid="nav.{entry.screen}"
      onclick={(event) => {
        if (event.ctrlKey || event.metaKey || event.shiftKey) return;
        event.preventDefault();
        go(entry.screen);
      }}
    >
      <Icon name={entry.icon} size={15} />
      {#if !settings.navCollapsed}
        <span class="label">{entry.label}</span>
        {#if entry.n !== undefined && isIncomplete(entry.screen)}
          <small class="num" title="The total is unknown">{entry.n > 0 ? `${brief(entry.n)}+` : '?'}</small>
        {:else if entry.n !== undefined}<small class="num" title={count(entry.n)}>{brief(entry.n)}</small>{/if}
      {:else}<span class="sr">{entry.label}</span>{/if}
    </a>
  {/each}
  <button
    class="btn bare fold"
    type="button"
    aria-label={settings.navCollapsed ? 'Expand sidebar' : 'Collapse sidebar'}
    title={settings.navCollapsed ? 'Expand sidebar' : 'Collapse sidebar'}
    data-testid="nav.fold"
    onclick={() => setSetting('navCollapsed', !settings.navCollapsed)}
  >
    <Icon name="nav" />
  </button>
</nav>

<style>
  nav {
    display: flex;
    flex-direction: column;
    gap: 2px;
    min-width: 0;
    overflow: hidden auto;
    padding: 8px;
    border-right: 1px solid var(--line);
    background: var(--bg1);
  }
  a {
    display: flex;
    align-items: center;
    gap: 9px;
    min-height: 30px;
    padding: 0 8px;
    border-radius: 6px;
    color: var(--text2);
  }
  a:hover {
    background: var(--bg2);
    text-decoration: none;
  }
  a.on {
    background: var(--sel);
    color: var(--text);
    font-weight: 600;
  }
  a.apart {
    margin-top: 12px;
  }
  .label {
    flex: 1;
  }
  small {
    font-size: 11px;
    font-weight: 400;
    color: var(--text3);
  }
  a.on small {
    color: var(--text2);
  }
  .fold {
    align-self: flex-start;
    margin-top: auto;
  }
</style>

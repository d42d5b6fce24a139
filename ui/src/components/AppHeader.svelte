<!-- @component The header: the connection, search, live updates and alerts. -->
<script lang="ts">
  import AlertsButton from '../alerts/AlertsButton.svelte';
  import AccessButton from '../connections/AccessButton.svelte';
  import ConnectionSwitcher from '../connections/ConnectionSwitcher.svelte';
  import { plural, rate } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { go } from '../lib/route.svelte';
  import Icon from './Icon.svelte';
  import SkipAhead from './SkipAhead.svelte';

  let { onpalette }: { onpalette: () => void } = $props();

  const clockOffsetMs = $derived(live.overview?.clockOffsetMs);
  const waiting = $derived(Math.max(0, (live.overview?.counts.adds ?? 0) - live.pausedAtAdds));
</script>

<header class="hstack">
  <ConnectionSwitcher />
  <AccessButton />
  {#if clockOffsetMs !== undefined}<SkipAhead offsetMs={clockOffsetMs} />{/if}
  {#if live.overview?.place?.closely?.msLeft != null}
    <button
      class="btn small tinted tone-dedup"
      type="button"
      title="Live capture is on and slows the server. Click to view adds or stop the capture"
      aria-label="Live capture"
      data-testid="header.closely"
      onclick={() => go('adds')}
    >
      <Icon name="eye" /><span class="long">Live capture</span>
    </button>
  {/if}
  <button
    class="btn search"
    type="button"
    title="Search or run a command"
    data-testid="header.search"
    onclick={onpalette}
  >
    <Icon name="search" size={16} /> <span class="cut">Search or run a command</span> <kbd>Ctrl K</kbd>
  </button>
  <button
    class="btn ghost"
    disabled={!live.connected}
    type="button"
    aria-pressed={live.paused}
    title={live.paused ? 'Resume live updates (L)' : 'Pause live updates (L)'}
    data-testid="header.live"
    onclick={() => live.setPaused(!live.paused)}
  >
    {#if !live.connected}<i class="dot tone-danger"></i>Not connected
    {:else if live.paused}<span class="pair warn"><Icon name="pause" />Updates paused</span>
      <span class="num t3">({plural(waiting, 'new add')})</span>
    {:else}<i class="dot tone-ok"></i>Live <span class="num t3">{rate(live.overview?.addsPerS ?? 0)} adds/s</span>{/if}
  </button>
  <AlertsButton />
</header>

<style>
  header {
    grid-column: 1 / -1;
    padding: 0 var(--s2);
    white-space: nowrap;
  }
  .search {
    flex: 1 1 0;
    min-width: 84px;
    max-width: 256px;
    margin-left: auto;
    padding: 0 5px 0 var(--s2);
    background: var(--bg1);
    box-shadow: none;
    color: var(--text3);
    font-weight: 400;
  }
  .search kbd {
    margin-left: auto;
  }
  @media (max-width: 1099px) {
    .long {
      display: none;
    }
  }
</style>

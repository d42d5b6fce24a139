<!-- @component The header: where the window looks, search, the live switch and what needs attention. -->
<script lang="ts">
  import { attention as attentionPanel } from '../lib/attention.svelte';
  import { count, rate } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { colorOf, here } from '../lib/places.svelte';
  import { go } from '../lib/route.svelte';
  import Icon from './Icon.svelte';
  import LookingOnly from './LookingOnly.svelte';
  import PlaceMenu from './PlaceMenu.svelte';
  import SkipAhead from './SkipAhead.svelte';

  let { onpalette }: { onpalette: () => void } = $props();

  const place = $derived(here());
  const clockOffsetMs = $derived(live.overview?.clockOffsetMs);
  const attention = $derived(live.overview?.counts.attention ?? 0);
  // Stuck keys of a place elsewhere have a sign of their own.
  const alarms = $derived(
    (live.overview?.alarms ?? []).filter((one) => one.queues.length > 0 && !(place && one.cause === 'stuck_keys')),
  );
  const waiting = $derived(Math.max(0, (live.overview?.counts.adds ?? 0) - live.pausedAtAdds));
</script>

<header
  class:elsewhere={place}
  class:ephemeral={clockOffsetMs !== undefined}
  style:--place={place ? `var(--${colorOf(place)})` : undefined}
>
  <PlaceMenu />
  <LookingOnly />
  {#if clockOffsetMs !== undefined}<SkipAhead offsetMs={clockOffsetMs} />{/if}
  {#if live.overview?.place?.closely?.msLeft != null}
    <button
      class="pill closely"
      type="button"
      title="Live capture is on and slows the server. Click to view adds or stop the capture"
      data-testid="header.closely"
      onclick={() => go('adds')}><Icon name="eye" size={13} /> <span class="long">Live capture</span></button
    >
  {/if}
  {#if live.overview?.readOnly}
    <span class="t2 lock" title="Changes are disabled in read-only mode"><Icon name="lock" /> read-only</span>
  {/if}
  <button class="search" type="button" data-testid="header.search" onclick={onpalette}>
    <Icon name="search" /> <span class="cut">Search or run a command</span> <kbd>Ctrl K</kbd>
  </button>
  <button
    class="pill"
    class:paused={live.paused || !live.connected}
    disabled={!live.connected}
    type="button"
    aria-pressed={live.paused}
    title={live.paused ? 'Resume live updates (L)' : 'Pause live updates (L)'}
    data-testid="header.live"
    onclick={() => live.setPaused(!live.paused)}
  >
    <Icon name={live.connected && !live.paused ? 'live' : 'pause'} size={12} />
    {#if !live.connected}Not connected
    {:else if live.paused}Paused · <span class="num">{count(waiting)} new</span>
    {:else}Live&nbsp;· <span class="num rate">{rate(live.overview?.addsPerS ?? 0)}/s</span>{/if}
  </button>
  {#if alarms.length > 0}
    {@const titles = alarms.map((alarm) => alarm.title).join('. ')}
    <button class="pill bad" type="button" title={titles} data-testid="header.alarms" onclick={() => go('history')}>
      <Icon name="bell" size={13} /> <span class="num">{alarms.length}</span> <span class="sr">{titles}</span>
    </button>
  {/if}
  {#if attention > 0 && place}
    <button
      class="pill bad"
      type="button"
      title="Show stuck keys"
      data-testid="header.stuck"
      onclick={() => go('keys', { chip: 'attention' })}
    >
      <Icon name="warn" size={13} /> <span class="num">{count(attention)}</span>
      <span class="long">stuck {attention === 1 ? 'key' : 'keys'}</span>
    </button>
  {:else if attention > 0}
    <button
      class="pill warn"
      type="button"
      title="Show alerts (!)"
      data-testid="header.attention"
      aria-haspopup="dialog"
      aria-expanded={attentionPanel.open}
      onclick={() => (attentionPanel.open = true)}
    >
      <Icon name="warn" size={13} /> <span class="num">{count(attention)}</span>
      <span class="long">{attention === 1 ? 'alert' : 'alerts'}</span>
      <span class="sr">on the Keys screen</span>
    </button>
  {/if}
</header>

<style>
  header {
    grid-column: 1 / 3;
    display: flex;
    align-items: center;
    gap: 8px;
    padding: 0 12px;
    border-bottom: 1px solid var(--line);
    background: var(--bg1);
  }
  .elsewhere {
    box-shadow: inset 0 3px 0 var(--place);
  }
  .lock {
    display: inline-flex;
    gap: 5px;
  }
  .search {
    display: flex;
    align-items: center;
    gap: 8px;
    flex: 0 1 340px;
    min-width: 120px;
    height: 28px;
    margin-left: auto;
    padding: 0 8px;
    border: 1px solid var(--ctl);
    border-radius: 6px;
    background: var(--bg0);
    color: var(--text3);
    cursor: pointer;
  }
  /* An ephemeral broker's port differs at each start, so its address must stay readable. */
  .ephemeral .search {
    flex: 1 1 0;
    max-width: 340px;
  }
  .search:hover {
    color: var(--text2);
  }
  .search kbd {
    margin-left: auto;
    white-space: nowrap;
  }
  .pill {
    display: inline-flex;
    align-items: center;
    gap: 6px;
    min-height: 26px;
    padding: 1px 10px;
    border: 1px solid var(--accent);
    border-radius: 13px;
    background: var(--sel);
    white-space: nowrap;
    cursor: pointer;
  }
  .pill.paused {
    border-color: var(--extended);
    background: none;
    color: var(--extended);
  }
  .pill.closely {
    border-color: var(--moved);
    background: none;
    color: var(--moved);
  }
  .pill.bad {
    border-color: var(--line);
    background: none;
    color: var(--rejected);
  }
  .pill.warn {
    border-color: var(--line);
    background: none;
    color: var(--warn);
  }
  .pill.bad:hover,
  .pill.warn:hover {
    background: var(--bg2);
  }
  .rate {
    display: inline-block;
    min-width: 40px;
    text-align: left;
  }
  @media (max-width: 1099px) {
    .long {
      display: none;
    }
  }
</style>

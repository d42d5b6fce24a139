<!-- @component The footer: state of the broker, data file, how times are shown. -->
<script lang="ts">
  import { address, brokerWord } from '../lib/broker';
  import { bytes, plural, type TimesMode } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { colorOf, goHome, here } from '../lib/places.svelte';
  import { go } from '../lib/route.svelte';
  import { setSetting, settings, TIMES_LABEL } from '../lib/settings.svelte';
  import Icon from './Icon.svelte';
  import PastToasts from './PastToasts.svelte';

  let { onshortcuts }: { onshortcuts: () => void } = $props();

  const MODES = Object.keys(TIMES_LABEL) as TimesMode[];
  const word = $derived(live.connected ? brokerWord(live.overview) : { text: 'Not connected', color: 'rejected' });
  const overview = $derived(live.overview);
  const place = $derived(here());
</script>

<footer class:elsewhere={place} style:--place={place ? `var(--${colorOf(place)})` : undefined}>
  {#if place}
    <span class="state cut place" data-testid="footer.place">
      <Icon name="eye" size={13} /> <span class="cut">Connected to {overview?.place?.title ?? place.address}</span>
    </span>
    <span class="cut home">
      <span class="long">Local broker running on {address(live.home)} ·</span>
      <button class="link" type="button" data-testid="footer.home" onclick={() => goHome()}>Back to local broker</button
      >
    </span>
  {:else}
    <span class="state" style:color="var(--{word.color})" data-testid="footer.state"><i></i>{word.text}</span>
  {/if}
  {#if overview && !place}
    <button class="link quiet num" type="button" onclick={() => go('clients')} data-testid="footer.clients">
      {plural(overview.counts.clients, 'client')} · {plural(overview.workers, 'worker')}
    </button>
    <button class="link quiet num" type="button" title={overview.dataFile ?? undefined} onclick={() => go('settings')}>
      {overview.dataFile ? `SQLite ${bytes(overview.dataBytes)}` : 'In memory only'}
    </button>
    {#if overview.dedupWindow === 'untilDone'}
      <button class="link quiet" type="button" onclick={() => go('settings')}>Keys are released when jobs finish</button
      >
    {/if}
  {/if}
  <label class="times">
    Time format:
    <select
      value={settings.times}
      data-testid="footer.times"
      onchange={(event) => setSetting('times', event.currentTarget.value as TimesMode)}
    >
      {#each MODES as mode (mode)}<option value={mode}>{TIMES_LABEL[mode]}</option>{/each}
    </select>
  </label>
  <PastToasts />
  <button class="link quiet" type="button" data-testid="footer.shortcuts" onclick={onshortcuts}>Shortcuts</button>
</footer>

<style>
  footer {
    grid-column: 1 / 3;
    display: flex;
    align-items: center;
    gap: 18px;
    padding: 0 12px;
    border-top: 1px solid var(--line);
    background: var(--bg1);
    color: var(--text2);
    font-size: 12px;
    white-space: nowrap;
  }
  .elsewhere {
    border-top: 2px solid var(--place);
  }
  .place {
    color: var(--place);
  }
  .home {
    margin-left: auto;
  }
  .home + .times {
    margin-left: 0;
  }
  @media (max-width: 1279px) {
    .long {
      display: none;
    }
  }
  footer :global(.btn) {
    min-height: 24px;
    padding: 2px 5px;
  }
  .state {
    display: inline-flex;
    align-items: center;
    gap: 6px;
  }
  .state i {
    width: 8px;
    height: 8px;
    border-radius: 50%;
    background: currentColor;
  }
  .quiet {
    min-height: 24px;
    color: var(--text2);
  }
  .times {
    margin-left: auto;
  }
  select {
    height: 22px;
    padding: 0 2px;
    border: 1px solid transparent;
    border-radius: 4px;
    background: var(--bg1);
    color: var(--text2);
  }
  select:hover {
    border-color: var(--ctl);
  }
</style>

<!-- @component Above the adds of a place elsewhere: what it does not keep of them, and a closer look that shows it, at its price. -->
<script lang="ts">
  import ConfirmDialog from '../components/ConfirmDialog.svelte';
  import Icon from '../components/Icon.svelte';
  import Segmented from '../controls/Segmented.svelte';
  import { duration } from '../lib/format';
  import { act, live } from '../lib/live.svelte';
  import { here, isProduction, nameOf, stillLeft } from '../lib/places.svelte';

  const MINUTE_MS = 60_000;
  const CHOICES = [1, 5, 30].map((value) => ({ value, label: `${value}m` }));

  let asks = $state(false);
  let minutes = $state(5);
  const place = $derived(live.overview?.place);
  const at = $derived(here());
  const left = $derived(stillLeft(place?.closely?.msLeft));
</script>

{#if place && left !== null}
  <p class="callout tone-dedup" role="status" data-testid="adds.closely">
    <Icon name="eye" />
    <span>
      <b>Live capture is on:</b> showing clients and payloads. This slows the server for all clients.
      <span class="num">{duration(left)} left</span>
    </span>
    <button
      class="btn small push"
      type="button"
      data-testid="adds.closely.stop"
      onclick={() => void act({ type: 'watch', forMs: null })}
    >
      Stop
    </button>
  </p>
{:else if place && at && !isProduction(at) && (place.unknown || place.closely)}
  <p class="line t2" data-testid="adds.unknown">
    <span class={{ warn: place.closely?.trouble }}>{place.closely?.trouble ?? place.unknown}</span>
    {#if place.closely}
      <button
        class="btn small push"
        type="button"
        title="Show the client of each add and the payloads of duplicates"
        data-testid="adds.closely.ask"
        onclick={() => (asks = true)}
      >
        Live capture…
      </button>
    {/if}
  </p>
{/if}
{#if at}
  <ConfirmDialog
    bind:open={asks}
    title="Start live capture on {nameOf(at)}?"
    verb="Capture for {minutes}m"
    danger={false}
    testid="adds.closely.dialog"
    run={(send) => send({ type: 'watch', forMs: minutes * MINUTE_MS }, 'ok')}
  >
    <p>Live capture shows the client, job name and payload of each add, including duplicates.</p>
    <p class="gap">
      During the capture, the server takes two to three times as long to process each add. Onceover receives every
      command that the server runs, including other applications' data. The capture stops when the time is up or this
      window is hidden.
    </p>
    <div class="gap">
      <Segmented bind:value={minutes} options={CHOICES} label="Duration" testid="adds.closely.minutes" />
    </div>
  </ConfirmDialog>
{/if}

<style>
  .line {
    display: flex;
    align-items: center;
    gap: 10px;
    min-height: 36px;
    padding: var(--s1) var(--s4);
    border-bottom: 1px solid var(--line);
    background: var(--bg2);
    font: var(--t-sm) var(--sans);
  }
  .callout {
    margin: var(--s3) var(--s4) var(--s1);
  }
  .btn {
    flex: none;
  }
</style>

<!-- @component How many times the add is sent, how far apart, and over how many connections. -->
<script lang="ts">
  import { composer } from '../lib/composer.svelte';
  import DurationField from './DurationField.svelte';
  import NumberField from './NumberField.svelte';

  const MAX_INTERVAL_MS = 60_000;

  function setGap(ms: number | null): void {
    if ((ms ?? 0) > MAX_INTERVAL_MS) composer.problems.gap = 'Interval: must be at most 1m';
    else composer.gapMs = ms ?? 0;
  }
</script>

<div class="hstack">
  <NumberField
    label="Number of adds"
    name="times"
    value={composer.times}
    min={1}
    max={1000}
    width={64}
    onchange={(times) => (composer.times = times ?? 1)}
  />
  {#if composer.times > 1}
    <DurationField
      label="Interval"
      name="gap"
      value={composer.gapMs || null}
      placeholder="none"
      width={72}
      onchange={setGap}
    />
    <NumberField
      label="Parallel connections"
      name="connections"
      value={composer.connections}
      min={1}
      max={16}
      width={48}
      hint="Number of TCP connections to open to the broker (1 to 16)"
      onchange={(connections) => (composer.connections = connections ?? 1)}
    />
  {/if}
</div>

<style>
  .hstack {
    gap: var(--s4);
  }
</style>

<!-- @component Sets the TTL, delay or run time of the lanes. -->
<script lang="ts">
  import type { Scenario } from '../bindings/Scenario';
  import { span } from '../lib/format';
  import { timedLanes, timingsOf, withTiming, type Timing } from './edits';
  import { play } from './play.svelte';
  import { needsTtl } from './strategies';

  let { scenario, timing, label }: { scenario: Scenario; timing: Timing; label: string } = $props();

  const TENTHS = Array.from({ length: 30 }, (_, index) => (index + 1) * 100);
  const SECONDS = [3.5, 4, 4.5, 5, 6, 7, 8, 9, 10, 15, 20, 30, 60, 120, 300, 600, 1_800, 3_600, 21_600, 86_400];
  const STOPS = [...TENTHS, ...SECONDS.map((seconds) => seconds * 1_000)];
  const RANGE_MIN_MS = 10_000;
  /** The server's limit on the run time, which only a recording may exceed. */
  const RANGE_MAX_MS = 600_000;

  /** The scenario at the start of a drag. It fixes the stops and the affected lanes until the drag ends. */
  let drag = $state.raw<{ start: Scenario } | null>(null);
  let input = $state<HTMLInputElement>();

  const values = $derived(timingsOf(scenario, timing));
  const value = $derived(values[0] ?? 0);
  const text = $derived(values.length > 1 ? 'Varies' : value === 0 ? 'None' : span(value));
  const stops = $derived.by(() => {
    const start = drag?.start ?? scenario;
    const original = timingsOf(play.original ?? start, timing);
    const max = Math.min(
      Math.max(RANGE_MIN_MS, ...original.map((ms) => ms * 2)),
      start.recording ? Infinity : RANGE_MAX_MS,
    );
    const isTtlRequired = timedLanes(start, 'ttl').some(({ strategy }) => strategy === 'ttl' || needsTtl(strategy));
    const allowsNone = timing === 'delay' || (timing === 'ttl' && !isTtlRequired);
    const all = [0, ...STOPS.filter((ms) => ms <= max), ...original, ...timingsOf(start, timing)];
    return [...new Set(all)].filter((ms) => ms > 0 || allowsNone).sort((a, b) => a - b);
  });

  function change(stop: number): void {
    play.edit(withTiming(drag?.start ?? scenario, timing, stops[stop] ?? value), drag ?? undefined);
  }

  function endDrag(): void {
    // A focused slider would take the arrow keys from the presenter's remote.
    if (drag) input?.blur();
    drag = null;
  }
</script>

<svelte:window onpointerup={endDrag} onpointercancel={endDrag} />

{#if values.length > 0}
  <label>
    {label}
    <input
      type="range"
      max={stops.length - 1}
      value={stops.indexOf(value)}
      style:--filled="{(100 * stops.indexOf(value)) / (stops.length - 1)}%"
      aria-valuetext={text}
      data-testid="playground.slider.{timing}"
      bind:this={input}
      onpointerdown={() => (drag = { start: scenario })}
      oninput={(event) => change(event.currentTarget.valueAsNumber)}
    />
    <b class="num" aria-hidden="true">{text}</b>
  </label>
{/if}

<style>
  label {
    display: flex;
    align-items: center;
    gap: var(--s2);
    color: var(--text2);
    white-space: nowrap;
  }
  b {
    min-width: 48px;
    color: var(--text);
  }
  input {
    width: 100px;
    height: 24px;
    margin: 0;
    border-radius: 4px;
    background: linear-gradient(to right, var(--accent) var(--filled), var(--line2) 0) center / 100% 4px no-repeat;
    appearance: none;
    cursor: pointer;
  }
  input::-webkit-slider-thumb {
    width: 14px;
    height: 14px;
    border: 0;
    border-radius: 50%;
    background: var(--accent);
    appearance: none;
  }
  input::-moz-range-thumb {
    width: 14px;
    height: 14px;
    border: 0;
    border-radius: 50%;
    background: var(--accent);
  }
</style>

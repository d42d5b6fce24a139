<!-- @component Time left of a window: ring and text, ticking by themselves. At zero it says "expiring…" until the broker
  says that the key is gone: the window never decides expiry. Without a link to the broker it says "?". -->
<script lang="ts">
  import { quarter, timeUntil } from '../lib/clock.svelte';
  import { span, timeLeft } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { RING_LENGTH, ringState } from '../lib/ring';

  interface Props {
    expiresAt: number | null;
    ttlMs: number | null;
    held?: boolean;
    /** Whether nothing will ever end it. */
    stuck?: boolean;
    /** The ring alone, its text on hover. */
    brief?: boolean;
  }
  let { expiresAt, ttlMs, held = true, stuck = false, brief = false }: Props = $props();

  const left = $derived.by(() => {
    if (expiresAt === null) return null;
    const coarse = expiresAt - timeUntil(expiresAt);
    // Answers travel, so this clock is a little behind: a window that has just begun is never longer than it was asked for.
    return coarse < 10_000 ? expiresAt - quarter() : Math.min(coarse, ttlMs ?? coarse);
  });
  const ring = $derived(ringState(left, ttlMs));
  const text = $derived.by(() => {
    if (!held) return 'not held';
    if (left === null) return stuck ? 'never expires' : 'no TTL';
    if (!live.connected) return '?';
    return left <= 0 ? 'expiring…' : timeLeft(left);
  });
  const spoken = $derived(left === null || !held ? text : `${timeLeft(left)} left${ttlMs ? ` of ${span(ttlMs)}` : ''}`);
</script>

<span class="left num" title={brief ? spoken : undefined}>
  <svg class="ring" viewBox="0 0 18 18" aria-hidden="true">
    <circle cx="9" cy="9" r="7" stroke="var(--line)" stroke-dasharray={ring.kind === 'none' ? '3 3' : undefined} />
    {#if ring.kind !== 'none' && held}
      <circle
        cx="9"
        cy="9"
        r="7"
        stroke="var(--{ring.kind === 'low' ? 'warn' : 'accent'})"
        stroke-dasharray={RING_LENGTH}
        stroke-dashoffset={RING_LENGTH * (1 - ring.fraction)}
        transform="rotate(-90 9 9)"
      />
    {/if}
  </svg>
  {#if !brief}
    <span aria-hidden="true" class:warn={ring.kind === 'low' && live.connected} class:t3={!held} class:bad={stuck}
      >{text}</span
    >
  {/if}
  <span class="sr">{spoken}</span>
</span>

<style>
  .left {
    display: inline-flex;
    align-items: center;
    gap: 6px;
    height: 18px;
    vertical-align: top;
    white-space: nowrap;
  }
  .ring {
    width: 18px;
    height: 18px;
    flex: none;
  }
  .ring circle {
    fill: none;
    stroke-width: 3;
  }
</style>

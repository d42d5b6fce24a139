<!-- @component Time left of a window: ring and text, ticking by themselves. At zero it says "expiring…" until the broker
  says that the key is gone: the window never decides expiry. Without a link to the broker it says "?". -->
<script lang="ts">
  import { brokerNow, minute, second } from '../lib/clock.svelte';
  import { span, timeLeft } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { RING_LENGTH, ringState } from '../lib/ring';
  import Icon from './Icon.svelte';

  interface Props {
    expiresAt: number | null;
    ttlMs: number | null;
    /** Whether the key can expire later, because the server does not report extensions. */
    isMinimum?: boolean;
    held?: boolean;
    /** Whether nothing will ever end it. */
    stuck?: boolean;
    /** The ring alone, its text on hover. */
    brief?: boolean;
  }
  let { expiresAt, ttlMs, isMinimum = false, held = true, stuck = false, brief = false }: Props = $props();

  const MINUTE_MS = 60_000;
  /** Longer times are shown in whole minutes, so that their rows rarely need repainting. */
  const SECONDS_BELOW_MS = 10 * MINUTE_MS;
  const RING_STEPS = 32;

  const left = $derived.by(() => {
    if (expiresAt === null) return null;
    const isTicking = isMinimum || expiresAt - brokerNow() < SECONDS_BELOW_MS + MINUTE_MS;
    const exact = expiresAt - (isTicking ? second() : minute());
    // This clock is slightly behind the server's, which must not make a new TTL look longer than it is.
    const capped = Math.min(exact, ttlMs ?? exact);
    const round = isMinimum ? Math.floor : Math.round;
    return capped > SECONDS_BELOW_MS ? round(capped / MINUTE_MS) * MINUTE_MS : capped;
  });
  const ring = $derived(ringState(left, ttlMs));
  const offset = $derived(RING_LENGTH * (1 - Math.ceil(ring.fraction * RING_STEPS) / RING_STEPS));
  const text = $derived.by(() => {
    if (!held) return 'Not held';
    if (left === null) return stuck ? 'Never' : 'No TTL';
    if (!live.connected) return '?';
    if (isMinimum) return left <= 0 ? 'Unknown' : `≥ ${timeLeft(left)}`;
    return left <= 0 ? 'Expiring…' : timeLeft(left);
  });
  const spoken = $derived.by(() => {
    if (left === null || !held) return text;
    if (!isMinimum) return `${timeLeft(left)} left${ttlMs ? ` of ${span(ttlMs)}` : ''}`;
    const known = left <= 0 ? 'The time left is unknown' : `At least ${timeLeft(left)} left`;
    return `${known}. The server does not report extensions.`;
  });
</script>

<span
  class={['left num', { bad: stuck && left === null, t3: !stuck && left === null }]}
  title={brief || isMinimum ? spoken : undefined}
>
  {#if stuck && left === null}<Icon name="stateGone" size={16} />
  {:else}
    <svg class="ring" viewBox="0 0 18 18" aria-hidden="true">
      <circle cx="9" cy="9" r="7" stroke="var(--line2)" stroke-dasharray={ring.kind === 'none' ? '3 2.5' : undefined} />
      {#if ring.kind !== 'none' && held}
        <circle
          cx="9"
          cy="9"
          r="7"
          stroke="var(--{stuck || ring.kind === 'low' ? 'warn' : 'accent'}-fill)"
          stroke-dasharray={RING_LENGTH}
          stroke-dashoffset={offset}
          transform="rotate(-90 9 9)"
        />
      {/if}
    </svg>
  {/if}
  {#if brief}<span class="sr">{spoken}</span>{:else}{text}{/if}
</span>

<style>
  .left {
    display: inline-flex;
    align-items: center;
    gap: var(--s2);
    height: 20px;
    vertical-align: top;
    white-space: nowrap;
  }
  .ring {
    flex: none;
    width: 16px;
    height: 16px;
    padding: 1px;
  }
  .ring circle {
    fill: none;
    stroke-width: 3;
  }
</style>

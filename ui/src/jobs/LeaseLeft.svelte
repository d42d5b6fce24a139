<!-- @component How long the lease of an active job still runs, ticking by itself. -->
<script lang="ts">
  import type { JobHolder } from '../bindings/JobHolder';
  import { second } from '../lib/clock.svelte';
  import { timeLeft } from '../lib/format';
  import { live } from '../lib/live.svelte';

  let { holder }: { holder: JobHolder } = $props();

  const left = $derived(holder.leaseEndsAt !== null && live.connected ? holder.leaseEndsAt - second() : null);
  const text = $derived.by(() => {
    if (holder.leaseEndsAt === null) return 'no lock';
    if (left === null) return '?';
    return left > 0 ? timeLeft(left) : 'expired';
  });
</script>

<span class={['num', { t3: holder.leaseEndsAt === null, warn: left !== null && left <= 0 }]}>{text}</span>

<!-- @component When a job runs, how long it runs already, or how long it took. Ticks by itself. -->
<script lang="ts">
  import type { JobRow } from '../bindings/JobRow';
  import { timeSince, timeUntil } from '../lib/clock.svelte';
  import { age, duration, overdue, timeLeft } from '../lib/format';
  import { live } from '../lib/live.svelte';

  let { row }: { row: JobRow } = $props();

  const text = $derived.by(() => {
    if (row.state === 'delayed' && row.runAt !== null && !row.removed) {
      if (!live.connected) return '?';
      const left = row.runAt - timeUntil(row.runAt);
      return left > 0 ? `runs in ${timeLeft(left)}` : overdue(-left);
    }
    if (row.state === 'active' && row.startedAt !== null) {
      const elapsed = age(timeSince(row.startedAt) - row.startedAt);
      return !live.connected ? '?' : elapsed === 'now' ? 'just started' : `running ${elapsed}`;
    }
    if (row.finishedAt !== null && row.startedAt !== null) {
      const took = row.finishedAt - row.startedAt;
      return `took ${duration(took)}`;
    }
    return '';
  });
</script>

<span class="num">{text}</span>

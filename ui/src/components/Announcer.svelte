<!-- @component Tells those who cannot see the tables that something came, at most once in ten seconds. Tables themselves are
  silent: at any traffic they would never stop talking. -->
<script lang="ts">
  import { onMount } from 'svelte';
  import { plural } from '../lib/format';
  import { live } from '../lib/live.svelte';

  const EVERY_MS = 10_000;
  let text = $state('');
  let told: { adds: number; alerts: number } | null = null;
  let timer: ReturnType<typeof setTimeout> | undefined;
  const active = () => live.overview?.alerts.count ?? 0;

  $effect(() => {
    const counts = live.overview?.counts;
    if (!counts) return;
    told ??= { adds: counts.adds, alerts: active() };
    const isNew = counts.adds !== told.adds || active() !== told.alerts;
    if (isNew && live.connected && !live.paused) timer ??= setTimeout(tell, EVERY_MS);
  });
  onMount(() => () => clearTimeout(timer));

  function tell() {
    timer = undefined;
    const counts = live.overview?.counts;
    if (!counts || !told || live.paused || !live.connected) return;
    const adds = counts.adds - told.adds;
    const alerts = active() - told.alerts;
    told = { adds: counts.adds, alerts: active() };
    const parts = [adds > 0 ? plural(adds, 'new add') : '', alerts > 0 ? plural(alerts, 'new alert') : ''];
    text = parts.filter((part) => part !== '').join(', ');
  }
</script>

<div class="sr" role="status" aria-live="polite" data-testid="announcer">{text}</div>

<!-- @component A moment, in the way chosen in the footer; everything about it on hover. -->
<script lang="ts">
  import { minute, timeSince } from '../lib/clock.svelte';
  import { isJustNow, moment, momentTitle } from '../lib/format';
  import { settings } from '../lib/settings.svelte';

  let { at, log = false, ago = false }: { at: number; log?: boolean; ago?: boolean } = $props();

  const isAge = $derived(settings.times === 'relative' || (settings.times === 'mixed' && !log));
  const now = $derived(isAge ? timeSince(at) : minute());
  const text = $derived(moment(at, now, settings.times, log));
</script>

<time class="num" title={momentTitle(at)} datetime={new Date(at).toISOString()}>
  {text}{ago && isAge && !isJustNow(now - at) ? ' ago' : ''}
</time>

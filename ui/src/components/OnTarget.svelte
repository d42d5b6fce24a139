<!-- @component Ends the title of a dialog or popover with the remote server that its request is sent to. -->
<script lang="ts">
  import { visible } from '../lib/format';
  import { placeOf } from '../lib/places.svelte';
  import type { Target } from '../lib/route.svelte';

  let { target }: { target: Target } = $props();

  const place = $derived(placeOf(target));
</script>

{#if place}&nbsp;on {visible(place.name)}{/if}

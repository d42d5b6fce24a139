<!-- @component Names the connection that a dialog changes, at the start of its footer. -->
<script lang="ts">
  import { colorOf, nameOf, placeOf } from '../lib/places.svelte';
  import type { Target } from '../lib/route.svelte';

  let { target }: { target: Target } = $props();

  const connection = $derived(placeOf(target));
  const name = $derived(connection ? nameOf(connection) : 'Local broker');
</script>

<span class="hstack grow medium" data-testid="dialog.connection">
  <i class="dot tone-{connection ? colorOf(connection) : 'ok'}"></i><span class="cut" title={name}>{name}</span>
</span>

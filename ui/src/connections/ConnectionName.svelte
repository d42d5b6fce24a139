<!-- @component Names the connection that a dialog changes, with the color of its environment. -->
<script lang="ts">
  import { colorOf, nameOf, placeOf } from '../lib/places.svelte';
  import { currentTarget, type Target } from '../lib/route.svelte';

  let { target = currentTarget() }: { target?: Target } = $props();

  const connection = $derived(placeOf(target));
</script>

<span class="name" data-testid="connection.name">
  <i style:background="var(--{connection ? colorOf(connection) : 'ok'}-fill)"></i>
  <span class="cut">{connection ? nameOf(connection) : 'Local broker'}</span>
</span>

<style>
  .name {
    display: inline-flex;
    align-items: center;
    gap: 8px;
    min-width: 0;
    max-width: 100%;
    color: var(--text);
    font-weight: 500;
  }
  i {
    flex: none;
    width: 8px;
    height: 8px;
    border-radius: 50%;
  }
</style>

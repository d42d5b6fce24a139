<!-- @component The one key or job that a list is narrowed to, and the way back to all. -->
<script lang="ts">
  import { exactlyOf, plainId, route, setParams } from '../lib/route.svelte';
  import Icon from './Icon.svelte';
  import Ident from './Ident.svelte';

  let { what }: { what: string } = $props();
  const only = $derived(exactlyOf(route.place.params));
</script>

{#if only}
  <button
    class="btn"
    type="button"
    title="Show all {what}"
    data-testid="{what}.only"
    onclick={() => setParams({ key: '', job: '' })}
  >
    {only.by === 'key' ? 'key' : 'job'}
    <Ident text={only.by === 'key' ? only.key : plainId(only.id)} max={20} />
    <Icon name="close" size={12} />
  </button>
{/if}

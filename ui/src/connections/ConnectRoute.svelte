<!-- @component Handles `#/connect` links, which open the Connections dialog over another screen. -->
<script lang="ts">
  import EmptyState from '../controls/EmptyState.svelte';
  import { places } from '../lib/places.svelte';
  import { formatPlace, route } from '../lib/route.svelte';
  import { openConnectionDialog } from './dialog.svelte';

  $effect(() => {
    if (!places.loaded || !places.allowed) return;
    openConnectionDialog();
    location.replace(formatPlace({ ...route.place, screen: route.place.at ? 'keys' : 'start' }));
  });
</script>

{#if places.loaded && !places.allowed}
  <EmptyState icon="lock" title="Cannot connect to other servers">
    <p data-testid="connect.refused">Connecting to other servers is not allowed in this session.</p>
  </EmptyState>
{/if}

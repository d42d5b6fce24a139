<!-- @component In a question at a place that is only looked at so far: what its answer allows besides. -->
<script lang="ts">
  import { here, isLookingOnly, isProduction, nameOf } from '../lib/places.svelte';
  import Icon from './Icon.svelte';

  const place = $derived(here());
</script>

{#if place && isLookingOnly()}
  <p class="allow" data-testid="allow.note">
    <Icon name="lock" />
    <span>
      This connection is read-only. If you continue, "{nameOf(place)}" becomes writable{isProduction(place)
        ? ' for 15 minutes'
        : ''}.
    </span>
  </p>
{/if}

<style>
  .allow {
    display: flex;
    gap: 8px;
    margin-top: 8px;
    color: var(--text2);
  }
</style>

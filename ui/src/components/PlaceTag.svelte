<!-- @component The name of a place elsewhere, filled with its colour, so that nobody takes it for the own broker. -->
<script lang="ts">
  import { colorOf, nameOf, type Place } from '../lib/places.svelte';
  import Icon from './Icon.svelte';

  let { place }: { place: Place } = $props();
</script>

<span class="tag" style:--c="var(--{colorOf(place)})"
  ><Icon name="place" size={13} /><span class="cut">{nameOf(place)}</span></span
>

<style>
  .tag {
    display: inline-flex;
    align-items: center;
    gap: 5px;
    max-width: 220px;
    min-height: 20px;
    padding: 0 8px;
    border-radius: 4px;
    background: var(--c);
    color: var(--bg1);
    font-size: 13px;
    font-weight: 600;
    white-space: nowrap;
    vertical-align: top;
  }
</style>

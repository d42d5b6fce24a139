<!-- @component Asks whether changes are allowed at a place elsewhere, before the first one or when the header's state is pressed. -->
<script lang="ts">
  import { here, isProduction, leave, nameOf } from '../lib/places.svelte';
  import ConfirmDialog from './ConfirmDialog.svelte';

  const place = $derived(here());
  const verb = $derived(place && isProduction(place) ? 'Allow for 15 minutes' : 'Allow');
</script>

{#if place}
  <ConfirmDialog
    bind:open={() => leave.answer !== null, (open) => !open && leave.answer?.(false)}
    title="Allow changes on {nameOf(place)}?"
    {verb}
    permission
    testid="allow"
    run={() => Promise.resolve(leave.answer?.(true))}
  >
    You will be able to release keys and to retry, run or remove jobs on <code>{place.address}</code>. Each action still
    requires confirmation.{isProduction(place)
      ? ' The connection returns to read-only after 15 minutes, or when you leave it.'
      : ' The connection returns to read-only when you leave it.'}
  </ConfirmDialog>
{/if}

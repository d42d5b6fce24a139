<!-- @component Asks to allow changes on a read-only connection, before the first change or from the header. -->
<script lang="ts">
  import { shortAddress } from '../connections/labels';
  import { visible } from '../lib/format';
  import { here, isProduction, leave, nameOf } from '../lib/places.svelte';
  import ConfirmDialog from './ConfirmDialog.svelte';

  const place = $derived(here());
  const verb = $derived(place && isProduction(place) ? 'Allow for 15 minutes' : 'Allow changes');
</script>

{#if place}
  <ConfirmDialog
    bind:open={() => leave.answer !== null, (open) => !open && leave.answer?.(false)}
    title="Allow changes on {visible(nameOf(place))}?"
    {verb}
    danger={isProduction(place)}
    permission
    testid="allow"
    run={() => Promise.resolve(leave.answer?.(true))}
  >
    This connection is read-only. If you allow changes, you can change the queues, jobs and keys on
    <code>{visible(shortAddress(place.address))}</code>. The connection returns to read-only
    {isProduction(place) ? 'after 15 minutes, or when you switch connections' : 'when you switch connections'}.
  </ConfirmDialog>
{/if}

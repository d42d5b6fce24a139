<!-- @component The actions of a row as buttons of its drawer: the same list as its menu and keys. -->
<script lang="ts" generics="Row">
  import type { ActionStatus } from '../bindings/ActionStatus';
  import { forRow, offBecause, type RowAction } from '../lib/rowActions.svelte';

  interface Props {
    testid: string;
    actions: RowAction<Row>[];
    row: Row;
    /** What the broker says is possible, where it was asked. */
    can?: ActionStatus[];
  }
  let { testid, actions, row, can }: Props = $props();
</script>

{#each forRow(actions, row) as action (action.id)}
  {@const off = offBecause(action, row, can)}
  <button
    type="button"
    class="btn"
    class:danger={action.danger}
    aria-disabled={off !== null}
    title={off ?? (action.key ? `${action.label} (${action.key})` : undefined)}
    data-testid="{testid}.{action.id}"
    onclick={() => off === null && action.run?.(row)}
  >
    {action.label}
  </button>
{/each}

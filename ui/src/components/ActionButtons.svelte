<!-- @component The available actions of a row, as small buttons. -->
<script lang="ts" generics="Row">
  import type { ActionStatus } from '../bindings/ActionStatus';
  import { available, type RowAction } from '../lib/rowActions.svelte';

  interface Props {
    testid: string;
    actions: RowAction<Row>[];
    row: Row;
    /** What the broker says is possible, where it was asked. */
    can?: ActionStatus[];
  }
  let { testid, actions, row, can }: Props = $props();
</script>

{#each available(actions, row, can) as action (action.id)}
  <button
    type="button"
    class={['btn small', { danger: action.danger }]}
    data-testid="{testid}.{action.id}"
    onclick={() => action.run?.(row)}
  >
    {action.label}
  </button>
{/each}

<!-- @component A drawer's one primary action, and a menu with the others. -->
<script lang="ts" generics="Row">
  import type { ActionStatus } from '../bindings/ActionStatus';
  import { available, type RowAction } from '../lib/rowActions.svelte';
  import Icon from './Icon.svelte';
  import MoreMenu from './MoreMenu.svelte';

  interface Props {
    testid: string;
    actions: RowAction<Row>[];
    /** Action IDs in order of preference. The first available one is the button. */
    prefer: string[];
    /** False if the button can repeat or lose work. */
    isHighlighted?: boolean;
    row: Row;
    can?: ActionStatus[] | undefined;
  }
  let { testid, actions, prefer, isHighlighted = true, row, can }: Props = $props();

  const possible = $derived(available(actions, row, can));
  const primary = $derived(prefer.flatMap((id) => possible.find((action) => action.id === id) ?? [])[0]);
</script>

<div class="actions" role="group" aria-label="Actions">
  {#if primary}
    <button
      class={['btn', { primary: isHighlighted }]}
      type="button"
      title={primary.key && `Shortcut: ${primary.key}`}
      data-testid="{testid}.{primary.id}"
      onclick={() => primary.run?.(row)}
    >
      {#if primary.icon}<Icon name={primary.icon} size={16} />{/if}{primary.label}
    </button>
  {/if}
  <MoreMenu
    {testid}
    label="More actions"
    actions={actions.filter((action) => action !== primary)}
    {row}
    {can}
    outlined
  />
</div>

<style>
  .actions {
    display: flex;
    gap: var(--s2);
  }
</style>

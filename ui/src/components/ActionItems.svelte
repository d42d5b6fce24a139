<!-- @component The items of a row's action menu. Unavailable actions are left out, and the last item reveals why. -->
<script lang="ts" generics="Row">
  import { DropdownMenu } from 'bits-ui';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import { available, unavailable, type RowAction } from '../lib/rowActions.svelte';
  import Icon from './Icon.svelte';
  import Sentence from './Sentence.svelte';

  interface Props {
    /** An item's test ID is `<testid>.<action ID>`. */
    testid: string;
    actions: RowAction<Row>[];
    row: Row;
    can?: ActionStatus[] | undefined;
  }
  let { testid, actions, row, can }: Props = $props();

  let explains = $state(false);
  const items = $derived(available(actions, row, can));
  const missing = $derived(unavailable(actions, row, can));
</script>

{#each items as action, at (action.id)}
  {#if at > 0 && action.group !== items[at - 1]?.group}<DropdownMenu.Separator class="menu-line" />{/if}
  <DropdownMenu.Item
    class="menu-item {action.danger ? 'bad' : ''}"
    data-testid="{testid}.{action.id}"
    onSelect={() => action.run?.(row)}
  >
    <Icon name={action.icon ?? 'dots'} size={16} /><span>{action.label}</span>
    {#if action.key}<kbd>{action.key}</kbd>{/if}
  </DropdownMenu.Item>
{/each}
{#if missing.length > 0}
  {#if items.length > 0}<DropdownMenu.Separator class="menu-line" />{/if}
  <DropdownMenu.Item
    class="menu-item"
    closeOnSelect={false}
    aria-expanded={explains}
    data-testid="{testid}.unavailable"
    onSelect={() => (explains = !explains)}
  >
    <Icon name={explains ? 'down' : 'right'} size={16} /><span class="t3">Unavailable actions</span>
  </DropdownMenu.Item>
  {#each explains ? missing : [] as { action, reason } (action.id)}
    <!-- An item, so that the arrow keys and screen readers reach the reason. -->
    <DropdownMenu.Item class="menu-item" closeOnSelect={false} data-testid="{testid}.unavailable.{action.id}">
      <span class="reason"><b>{action.label.replace(/…$/, '')}:</b> <Sentence text={reason} /></span>
    </DropdownMenu.Item>
  {/each}
{/if}

<style>
  .reason {
    max-width: 264px;
    padding-left: var(--s5);
    color: var(--text2);
    font: var(--t-sm) var(--sans);
    white-space: normal;
    overflow-wrap: anywhere;
  }
</style>

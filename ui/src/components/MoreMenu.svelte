<!-- @component A ⋯ button with the actions of a row, where its menu would otherwise only be behind a right click. -->
<script lang="ts" generics="Row">
  import { DropdownMenu } from 'bits-ui';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import { forRow, offBecause, type RowAction } from '../lib/rowActions.svelte';
  import Icon from './Icon.svelte';

  interface Props {
    testid: string;
    label: string;
    actions: RowAction<Row>[];
    row: Row;
    can?: ActionStatus[];
  }
  let { testid, label, actions, row, can }: Props = $props();
</script>

<DropdownMenu.Root>
  <DropdownMenu.Trigger class="btn bare" aria-label={label} title={label} data-testid="{testid}.actions">
    <Icon name="dots" />
  </DropdownMenu.Trigger>
  <DropdownMenu.Portal>
    <DropdownMenu.Content
      class="popup menu"
      align="end"
      sideOffset={4}
      collisionPadding={8}
      loop
      data-testid="{testid}.actions.menu"
    >
      {#each forRow(actions, row) as action (action.id)}
        {@const off = offBecause(action, row, can)}
        <DropdownMenu.Item
          class="menu-item {action.danger ? 'bad' : ''}"
          disabled={off !== null}
          title={off ?? undefined}
          data-testid="{testid}.{action.id}"
          onSelect={() => action.run?.(row)}
        >
          <Icon name={action.icon ?? 'dots'} size={14} /><span>{action.label}</span>
        </DropdownMenu.Item>
      {/each}
    </DropdownMenu.Content>
  </DropdownMenu.Portal>
</DropdownMenu.Root>

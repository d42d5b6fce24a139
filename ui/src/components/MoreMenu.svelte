<!-- @component A ⋯ button with the actions of a row, where its menu would otherwise only be behind a right click. -->
<script lang="ts" generics="Row">
  import { DropdownMenu } from 'bits-ui';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import type { RowAction } from '../lib/rowActions.svelte';
  import ActionItems from './ActionItems.svelte';
  import Icon from './Icon.svelte';

  interface Props {
    testid: string;
    label: string;
    actions: RowAction<Row>[];
    row: Row;
    can?: ActionStatus[] | undefined;
    /** Gives the button a border, and opens the menu to its right. */
    outlined?: boolean;
  }
  let { testid, label, actions, row, can, outlined = false }: Props = $props();
</script>

<DropdownMenu.Root>
  <DropdownMenu.Trigger
    class="btn icon {outlined ? '' : 'ghost'}"
    aria-label={label}
    title={label}
    data-testid="{testid}.actions"
  >
    <Icon name="dots" size={16} />
  </DropdownMenu.Trigger>
  <DropdownMenu.Portal>
    <DropdownMenu.Content
      class="popup menu"
      align={outlined ? 'start' : 'end'}
      sideOffset={4}
      collisionPadding={8}
      loop
      data-testid="{testid}.actions.menu"
    >
      <ActionItems {testid} {actions} {row} {can} />
    </DropdownMenu.Content>
  </DropdownMenu.Portal>
</DropdownMenu.Root>

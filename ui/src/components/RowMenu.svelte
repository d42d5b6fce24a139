<!-- @component The context menu of a table: what can be done with the row under the pointer, or with the selection when
  the row is part of it. Shift F10 in the table opens it, too. -->
<script lang="ts" generics="Row">
  import { DropdownMenu } from 'bits-ui';
  import { untrack } from 'svelte';
  import type { ActionStatus } from '../bindings/ActionStatus';
  import { bulkLabel, forMany, type RowAction } from '../lib/rowActions.svelte';
  import type { Selection } from '../lib/selection.svelte';
  import ActionItems from './ActionItems.svelte';
  import Icon from './Icon.svelte';

  interface Props {
    testid: string;
    /** The row it is for and where it opens; null while closed. */
    at: { row: Row; x: number; y: number } | null;
    actions: RowAction<Row>[];
    selection?: Selection<Row> | undefined;
    /** Matching rows, for "all that match". */
    total: number;
    onclose: () => void;
  }
  let { testid, at, actions, selection, total, onclose }: Props = $props();

  const many = $derived(
    at !== null && selection !== undefined && selection.has(selection.keyOf(at.row)) && selection.isMany(total),
  );
  const anchor = $derived(at && { getBoundingClientRect: () => new DOMRect(at.x, at.y, 0, 0) });

  /** The menu waits this long for the row's statuses. If they came later, its items would move under the pointer. */
  const STATUS_WAIT_MS = 700;
  let loaded = $state.raw<{ at: Props['at']; can?: ActionStatus[]; current?: Row } | null>(null);

  $effect(() => {
    const opened = at;
    const load = untrack(() => !many && actions.find((action) => action.statuses)?.statuses);
    if (!opened || !load) return void (loaded = { at: opened });
    let isWaiting = true;
    const finish = (read?: { can: ActionStatus[]; current?: Row }) => {
      if (isWaiting) loaded = { at: opened, ...read };
      isWaiting = false;
    };
    const timer = setTimeout(finish, STATUS_WAIT_MS);
    untrack(() => load(opened.row)).then(finish, () => finish());
    return () => {
      isWaiting = false;
      clearTimeout(timer);
    };
  });
</script>

{#if at && loaded?.at === at}
  {const row = $derived(loaded.current ?? at.row)}
  <DropdownMenu.Root open onOpenChange={(now) => !now && onclose()}>
    <DropdownMenu.Portal>
      <DropdownMenu.Content
        class="popup menu"
        customAnchor={anchor}
        side="bottom"
        align="start"
        collisionPadding={8}
        loop
        data-testid="{testid}.menu"
        onCloseAutoFocus={(event) => event.preventDefault()}
      >
        {#if many && selection}
          {#each forMany(actions, selection, total) as action (action.id)}
            <DropdownMenu.Item
              class="menu-item {action.danger ? 'bad' : ''}"
              data-testid="{testid}.menu.{action.id}"
              onSelect={() => action.bulk?.run(selection)}
            >
              <Icon name={action.icon ?? 'dots'} size={16} /><span>{bulkLabel(action, selection, total)}</span>
            </DropdownMenu.Item>
          {:else}<div class="menu-note t2">No bulk actions available.</div>{/each}
        {:else}
          <ActionItems testid="{testid}.menu" {actions} {row} can={loaded.can} />
        {/if}
      </DropdownMenu.Content>
    </DropdownMenu.Portal>
  </DropdownMenu.Root>
{/if}

<!-- @component The ⋯ menu of a list: which columns are shown and how wide, and what else concerns the whole list. -->
<script lang="ts">
  import { DropdownMenu } from 'bits-ui';
  import type { ColumnChoice } from '../lib/columns.svelte';
  import type { IconName } from '../lib/icons';
  import type { Column } from '../lib/table';
  import Icon from './Icon.svelte';

  export interface ListEntry {
    id: string;
    label: string;
    icon?: IconName;
    danger?: boolean;
    run: () => void;
  }
  /** What is on or off for the whole list. */
  export interface ListSwitch {
    id: string;
    label: string;
    title: string;
    on: boolean;
    set: (on: boolean) => void;
  }
  interface Props {
    testid: string;
    columns: Column<never>[];
    choice: ColumnChoice;
    toggle?: ListSwitch | undefined;
    /** What else can be done with the list. */
    entries?: ListEntry[];
  }
  let { testid, columns, choice, toggle, entries = [] }: Props = $props();

  const STEP = 16;

  function widen(event: KeyboardEvent, column: Column<never>) {
    const by = event.key === 'ArrowRight' ? STEP : event.key === 'ArrowLeft' ? -STEP : 0;
    if (by === 0) return;
    event.preventDefault();
    event.stopPropagation();
    const now = choice.apply([column])[0];
    choice.resize(column, (now?.by ?? column.width) + by);
  }
</script>

<DropdownMenu.Root>
  <DropdownMenu.Trigger
    class="btn icon ghost"
    aria-label="List options"
    title="List options"
    data-testid="{testid}.more"
  >
    <Icon name="dots" size={16} />
  </DropdownMenu.Trigger>
  <DropdownMenu.Portal>
    <DropdownMenu.Content
      class="popup menu"
      align="end"
      sideOffset={4}
      collisionPadding={8}
      loop
      data-testid="{testid}.more.menu"
    >
      {#if toggle}
        <DropdownMenu.CheckboxItem
          class="menu-item"
          title={toggle.title}
          checked={toggle.on}
          onCheckedChange={toggle.set}
          data-testid="{testid}.more.{toggle.id}"
        >
          <span class="tick">
            {#if toggle.on}<Icon name="check" size={16} />{/if}
          </span><span>{toggle.label}</span>
        </DropdownMenu.CheckboxItem>
        <DropdownMenu.Separator class="menu-line" />
      {/if}
      {#each entries as entry (entry.id)}
        <DropdownMenu.Item
          class="menu-item {entry.danger ? 'bad' : ''}"
          data-testid="{testid}.more.{entry.id}"
          onSelect={entry.run}
        >
          <Icon name={entry.icon ?? 'dots'} size={16} /><span>{entry.label}</span>
        </DropdownMenu.Item>
      {/each}
      {#if entries.length > 0}<DropdownMenu.Separator class="menu-line" />{/if}
      <DropdownMenu.Group>
        <DropdownMenu.GroupHeading class="menu-note t3">Columns</DropdownMenu.GroupHeading>
        {#each columns.filter((column) => !column.fixed) as column (column.id)}
          <DropdownMenu.CheckboxItem
            class="menu-item"
            closeOnSelect={false}
            checked={choice.isShown(column)}
            onCheckedChange={() => choice.toggle(column)}
            onkeydown={(event: KeyboardEvent) => widen(event, column)}
            data-testid="{testid}.column"
            data-column={column.id}
          >
            <span class="tick">
              {#if choice.isShown(column)}<Icon name="check" size={16} />{/if}
            </span>
            <span>{column.label || column.title}</span>
          </DropdownMenu.CheckboxItem>
        {/each}
      </DropdownMenu.Group>
      <div class="menu-note t3">Press ← or → to resize the highlighted column</div>
      {#if choice.changed}
        <DropdownMenu.Item class="menu-item" data-testid="{testid}.columns.reset" onSelect={() => choice.reset()}>
          <span class="tick"></span><span>Reset columns</span>
        </DropdownMenu.Item>
      {/if}
    </DropdownMenu.Content>
  </DropdownMenu.Portal>
</DropdownMenu.Root>

<style>
  .tick {
    display: inline-flex;
    width: 16px;
  }
</style>

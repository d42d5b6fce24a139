<!-- @component The quick filters of a list, as tabs with counts. Tabs that do not fit move into a menu. -->
<script lang="ts">
  import { DropdownMenu } from 'bits-ui';
  import { brief, count } from '../lib/format';
  import type { QuickFilter } from '../lib/table';
  import { textWidth } from '../lib/textWidth';
  import Icon from './Icon.svelte';

  interface Props {
    tabs: QuickFilter[];
    /** The ID of the selected tab. */
    on: string;
    testid: string;
    onpick: (id: string) => void;
  }
  let { tabs, on, testid, onpick }: Props = $props();

  /** Sizes in px: the strip's padding, the space around a tab's text, and the menu's button. */
  const [PADDING, GAP, MORE] = [14, 26, 70];
  let width = $state(0);

  function countOf({ n, of, isMinimum }: QuickFilter, format: (n: number) => string): string {
    if (n === undefined) return '';
    return `${format(n)}${isMinimum ? '+' : ''}${of === undefined || of < n ? '' : ` of ${format(of)}`}`;
  }
  const widthOf = (tab: QuickFilter) => textWidth(tab.label + countOf(tab, brief)) + GAP;

  const shown = $derived.by(() => {
    const kept = [...tabs];
    const needed = () => kept.reduce((sum, tab) => sum + widthOf(tab), PADDING);
    if (width === 0 || needed() <= width) return kept;
    for (let at = kept.length - 1; at > 0 && needed() + MORE > width; at -= 1) {
      if (kept[at]?.id !== on) kept.splice(at, 1);
    }
    return kept;
  });
  const rest = $derived(tabs.filter((tab) => !shown.includes(tab)));
</script>

<div class="tabs" role="group" aria-label="Quick filters" bind:clientWidth={width}>
  {#each shown as tab (tab.id)}
    <button
      type="button"
      class="tab"
      aria-pressed={tab.id === on}
      title={countOf(tab, count) || undefined}
      data-testid="{testid}.chip.{tab.id || 'all'}"
      onclick={() => onpick(tab.id)}
    >
      {tab.label}
      <span class={['count num', { alert: tab.warn && (tab.n ?? 0) > 0 }]}>{countOf(tab, brief)}</span>
    </button>
  {/each}
  {#if rest.length > 0}
    <DropdownMenu.Root>
      <DropdownMenu.Trigger class="tab" data-testid="{testid}.chips">
        More <Icon name="down" size={14} />
      </DropdownMenu.Trigger>
      <DropdownMenu.Portal>
        <DropdownMenu.Content class="popup menu" align="end" sideOffset={4} collisionPadding={8} loop>
          {#each rest as tab (tab.id)}
            <DropdownMenu.Item
              class="menu-item"
              data-testid="{testid}.chips.{tab.id || 'all'}"
              onSelect={() => onpick(tab.id)}
            >
              {tab.label}<span class="sub num push">{countOf(tab, count)}</span>
            </DropdownMenu.Item>
          {/each}
        </DropdownMenu.Content>
      </DropdownMenu.Portal>
    </DropdownMenu.Root>
  {/if}
</div>

<style>
  .tabs {
    height: 36px;
    contain: strict;
  }
  .tabs > :global(.tab) {
    height: 36px;
    padding: 0;
  }
  .count.alert {
    color: var(--danger);
    font-weight: 600;
  }
</style>

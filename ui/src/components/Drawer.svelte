<!-- @component The panel beside a table. It takes the focus only when opened by keyboard, so that a
  mouse user's arrow keys keep moving in the table. Esc closes it and gives the focus back. -->
<script lang="ts">
  import type { Snippet } from 'svelte';
  import { setSetting, settings } from '../lib/settings.svelte';
  import Icon from './Icon.svelte';

  interface Props {
    label: string;
    testid: string;
    title: Snippet;
    children: Snippet;
    /** Whether the item no longer exists. The drawer then takes over the focus from the buttons that were removed. */
    gone?: boolean;
    onclose: () => void;
  }
  let { label, testid, title, children, gone = false, onclose }: Props = $props();

  /** Widths in px. The style sheet also keeps room for the list. */
  const [MIN, MAX, STEP] = [360, 1200, 40];
  let panel = $state<HTMLElement>();

  function widen(by: number) {
    if (panel && by) setSetting('drawerWidth', Math.max(MIN, Math.min(Math.round(panel.offsetWidth + by), MAX)));
  }

  $effect(() => {
    if (gone && document.activeElement === document.body) panel?.focus();
  });

  function keydown(event: KeyboardEvent) {
    if (event.key !== 'Escape' || event.defaultPrevented) return;
    event.preventDefault();
    event.stopPropagation();
    onclose();
  }
</script>

<!-- svelte-ignore a11y_no_noninteractive_element_interactions (Esc closes it; everything else is in its buttons) -->
<aside
  class="drawer"
  aria-label={label}
  data-testid="{testid}.drawer"
  data-drawer
  style:width={settings.drawerWidth ? `${settings.drawerWidth}px` : undefined}
  tabindex="-1"
  bind:this={panel}
  onkeydown={keydown}
>
  <header>
    <div class="title">{@render title()}</div>
    <button
      class="btn icon ghost"
      type="button"
      aria-label="Close"
      title="Close (Esc)"
      data-testid="{testid}.close"
      onclick={onclose}
    >
      <Icon name="close" size={16} />
    </button>
  </header>
  <div class="content">{@render children()}</div>
  <!-- svelte-ignore a11y_no_noninteractive_tabindex (a separator with a value is a widget) -->
  <div
    class="edge"
    role="separator"
    tabindex="0"
    aria-label="Drawer width"
    aria-orientation="vertical"
    aria-valuemax={MAX}
    aria-valuenow={settings.drawerWidth || MIN}
    onpointerdown={(event) => event.currentTarget.setPointerCapture(event.pointerId)}
    onmousedown={(event) => event.preventDefault()}
    onpointermove={({ currentTarget: edge, pointerId, clientX }) =>
      edge.hasPointerCapture(pointerId) && widen(edge.getBoundingClientRect().x - clientX)}
    onkeydown={({ key }) => widen(key === 'ArrowLeft' ? STEP : key === 'ArrowRight' ? -STEP : 0)}
  ></div>
</aside>

<style>
  .drawer {
    display: flex;
    flex-direction: column;
    max-width: calc(100% - 400px);
    min-width: 360px;
    min-height: 0;
    border-left: 1px solid var(--line);
    background: var(--bg2);
    contain: size layout style;
  }
  .drawer:focus-visible {
    outline: none;
    border-left-color: var(--accent);
  }
  .edge {
    position: absolute;
    inset: 0 auto 0 0;
    width: 5px;
    cursor: col-resize;
    touch-action: none;
    -webkit-user-select: none;
    user-select: none;
  }
  .edge:hover {
    background: var(--accent);
  }
  header {
    display: flex;
    flex: none;
    align-items: center;
    gap: var(--s2);
    min-height: 44px;
    padding: 0 var(--s3) 0 var(--s4);
  }
  .title {
    flex: 1;
    min-width: 0;
    padding: 6px 0;
    color: var(--text3);
    overflow-wrap: anywhere;
  }
  .title :global(.pair) {
    flex-wrap: wrap;
    row-gap: 0;
  }
  .content {
    flex: 1;
    min-height: 0;
    overflow: auto;
    padding: 0 var(--s4) var(--s4);
    overscroll-behavior: contain;
  }
  .content :global(h3) {
    margin: var(--s4) 0 6px;
  }
  .content :global(hr) {
    margin: var(--s4) calc(-1 * var(--s4));
  }
  .content :global(.story-section) {
    margin: var(--s3) calc(-1 * var(--s4)) 0;
    padding: 10px var(--s4) 0;
    border-top: 1px solid var(--line);
  }
  .content :global(.story-head) {
    display: flex;
    align-items: baseline;
    gap: var(--s2);
    margin-bottom: var(--s1);
  }
  .content :global(.story-head h3) {
    margin: 0;
  }
  .content :global(.notice) {
    margin-bottom: var(--s3);
  }
</style>

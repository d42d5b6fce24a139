<!-- @component The panel below the header's Alerts button, with one tab for alerts and one for the activity log. -->
<script lang="ts">
  import { Dialog, Tabs } from 'bits-ui';
  import type { Component } from 'svelte';
  import Icon from '../components/Icon.svelte';
  import Lazy from '../controls/Lazy.svelte';
  import { count } from '../lib/format';
  import { live } from '../lib/live.svelte';
  import { currentTarget, LOCAL, route } from '../lib/route.svelte';
  import { settings } from '../lib/settings.svelte';
  import { singleKey } from '../lib/shortcuts';
  import { toasts } from '../lib/toasts.svelte';
  import { alertsPanel, closeAlerts, openAlerts, type PanelTab } from './panel.svelte';

  const FIRST_READ_MS = 60_000;
  const TABS: { id: PanelTab; label: string; load: () => Promise<{ default: Component }> }[] = [
    { id: 'alerts', label: 'Alerts', load: () => import('./AlertList.svelte') },
    { id: 'activity', label: 'Activity', load: () => import('./ActivityList.svelte') },
  ];

  let panel = $state<HTMLElement | null>(null);
  const active = $derived(live.overview?.alerts.count ?? 0);

  // The panel is mounted again for each connection. It opens by itself only until the user starts to work, or follows a link to a row.
  let mayOpen = currentTarget() !== LOCAL && settings.opensAlerts && !route.place.params.open;
  const openUntil = Date.now() + FIRST_READ_MS;
  $effect(() => {
    if (active === 0 || !mayOpen) return;
    mayOpen = false;
    if (Date.now() >= openUntil || document.querySelector('[role="dialog"][data-state="open"]')) return;
    openAlerts();
    alertsPanel.isAutomatic = true;
  });

  /** A panel that has opened by itself leaves the keyboard to the screen, and closes at the first key. */
  function anyKeydown(event: KeyboardEvent): void {
    mayOpen = false;
    const isOutside = !(event.target instanceof Element && event.target.closest('.popup'));
    if (alertsPanel.isAutomatic && isOutside && !['Shift', 'Control', 'Alt', 'Meta'].includes(event.key)) closeAlerts();
  }

  function focusTab(event: Event): void {
    event.preventDefault();
    if (alertsPanel.isAutomatic) return;
    panel?.querySelector<HTMLElement>('[role="tab"][aria-selected="true"]')?.focus();
  }

  /** The header button closes the panel itself, and a toast's Undo should leave it open. */
  function clickOutside(event: PointerEvent): void {
    const target = event.target instanceof Element ? event.target : null;
    if (target?.closest('[data-keeps-alerts-open], .toast')) event.preventDefault();
  }

  /** The app ignores shortcuts inside dialogs, so the panel handles the two that apply here. */
  function keydown(event: KeyboardEvent): void {
    if (event.defaultPrevented || !singleKey(event)) return;
    if (event.key === '!') closeAlerts();
    else if (event.key.toLowerCase() !== 'z' || !toasts.undoLast()) return;
    event.preventDefault();
  }
</script>

<svelte:window onpointerdowncapture={() => (mayOpen = false)} onkeydowncapture={anyKeydown} />

<Dialog.Root bind:open={alertsPanel.open}>
  <Dialog.Portal>
    <Dialog.Content
      bind:ref={panel}
      class="popup alerts-panel"
      aria-label="Alerts and activity"
      data-testid="alerts.panel"
      preventScroll={false}
      trapFocus={!alertsPanel.isAutomatic}
      onCloseAutoFocus={(event) => alertsPanel.isAutomatic && event.preventDefault()}
      onOpenAutoFocus={focusTab}
      onInteractOutside={clickOutside}
      onkeydown={keydown}
    >
      <Tabs.Root class="alerts-column" bind:value={alertsPanel.tab}>
        <Tabs.List class="tabs" aria-label="Alerts and activity">
          {#each TABS as tab (tab.id)}
            <Tabs.Trigger class="tab" value={tab.id} data-testid="alerts.tab.{tab.id}">
              {tab.label}
              {#if tab.id === 'alerts' && active > 0}<span class="count num">{count(active)}</span>{/if}
            </Tabs.Trigger>
          {/each}
        </Tabs.List>
        {#each TABS as tab (tab.id)}
          <Tabs.Content class="alerts-column" value={tab.id} tabindex={-1}>
            {#if alertsPanel.tab === tab.id}<Lazy load={tab.load} />{/if}
          </Tabs.Content>
        {/each}
      </Tabs.Root>
      <Dialog.Close
        class="btn ghost icon alerts-close"
        aria-label="Close"
        title="Close (Esc)"
        data-testid="alerts.close"
      >
        <Icon name="close" size={16} />
      </Dialog.Close>
    </Dialog.Content>
  </Dialog.Portal>
</Dialog.Root>

<style>
  :global(.alerts-panel) {
    position: fixed;
    top: 46px;
    right: var(--s2);
    display: flex;
    flex-direction: column;
    width: min(464px, 100vw - 16px);
    min-height: 160px;
    max-height: calc(100vh - 76px);
    overflow: hidden;
    outline: none;
    overflow-wrap: anywhere;
  }
  :global(.alerts-panel .tabs) {
    padding-top: var(--s1);
  }
  :global(.alerts-column:not([hidden])) {
    flex: auto;
    display: flex;
    flex-direction: column;
    min-height: 0;
    outline: none;
  }
  :global(.alerts-panel .tab:focus-visible) {
    margin-inline: -6px;
    padding-inline: 6px;
    border-radius: var(--r2);
  }
  .count {
    line-height: 1;
  }
  :global(.alerts-close) {
    position: absolute;
    top: 8px;
    right: var(--s2);
  }
</style>

// The state of the Alerts panel, which the header, the keyboard and the palette can open.
import { connectionState } from '../lib/route.svelte';

export type PanelTab = 'alerts' | 'activity';

export const alertsPanel = connectionState<{ open: boolean; isAutomatic: boolean; tab: PanelTab }>({
  open: false,
  isAutomatic: false,
  tab: 'alerts',
});

export function openAlerts(tab: PanelTab = 'alerts'): void {
  alertsPanel.tab = tab;
  alertsPanel.isAutomatic = false;
  alertsPanel.open = true;
}

export function closeAlerts(): void {
  alertsPanel.open = false;
}

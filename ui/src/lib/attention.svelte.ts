export { alertsPanel as attention } from '../alerts/panel.svelte';

// Which of many an action left as they were, for the dialog that lists them with their reasons.
import type { Skipped } from '../bindings/Skipped';
import { connectionState } from './route.svelte';

export const leftAlone = connectionState<{ title: string; items: Skipped[]; open: boolean }>({
  title: '',
  items: [],
  open: false,
});

export function showLeftAlone(title: string, items: Skipped[]): void {
  leftAlone.title = title;
  leftAlone.items = items;
  leftAlone.open = true;
}

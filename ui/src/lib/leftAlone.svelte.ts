// Which of many an action left as they were, for the dialog that lists them with their reasons.
import type { Skipped } from '../bindings/Skipped';
import { connectionState } from './route.svelte';
import type { ToastOffer } from './toasts.svelte';

export const leftAlone = connectionState<{ title: string; items: Skipped[]; offer: ToastOffer | null; open: boolean }>({
  title: '',
  items: [],
  offer: null,
  open: false,
});

/** `offer` concerns the jobs that the action did remove. */
export function showLeftAlone(title: string, items: Skipped[], offer: ToastOffer | null): void {
  leftAlone.title = title;
  leftAlone.items = items;
  leftAlone.offer = offer;
  leftAlone.open = true;
}

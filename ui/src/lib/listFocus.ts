// Moves the keyboard focus to the screen's table or its drawer.
import { onMount, tick } from 'svelte';

interface List {
  /** Takes the focus and leaves the cursor as it is. */
  focusOnly: () => void;
  /** Takes the focus, and moves the cursor to the first row unless it is on a row of the list. */
  enter: () => void;
}

let list: List | null = null;

/** Registers the calling table, and focuses it unless the user is working elsewhere in the screen. */
export function registerList(table: List): void {
  onMount(() => {
    list = table;
    if (!document.activeElement?.closest('main')) focusList();
    return () => {
      if (list === table) list = null;
    };
  });
}

/** Focuses the list after a navigation, unless a dialog is open. */
export function focusList(): void {
  if (!document.querySelector('[role="dialog"][data-state="open"]')) list?.focusOnly();
}

/** Focuses the list if the focused control has just disappeared. */
export async function recoverFocus(): Promise<void> {
  await tick();
  if (document.activeElement === document.body) focusList();
}

/** An attachment for a control that can disappear while it has the focus. */
export const handsOverFocus = () => () => void recoverFocus();

/** Focuses the drawer as soon as it is rendered. */
export async function focusDrawer(): Promise<void> {
  await tick();
  document.querySelector<HTMLElement>('[data-drawer]')?.focus();
}

export function enterList(): void {
  list?.enter();
}

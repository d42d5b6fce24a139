// Decides when a single key may act as a shortcut.
import { settings } from './settings.svelte';

/** Whether a key press without Ctrl may act: never while a text is typed, and only when single keys are on. */
export function singleKey(event: KeyboardEvent): boolean {
  if (!settings.singleKeys || event.ctrlKey || event.metaKey || event.altKey) return false;
  return !isTyping(event.target);
}

export function isTyping(target: EventTarget | null): boolean {
  if (!(target instanceof HTMLElement)) return false;
  // A box to tick takes no letters.
  if (target instanceof HTMLInputElement && ['checkbox', 'radio'].includes(target.type)) return false;
  // A drop-down list uses letters to find an option.
  if (target.matches('[role="combobox"]')) return true;
  return target.isContentEditable || ['INPUT', 'TEXTAREA', 'SELECT'].includes(target.tagName);
}

/** How long the second key of a chord is waited for, in ms. */
const CHORD_MS = 1500;
let chordUntil = 0;

/** The first key of a chord was pressed: the next one belongs to it, wherever the focus is. */
export function beginChord(): void {
  chordUntil = Date.now() + CHORD_MS;
}

export function endChord(): void {
  chordUntil = 0;
}

export function inChord(): boolean {
  return Date.now() < chordUntil;
}

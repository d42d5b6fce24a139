// The keyboard: which keys exist, for the list behind `?`, and when a single key may act.
import { settings } from './settings.svelte';

export interface ShortcutGroup {
  where: string;
  keys: [keys: string, does: string][];
}

export const SHORTCUTS: ShortcutGroup[] = [
  {
    where: 'Global',
    keys: [
      ['Ctrl K', 'search or run a command'],
      ['/', 'filter'],
      ['L', 'pause or resume live updates'],
      ['!', 'show alerts'],
      ['N', 'add a job'],
      ['Z', 'undo'],
      ['Esc', 'close the panel; press again to clear the selection'],
      ['Ctrl O', 'connect to a server'],
      ['Ctrl ,', 'settings'],
      ['?', 'show shortcuts'],
    ],
  },
  {
    where: 'Go to a screen',
    keys: ['Adds', 'Keys', 'Jobs', 'Queues', 'Schedules', 'Clients', 'History', 'What if', 'Playground'].map(
      (screen) => [`G then ${screen[0]}`, screen],
    ),
  },
  {
    where: 'Tables',
    keys: [
      ['↑ or K', 'previous row'],
      ['↓ or J', 'next row'],
      ['Enter', 'open'],
      ['Home or End', 'first or last row'],
      ['PgUp or PgDn', 'previous or next page'],
      ['Ctrl C', 'copy ID'],
      ['Space', 'select'],
      ['Shift ↑ ↓', 'select a range'],
      ['Ctrl A', 'select loaded rows; press again for all matches'],
      ['Shift F10', 'context menu'],
    ],
  },
  {
    where: 'Adds',
    keys: [
      ['E', 'edit and replay'],
      ['R then Enter', 'replay'],
      ['Shift R', 'replay multiple times'],
      ['C', 'copy as code'],
      ['O', 'show key'],
    ],
  },
  {
    where: 'Keys',
    keys: [
      ['X then Enter', 'release'],
      ['T', 'set or extend the TTL'],
      ['O', 'show owner'],
      ['R then Enter', 'replay the last add'],
    ],
  },
  {
    where: 'Jobs',
    keys: [
      ['R then Enter', 'retry'],
      ['P then Enter', 'run now'],
      ['E', 'edit payload'],
      ['O', 'show key'],
      ['Del then Enter', 'remove'],
    ],
  },
  {
    where: 'Playground',
    keys: [
      ['Space', 'add a job'],
      ['1 2 3', 'select the lane that W, C and F apply to'],
      ['W', 'pull a job'],
      ['C', 'complete a job'],
      ['F', 'fail a job'],
      ['S', 'step'],
      ['0', 'reset'],
    ],
  },
];

/** Whether a key press without Ctrl may act: never while a text is typed, and only when single keys are on. */
export function singleKey(event: KeyboardEvent): boolean {
  if (!settings.singleKeys || event.ctrlKey || event.metaKey || event.altKey) return false;
  return !isTyping(event.target);
}

export function isTyping(target: EventTarget | null): boolean {
  if (!(target instanceof HTMLElement)) return false;
  // A box to tick takes no letters.
  if (target instanceof HTMLInputElement && ['checkbox', 'radio'].includes(target.type)) return false;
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

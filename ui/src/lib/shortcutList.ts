// The keyboard shortcuts that the help dialog lists.
import { hasScreen, SCREEN_LABELS, supports, type Capability } from './capabilities';
import { live } from './live.svelte';
import { places } from './places.svelte';
import type { Screen } from './route.svelte';
import { connectedSystem } from './system';

type Shortcut = [keys: string, action: string, works?: boolean];

export interface ShortcutGroup {
  title: string;
  shortcuts: Shortcut[];
}

/** The screens that open with G and the first letter of their name. */
const CHORD_SCREENS: Screen[] = [
  'adds',
  'keys',
  'jobs',
  'queues',
  'schedules',
  'clients',
  'history',
  'whatif',
  'playground',
];

const TABLES: Shortcut[] = [
  ['↑ or K', 'Previous row'],
  ['↓ or J', 'Next row'],
  ['Home or End', 'First or last row'],
  ['PgUp or PgDn', 'Page up or down'],
  ['Enter', 'Open'],
  ['Ctrl C', 'Copy ID'],
  ['Space', 'Select'],
  ['Shift ↑ or Shift ↓', 'Select a range'],
  ['Ctrl A', 'Select all (press again to include rows not yet loaded)'],
  ['Shift F10', 'Open the context menu'],
];

const PLAYGROUND: Shortcut[] = [
  ['Space', 'Add a job'],
  ['W', 'Pull a job'],
  ['C', 'Complete a job'],
  ['F', 'Fail a job'],
  ['1 or 2 or 3', 'Select a lane'],
  ['R', 'Run or pause'],
  ['S', 'Step'],
  ['0 or Home', 'Go to the start'],
  ['End', 'Show the answer'],
  ['→ or ←', 'Next or previous step, or move the focused add'],
  ['Delete', 'Delete the selected add'],
  ['Z or Shift Z', 'Undo or redo'],
];

const canChange = (capability: Capability): boolean => !live.readOnly && supports(capability);

const globalShortcuts = (): Shortcut[] => [
  ['Ctrl K', 'Search or run a command'],
  ['/', 'Filter'],
  ['L', 'Pause or resume live updates'],
  ['!', 'Show alerts'],
  ['N', 'Add a job', canChange('addJobs')],
  ['Z', 'Undo', canChange('restore')],
  ['Esc', 'Close the panel (press again to deselect)'],
  ['Ctrl O', 'Connect to a server', places.allowed],
  ['Ctrl ,', 'Open Settings'],
  ['?', 'Show shortcuts'],
];

const addShortcuts = (): Shortcut[] => [
  ['R then Enter', 'Replay', canChange('replay')],
  ['Shift R', 'Replay multiple times', canChange('loadRuns')],
  ['C', 'Copy as code', supports('addLog') || connectedSystem() === 'bullmq'],
  ['O', 'Show key'],
];

const keyShortcuts = (): Shortcut[] => [
  ['X then Enter', 'Release', canChange('release')],
  ['T', 'Set or extend the TTL', canChange('keyTtl')],
  ['O', 'Show owner'],
  ['R then Enter', 'Replay the last add', canChange('addLog')],
];

const jobShortcuts = (): Shortcut[] => [
  ['R then Enter', 'Retry', canChange('changeJobs')],
  ['P then Enter', 'Run now', canChange('changeJobs')],
  ['E', 'Edit payload', canChange('editData')],
  ['O', 'Show key'],
  ['Del', 'Remove', canChange('changeJobs')],
];

/** Returns the shortcuts that work on the current connection. */
export function availableShortcuts(): ShortcutGroup[] {
  const chords = CHORD_SCREENS.map((screen): Shortcut => [
    `G then ${SCREEN_LABELS[screen].charAt(0)}`,
    SCREEN_LABELS[screen],
    hasScreen(screen),
  ]);
  const on = (screen: Screen, shortcuts: Shortcut[]): ShortcutGroup => ({
    title: SCREEN_LABELS[screen],
    shortcuts: hasScreen(screen) ? shortcuts : [],
  });
  return [
    { title: 'Global', shortcuts: globalShortcuts() },
    { title: 'Go to a screen', shortcuts: chords },
    { title: 'Tables', shortcuts: TABLES },
    on('playground', PLAYGROUND),
    on('adds', addShortcuts()),
    on('keys', keyShortcuts()),
    on('jobs', jobShortcuts()),
  ]
    .map(({ title, shortcuts }) => ({ title, shortcuts: shortcuts.filter(([, , works = true]) => works) }))
    .filter(({ shortcuts }) => shortcuts.length > 0);
}

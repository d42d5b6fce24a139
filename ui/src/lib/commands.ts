// The palette's commands. Their availability comes from the connection's capabilities.
import { currentRow, selectedRows } from './currentRow.svelte';
import { openAlerts } from '../alerts/panel.svelte';
import { manageConnections, openConnectionDialog } from '../connections/dialog.svelte';
import { connectTo } from '../connections/open.svelte';
import type { Tone } from '../controls/tone';
import { copyText } from './actions';
import { address } from './broker';
import { SCREEN_LABELS, SCREEN_LETTERS, supports, whyNoScreen, whyUnsupported } from './capabilities';
import { openComposer } from './composer.svelte';
import type { TimesMode } from './format';
import { live } from './live.svelte';
import { colorOf, goHome, here, isLookingOnly, lookOnly, mayChange, places } from './places.svelte';
import { go, route, SCREENS, type Screen } from './route.svelte';
import { setSetting, settings, TIMES_LABEL, type Density, type Theme } from './settings.svelte';
import { connectedSystem } from './system';
import { toasts } from './toasts.svelte';

export interface PaletteCommand {
  id: string;
  label: string;
  detail?: string;
  /** The keyboard shortcut. */
  hint?: string;
  /** The color of a dot before the label. */
  tone?: Tone;
  /** Why the command is unavailable, or null. */
  reason: string | null;
  run: () => void;
}

const THEMES: Theme[] = ['system', 'dark', 'light'];
const DENSITIES: Density[] = ['normal', 'compact'];
const SCREEN_DETAILS: Partial<Record<Screen, string>> = {
  whatif: 'Test a deduplication rule',
  start: 'Connect a client',
};

/** Returns the commands for the selected rows, the current row and the current connection, in display order. */
export function paletteCommands(showShortcuts: () => void): PaletteCommand[] {
  const row = currentRow();
  const selected = selectedRows();
  return [
    ...(selected?.commands() ?? []).map(({ id, label, key, run }) => {
      return command(`selection.${id}`, label, run, { detail: 'selected rows', hint: key });
    }),
    ...(row?.commands() ?? []).map(({ id, label, key, run, reason }) => {
      const hint = selected?.keys.includes(key) ? '' : key;
      return command(`row.${id}`, label, run, { detail: row?.name ?? '', hint, reason: reason ?? null });
    }),
    ...screenCommands(),
    ...jobCommands(),
    ...connectionCommands(),
    ...preferenceCommands(),
    command('shortcuts', 'Keyboard shortcuts', showShortcuts, { hint: '?' }),
  ];
}

function command(id: string, label: string, run: () => void, more: Partial<PaletteCommand> = {}): PaletteCommand {
  return { id, label, run, reason: null, ...more };
}

function screenCommands(): PaletteCommand[] {
  const hintOf = (screen: Screen): string => {
    const letter = Object.keys(SCREEN_LETTERS).find((key) => SCREEN_LETTERS[key] === screen);
    if (letter) return `G ${letter.toUpperCase()}`;
    return screen === 'settings' ? 'Ctrl ,' : '';
  };
  const open = (screen: Screen): PaletteCommand =>
    command(screen, SCREEN_LABELS[screen], () => go(screen), {
      detail: SCREEN_DETAILS[screen] ?? '',
      hint: hintOf(screen),
      reason: whyNoScreen(screen),
    });
  return [
    ...SCREENS.filter((screen) => screen !== 'connect' && screen !== 'start').map(open),
    ...(route.place.at ? [] : [open('start')]),
    command('attention', 'Alerts', () => openAlerts(), { hint: '!' }),
    command('activity', 'Activity log', () => openAlerts('activity')),
  ];
}

function jobCommands(): PaletteCommand[] {
  const reason = live.readOnly ? 'This link is read-only.' : whyUnsupported('addJobs');
  const needsCode = !supports('addJobs') && connectedSystem() !== null;
  return [
    command('failed', 'Failed jobs', () => go('jobs', { state: 'failed' })),
    command('add', 'Add job', () => openComposer(), { hint: 'N', reason }),
    ...(needsCode ? [command('code', 'Generate code to add a job', () => openComposer())] : []),
  ];
}

function connectionCommands(): PaletteCommand[] {
  const current = here();
  const commands = places.saved
    .filter((saved) => saved.address !== current?.address)
    .map((saved) =>
      command(`connection.${saved.id}`, `Connect to ${saved.name}`, () => void connectTo(saved.address), {
        detail: `${saved.label} · ${saved.location}`,
        tone: colorOf(saved),
      }),
    );
  if (places.allowed) {
    commands.push(command('elsewhere', 'Connect to a server…', () => openConnectionDialog(), { hint: 'Ctrl O' }));
  }
  if (places.saved.length > 0) commands.push(command('manage', 'Manage connections…', () => manageConnections()));
  if (!current) {
    return [...commands, command('copy', 'Copy address', () => void copyText(address(live.overview), 'the address'))];
  }
  if (live.overview?.place && !live.readOnly) {
    const [label, change] = isLookingOnly() ? ['Allow changes…', mayChange] : ['Switch to read-only', lookOnly];
    commands.push(command('access', label, () => void change().catch((error: Error) => toasts.error(error.message))));
  }
  return [...commands, command('home', 'Back to local broker', () => goHome())];
}

function preferenceCommands(): PaletteCommand[] {
  const times = Object.keys(TIMES_LABEL) as TimesMode[];
  return [
    command('pause', 'Pause or resume live updates', () => live.setPaused(!live.paused), { hint: 'L' }),
    ...THEMES.map((theme) => command(`theme-${theme}`, `Theme: ${theme}`, () => setSetting('theme', theme))),
    ...DENSITIES.map((rows) => command(`density-${rows}`, `Rows: ${rows}`, () => setSetting('density', rows))),
    ...times.map((mode) => command(`times-${mode}`, `Times: ${TIMES_LABEL[mode]}`, () => setSetting('times', mode))),
    command('singleKeys', 'Toggle single-key shortcuts', () => setSetting('singleKeys', !settings.singleKeys)),
  ];
}

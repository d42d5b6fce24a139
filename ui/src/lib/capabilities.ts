// What the current connection supports. Screens ask here instead of testing which kind of server they show.
import type { CapabilitiesView } from '../bindings/CapabilitiesView';
import { live } from './live.svelte';
import { isBullMq } from './queueId';
import { route, type Screen } from './route.svelte';

export type Capability = keyof CapabilitiesView;

export const SCREEN_LABELS: Record<Screen, string> = {
  start: 'Get started',
  adds: 'Adds',
  keys: 'Keys',
  jobs: 'Jobs',
  queues: 'Queues',
  schedules: 'Schedules',
  clients: 'Clients',
  history: 'History',
  whatif: 'Rules',
  playground: 'Playground',
  settings: 'Settings',
  connect: 'Connections',
};

/** Screens that open when their letter is pressed after `g`. */
export const SCREEN_LETTERS: Record<string, Screen> = {
  a: 'adds',
  k: 'keys',
  j: 'jobs',
  q: 'queues',
  s: 'schedules',
  c: 'clients',
  h: 'history',
  r: 'whatif',
  w: 'whatif',
  p: 'playground',
};

/** The capability that a screen needs, besides the list that it shows. */
const SCREEN_NEEDS: Partial<Record<Screen, Capability>> = { clients: 'clients', whatif: 'rules' };
/** Screens that every connection has. */
const UNIVERSAL_SCREENS: Screen[] = ['keys', 'history', 'playground', 'settings', 'connect'];
const NOT_CONNECTED = 'The server has not responded yet.';

/** What the local broker offers only for bunqueue queues. */
const BUNQUEUE_ONLY: Capability[] = ['rules', 'limits', 'queueSettings', 'loadRuns', 'failJobs'];

/** Returns whether the current connection has a capability, for `queue` if given. A remote one has none until its overview arrives. */
export function supports(capability: Capability, queue = ''): boolean {
  return whyUnsupported(capability) === null && !(BUNQUEUE_ONLY.includes(capability) && isBullMq(queue));
}

/** Returns why the current connection lacks a capability, or null if it has it. */
export function whyUnsupported(capability: Capability): string | null {
  if (!route.place.at) return capability === 'liveCapture' ? 'The local broker already records every add.' : null;
  const support = live.overview?.place?.capabilities[capability];
  if (!support) return NOT_CONNECTED;
  return support.supported ? null : (support.reason ?? 'The server does not support this.');
}

/** Returns whether the current connection can show a screen. */
export function hasScreen(screen: Screen): boolean {
  return whyNoScreen(screen) === null;
}

/** Returns why the current connection cannot show a screen, or null if it can. */
export function whyNoScreen(screen: Screen): string | null {
  if (!route.place.at || UNIVERSAL_SCREENS.includes(screen)) return null;
  if (screen === 'start') return 'This is available only on the local broker.';
  const capability = SCREEN_NEEDS[screen];
  if (capability) return whyUnsupported(capability);
  const lists = live.overview?.place?.lists;
  // Assumed until the overview arrives, so that the navigation does not jump.
  if (!lists || lists.some((list) => list === screen)) return null;
  const reason = screen === 'adds' ? whyUnsupported('pastAdds') : screen === 'schedules' && whyUnsupported('schedules');
  return reason || `The server does not list its ${screen}.`;
}

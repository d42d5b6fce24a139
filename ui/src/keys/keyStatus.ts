// How a key's status is worded and grouped in the list and the drawer.
import type { KeyAlert } from '../bindings/KeyAlert';
import type { KeyRow } from '../bindings/KeyRow';
import { middle, shortId } from '../lib/format';
import type { IconName } from '../lib/icons';
import { plainId } from '../lib/route.svelte';
import type { Section } from '../lib/sections';
import type { Tone } from '../lib/table';
import { STATES, stateVerb } from '../lib/words';

const SECTIONS = {
  stuck: {
    rank: 0,
    title: 'Job finished or no longer exists',
    hint: 'These keys must be released manually',
  },
  retained: { rank: 1, title: 'Blocked job IDs', hint: 'These IDs cannot be reused until their jobs are removed' },
  blocked: { rank: 2, title: 'Blocked by a flow', hint: 'The job is waiting for a child that will not complete' },
  renewed: {
    rank: 3,
    title: 'Kept alive by duplicates',
    hint: 'The job has finished, but `extend` keeps resetting the TTL',
  },
  held: { rank: 4, title: 'Other keys', hint: 'These keys are not known to be stuck', isRest: true },
} satisfies Record<string, Section>;

const hasAlert = (row: KeyRow, code: KeyAlert['code']) => row.attention.some((alert) => alert.code === code);
export const hasFinished = (row: KeyRow): boolean => ['completed', 'failed', 'gone'].includes(row.ownerState);

/** Returns whether a finished job, or a parent that cannot run, still holds its ID. */
export const isRetained = (row: KeyRow): boolean => row.kind === 'jobId' && (hasFinished(row) || !!row.missingOwner);

export function sectionOf(row: KeyRow): Section {
  if (isRetained(row)) return hasFinished(row) ? SECTIONS.retained : SECTIONS.blocked;
  if (!row.stuck) return SECTIONS.held;
  if (hasAlert(row, 'renewed')) return SECTIONS.renewed;
  return hasAlert(row, 'blocked') ? SECTIONS.blocked : SECTIONS.stuck;
}

export function markOf(row: KeyRow): { icon: IconName; tone: Tone } {
  const [worst] = row.attention;
  if (sectionOf(row) === SECTIONS.renewed) return { icon: 'redo', tone: 'warn' };
  if (row.stuck || worst?.severity === 'error') return { icon: 'warn', tone: 'danger' };
  if (worst?.severity === 'warn') return { icon: 'warn', tone: 'warn' };
  return { icon: worst || isRetained(row) ? 'info' : 'keys', tone: 'gray' };
}

/** Returns the title of an alert that the row's section and columns do not already state, or an empty string. */
export function warningOf(row: KeyRow): string {
  const discarded = hasAlert(row, 'data_lost') ? 'Payload discarded' : '';
  return row.stuck ? '' : (row.attention.find((alert) => alert.severity !== 'info')?.title ?? discarded);
}

/** Describes a key's owner in a few words. */
export function ownerText(row: KeyRow): string {
  // On a remote server, `gone` also covers a job that exists but has no state, or belongs to another key.
  if (row.missingOwner) return row.missingOwner;
  return `Job ${row.kind === 'jobId' ? '' : `${middle(shortId(plainId(row.ownerId)), 20)} `}${stateVerb(row.ownerState)}`;
}

/** Returns the drawer's headline for a key that does not need a fix. */
export function headline(row: KeyRow): string {
  if (row.ownerId === '') return 'Not held';
  if (hasFinished(row)) return 'Held by a finished job';
  if (row.ownerState === 'waiting-children') return 'Held by a parent job';
  return `Held by ${row.ownerState === 'active' ? 'an' : 'a'} ${STATES[row.ownerState].text} job`;
}

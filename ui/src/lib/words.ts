// The vocabulary of chips and states: word, icon and colour of each. Sentences are not here; they come from the broker.
import type { AddRow } from '../bindings/AddRow';
import type { Chip } from '../bindings/Chip';
import type { JobState } from '../bindings/JobState';
import type { Strategy } from '../bindings/Strategy';
import type { IconName } from './icons';

export interface Word {
  text: string;

  icon: IconName;
  /** A colour token without its dashes. */
  color: string;
}

export const CHIPS: Record<Chip, Word> = {
  created: { text: 'created', icon: 'plus', color: 'ok' },
  returned: { text: 'deduplicated', icon: 'return', color: 'dedup' },
  extended: { text: 'extended', icon: 'extend', color: 'dedup' },
  replaced: { text: 'replaced', icon: 'swap', color: 'accent' },
  moved: { text: 'key transferred', icon: 'move', color: 'accent' },
  held: { text: 'deferred', icon: 'dots', color: 'accent' },
  rejected: { text: 'rejected', icon: 'cross', color: 'danger' },
  unknown: { text: 'unknown', icon: 'info', color: 'text2' },
};

export const STATUSES: Record<NonNullable<AddRow['status']>, Word> = {
  completed: { text: 'completed', icon: 'check', color: 'ok' },
  pending: { text: 'pending', icon: 'stateWaiting', color: 'text2' },
  failed: { text: 'failed', icon: 'cross', color: 'danger' },
  repeated: { text: 'repeated', icon: 'return', color: 'dedup' },
  superseded: { text: 'superseded', icon: 'swap', color: 'text2' },
  'not-run': { text: 'not run', icon: 'warn', color: 'warn' },
  unknown: { text: 'unknown', icon: 'info', color: 'text2' },
};

export const STATES: Record<JobState, Word> = {
  waiting: { text: 'waiting', icon: 'stateWaiting', color: 'text2' },
  prioritized: { text: 'prioritized', icon: 'statePrioritized', color: 'text2' },
  delayed: { text: 'delayed', icon: 'stateDelayed', color: 'warn' },
  active: { text: 'active', icon: 'stateActive', color: 'accent' },
  'waiting-children': { text: 'waiting for children', icon: 'stateChildren', color: 'dedup' },
  completed: { text: 'completed', icon: 'check', color: 'ok' },
  failed: { text: 'failed', icon: 'cross', color: 'danger' },
  gone: { text: 'no longer exists', icon: 'stateGone', color: 'danger' },
};

/** Returns a state as a predicate, such as "is waiting", "has completed" or "no longer exists". */
export function stateVerb(state: JobState): string {
  if (state === 'gone') return STATES.gone.text;
  return `${state === 'completed' || state === 'failed' ? 'has' : 'is'} ${STATES[state].text}`;
}

/** Returns a phrase such as "failed job", or only "job" for a state that is not an adjective. */
export function jobInState(state: JobState): string {
  return state === 'gone' || state === 'waiting-children' ? 'job' : `${state} job`;
}

const STRATEGIES: Record<Strategy, string> = {
  plain: 'default',
  extend: 'extend',
  replace: 'replace',
  keepLast: 'keepLastIfActive',
};

export const strategyName = (strategy: Strategy | null): string => (strategy ? STRATEGIES[strategy] : 'Unknown');

/** Why a job is a dead letter: the protocol's word, and what it means. */
export const REASONS: Record<string, string> = {
  max_attempts_exceeded: 'max attempts reached',
  timeout: 'timed out',
  stalled: 'stalled',
  unknown: 'marked as failed',
  explicit_fail: 'failed',
};

// The headline and first sentence of a job's drawer.
import type { JobRow } from '../bindings/JobRow';
import { timeSince, timeUntil } from '../lib/clock.svelte';
import { age, capitalized, isJustNow, overdue, plural, timeLeft, took, visible } from '../lib/format';
import { live } from '../lib/live.svelte';
import type { Tone } from '../lib/table';
import { REASONS, STATES } from '../lib/words';

/** Returns the word, icon and color for a job's state. */
export function stateWord(row: JobRow): (typeof STATES)['active'] {
  const word = STATES[row.state];
  if (row.removed?.isBroughtBack) return { ...STATES.waiting, icon: 'redo', text: 'Brought back' };
  if (row.removed?.replayedBy) return { ...STATES.waiting, icon: 'redo', text: 'Replayed' };
  if (row.removed?.mayBeBack) return { ...word, icon: 'warn', color: 'warn', text: 'May be back' };
  if (row.removed?.copy?.isConfirmed === false) return { ...word, icon: 'warn', color: 'warn', text: 'Unconfirmed' };
  if (row.removed && row.state === 'gone') return { ...STATES.waiting, icon: 'trash', text: 'Removed' };
  if (row.removed) return { ...word, text: `${capitalized(word.text)}, removed` };
  if (disconnectedAt(row) !== null) return { ...word, icon: 'warn', color: 'warn', text: 'Worker disconnected' };
  if (row.isAbandoned) return { ...word, icon: 'warn', color: 'warn', text: 'Worker lost' };
  return { ...word, text: capitalized(word.text) };
}

/** Returns when the connection of an active job's worker closed. A worker that is only silent may still be running the job. */
export const disconnectedAt = ({ disconnectedAt, holder }: JobRow): number | null =>
  disconnectedAt ?? (holder?.client ? null : (holder?.goneSince ?? null));

export const hasLostWorker = (row: JobRow): boolean => !!row.isAbandoned || disconnectedAt(row) !== null;

/** The libraries end a worker's ID with a process ID or a time and a random suffix, or use a UUID. */
const GENERATED_ID = /-\d+-[\da-z]{8}$|^[\da-f]{8}(-?[\da-f]{4}){3}-?[\da-f]{12}\b/;

/** Returns a worker's label without the ID that its library generated. The result can be empty. */
export const workerName = (label: string): string =>
  label
    .split(', ')
    .filter((part) => !GENERATED_ID.test(part))
    .join(', ');

export function toneOfJob(row: JobRow): Tone {
  const color = stateWord(row).color;
  return color === 'text2' ? 'gray' : (color as Tone);
}

/** Returns " 3m ago", or an empty string if the time is unknown. */
function ago(at: number | null): string {
  if (at === null) return '';
  const elapsed = timeSince(at) - at;
  return isJustNow(elapsed) ? ' just now' : ` ${age(elapsed)} ago`;
}

/** Describes a job's state. Times in the text tick when it is used in a component. */
export function summarize(row: JobRow): string {
  if (!row.removed) return describeState(row);
  if (row.removed.copy) return `Onceover saved this copy${ago(row.removed.at)}, before it removed the job.`;
  if (row.removed.isLost) {
    const end = row.state === 'completed' ? describeState(row) : 'The outcome of this job is unknown.';
    return `${end} It was removed shortly before the broker stopped, and this part of its record was not saved.`;
  }
  const removal = `It was removed${ago(row.removed.at)}, and this is its record from the add log.`;
  return `${row.state === 'gone' ? 'The job never finished.' : describeState(row)} ${removal}`;
}

function describeState(row: JobRow): string {
  const { startedAt, finishedAt, runAt } = row;
  const attempts = row.attemptsUnknown || row.attemptsMade === 0 ? '' : ` after ${plural(row.attemptsMade, 'attempt')}`;
  switch (row.state) {
    case 'failed':
      return `The job failed${ago(finishedAt)}${attempts}${row.reason ? ` (${REASONS[row.reason] ?? row.reason})` : ''}.`;
    case 'completed': {
      const runTime = startedAt !== null && finishedAt !== null ? ` and took ${took(finishedAt - startedAt)}` : '';
      return `The job completed${ago(finishedAt)}${runTime}.`;
    }
    case 'active': {
      if (row.isAbandoned && !row.disconnectedAt)
        return `The job started${ago(startedAt)}, and its lock has expired. It stays active until a running worker detects the stall.`;
      const name = workerName(row.holder?.name ?? '');
      const worker = name ? `Worker ${visible(name)}` : 'A worker';
      if (row.holder?.client && row.holder.goneSince !== null)
        return `${worker} is connected, but was last heard from${ago(row.holder.goneSince)}.`;
      const closedAt = disconnectedAt(row);
      if (closedAt === null) return `${worker} started the job${ago(startedAt)}.`;
      const outlook = row.holder
        ? ''
        : ' Unless it reconnects, the job stalls once its lock has expired and another worker is running.';
      return `${name ? worker : 'The worker'} disconnected${ago(closedAt)}.${outlook}`;
    }
    case 'delayed': {
      if (runAt === null || !live.connected) return 'The job is waiting for its delay to end.';
      const left = runAt - timeUntil(runAt);
      return left > 0 ? `The job is due in ${timeLeft(left)}.` : `The job is ${overdue(-left)}.`;
    }
    case 'waiting-children':
      return 'This job will run once its dependencies have completed.';
    case 'gone':
      return 'The server does not list this job in any state.';
    case 'waiting':
    case 'prioritized':
      return row.createdAt === null
        ? 'The job is waiting to run.'
        : `The job was added${ago(row.createdAt)} and is waiting to run.`;
  }
}

// Opens the confirmations that concern saved copies of removed jobs.
import { ask } from './live.svelte';
import { plannedChange } from './plannedChange.svelte';

export const isCopyId = (id: string): boolean => /^saved:\d+$/.test(id);

/** `id` names one copy, or a change for all jobs that it removed. */
export function bringBack(id: string): void {
  plannedChange.pending = {
    title: isCopyId(id) ? 'Bring the job back?' : 'Bring back the removed jobs?',
    verb: 'Bring back',
    canBeSlow: true,
    danger: false,
    testid: 'saved.bringBack',
    load: async () => [await ask({ type: 'bringBackPreview', id }), { type: 'bringBack', id }],
  };
}

export function replayLocally(id: string): void {
  plannedChange.pending = {
    title: 'Replay on the local broker?',
    verb: 'Replay locally',
    danger: false,
    isLocal: true,
    testid: 'saved.replayLocally',
    load: async () => [await ask({ type: 'replayLocallyPreview', id }), { type: 'replayLocally', id }],
  };
}

export function eraseCopies(queue: string | null, change: string | null): void {
  plannedChange.pending = {
    title: 'Erase the saved copies?',
    verb: 'Erase copies',
    danger: true,
    isLocal: true,
    testid: 'saved.erase',
    load: async () => [await ask({ type: 'erasePreview', queue, change }), { type: 'eraseSavedJobs', queue, change }],
  };
}

// Replays an add on a connection, from the add log of the server or from a job.
import type { AddRow } from '../bindings/AddRow';
import type { JobsPreview } from '../bindings/JobsPreview';
import { ask } from '../lib/live.svelte';
import { connectionState } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';

interface Replay {
  /** The job that the add created or returned. */
  id: string | null;
  /** The add, unless the replay starts from the job. */
  add: AddRow | null;
  /** The payload to send. */
  text: string;
}

/** The open replay dialog. */
export const replaying = connectionState<Replay & { originalText: string }>({
  id: null,
  add: null,
  text: '',
  originalText: '',
});

export function openReplay(replay: Replay): void {
  Object.assign(replaying, replay, { originalText: replay.text });
}

export function previewReplay(id: string, add: number | undefined, dataText?: string | null): Promise<JobsPreview> {
  return ask({
    type: 'jobsPreview',
    action: 'replay',
    jobs: { by: 'ids', ids: [id] },
    add,
    dataText: dataText ?? undefined,
  });
}

/** Loads a job's payload and opens the dialog with it. */
export async function replayJob(id: string): Promise<void> {
  try {
    const job = await ask({ type: 'job', id });
    const refusal = job.can.find((one) => one.action === 'replay')?.reason;
    if (refusal) throw new Error(refusal);
    const data = job.data.complete ? job.data : await ask({ type: 'jobData', id, part: 'data', plain: true });
    openReplay({ id, add: null, text: data.text });
  } catch (error) {
    toasts.error(error instanceof Error ? error.message : String(error));
  }
}

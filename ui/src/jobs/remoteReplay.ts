// Replays the add of a job on a remote server, which has no add log to replay from.
import type { JobDetail } from '../bindings/JobDetail';
import { ask } from '../lib/live.svelte';
import { connectionState } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';

/** The open replay dialog: the job whose name, key and options are used, the payload to send, and the job's own if it is known. */
export const replaying = connectionState<{ id: string | null; text: string; ownText: string | null }>({
  id: null,
  text: '',
  ownText: null,
});

export function openReplay(id: string, text: string, isOwn: boolean): void {
  Object.assign(replaying, { id, text, ownText: isOwn ? text : null });
}

/** Returns why a job cannot be replayed, or null if it can. */
export function replayRefusal(job: JobDetail): string | null {
  return job.can.find((one) => one.action === 'replay')?.reason ?? null;
}

/** Loads a job's payload and opens the dialog with it. */
export async function replayJob(id: string): Promise<void> {
  try {
    const job = await ask({ type: 'job', id });
    const refusal = replayRefusal(job);
    if (refusal) throw new Error(refusal);
    const data = job.data.complete ? job.data : await ask({ type: 'jobData', id, part: 'data', plain: true });
    openReplay(id, data.text, true);
  } catch (error) {
    toasts.error(error instanceof Error ? error.message : String(error));
  }
}

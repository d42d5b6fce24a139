// Removed jobs, from their saved copies or from the local broker's add log.
import type { JobDetail } from '../bindings/JobDetail';
import type { JobRow } from '../bindings/JobRow';
import { supports } from '../lib/capabilities';
import { ask } from '../lib/live.svelte';
import { isCopyId } from '../lib/savedJobs';
import { HostError } from '../platform';

/** The `state` parameter's value for the list of removed jobs. */
export const REMOVED = 'removed';

/** Names a removed job by the add that created it, because other jobs can have its ID. */
export const removedId = (seq: number): string => `removed:${seq}`;

export const jobKey = (row: JobRow): string =>
  row.removed ? (row.removed.copy?.id ?? removedId(row.removed.seq)) : row.id;

/** Reads a job, or its record if it has been removed. */
export async function readJob(id: string): Promise<JobDetail> {
  if (isCopyId(id)) return ask({ type: 'savedCopy', id });
  try {
    return await ask({ type: 'job', id });
  } catch (reason) {
    if (!(reason instanceof HostError && reason.code === 'notFound' && supports('addLog'))) throw reason;
    return ask({ type: 'jobRecord', id });
  }
}

// Opens a deduplicated add in the playground.
import type { AddDetail } from '../bindings/AddDetail';
import { ask } from '../lib/live.svelte';
import { queueLabel } from '../lib/queueId';
import { currentTarget, go } from '../lib/route.svelte';
import { connectedSystem } from '../lib/system';
import { COMPARED_ID, COMPARED_KEY, play } from './play.svelte';

export async function compareInPlayground({ row, asked, keyBefore, data, ownerData }: AddDetail): Promise<void> {
  const target = currentTarget();
  // Most remote servers do not record a duplicate's options, so those of the existing job are used.
  const job = asked.length === 0 && row.jobId ? await ask({ type: 'job', id: row.jobId }).catch(() => null) : null;
  const add = {
    rules: connectedSystem(row.queue) ?? 'onceover',
    queue: queueLabel(row.queue),
    key: row.idText,
    options: job?.options ?? asked,
    keyBefore,
    kept: ownerData?.text ?? '',
    discarded: data?.text ?? '',
  };
  if (!(await play.act({ do: 'compare', add }))) return;
  sessionStorage.setItem(COMPARED_KEY, target);
  go('playground', { s: COMPARED_ID });
}

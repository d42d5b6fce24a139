// Opens a deduplicated add in the playground.
import type { AddDetail } from '../bindings/AddDetail';
import { ask } from '../lib/live.svelte';
import { go } from '../lib/route.svelte';
import { connectedSystem } from '../lib/system';
import { play } from './play.svelte';

export async function compareInPlayground({ row, asked, keyBefore, data, ownerData }: AddDetail): Promise<void> {
  // Most remote servers do not record a duplicate's options, so those of the existing job are used.
  const job = asked.length === 0 && row.jobId ? await ask({ type: 'job', id: row.jobId }).catch(() => null) : null;
  const add = {
    rules: connectedSystem() ?? 'onceover',
    queue: row.queue,
    key: row.idText,
    options: job?.options ?? asked,
    keyBefore,
    kept: ownerData?.text ?? '',
    discarded: data?.text ?? '',
  };
  if (await play.act({ do: 'compare', add })) go('playground', { s: 'your-add' });
}

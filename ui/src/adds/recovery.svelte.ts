// Opens or offers the replay of many adds.
import type { AddsChip } from '../bindings/AddsChip';
import type { AddsQuery } from '../bindings/AddsQuery';
import { supports } from '../lib/capabilities';
import { plural } from '../lib/format';
import { listFilter } from '../lib/listFilter';
import { ask } from '../lib/live.svelte';
import { connectionState, currentTarget, exactlyOf, route } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';

export interface PendingRecovery {
  adds: AddsQuery;
  ondone?: () => void;
}

export const recovery = connectionState<{ pending: PendingRecovery | null }>({ pending: null });

/** The queues and keys of the last bulk release. */
export const released = connectionState<{ keys: [string, string][] | null }>({ keys: null });

/** Returns a query for only the counts. */
export function addsQuery(fields: Partial<AddsQuery>): AddsQuery {
  return {
    filter: '',
    exactly: null,
    chip: 'all',
    after: null,
    limit: 0,
    since: null,
    grouped: false,
    within: null,
    ...fields,
  };
}

/** Selects what the Adds screen lists. */
export function listedAdds(): AddsQuery {
  const params = route.place.params;
  return addsQuery({
    filter: listFilter(),
    exactly: exactlyOf(params),
    chip: (params.chip || 'all') as AddsChip,
    within: params.within ? Number(params.within) : null,
  });
}

/** Offers the missing work among these adds. Call this once their keys or job IDs are free. */
export async function offerBlocked(selected: Partial<AddsQuery>): Promise<void> {
  if (!supports('duplicatePayloads')) return;
  const target = currentTarget();
  const adds = addsQuery({ ...selected, chip: 'blocked' });
  // The change has succeeded, so a failed read only loses the offer.
  const page = await ask({ type: 'adds', ...adds }).catch(() => null);
  if (!page?.total || target !== currentTarget()) return;
  const run = () => {
    if (target === currentTarget()) recovery.pending = { adds };
  };
  toasts.suggest(`${plural(page.total, 'add')} had been blocked.`, { label: 'Replay…', run }, target);
}

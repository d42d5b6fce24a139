// Opens or offers the replay of an add.
import type { AddRow } from '../bindings/AddRow';
import type { ExactMatch } from '../bindings/ExactMatch';
import { said } from '../lib/actions';
import { supports } from '../lib/capabilities';
import { openReplay } from '../lib/composer.svelte';
import { ask } from '../lib/live.svelte';
import { currentTarget } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';

export function replayAdd({ seq }: Pick<AddRow, 'seq'>): void {
  void said(openReplay({ seq }, { ready: true }));
}

/** Offers to replay the newest add of a key or job, if that was discarded as a duplicate. Call this once the key or ID is free. */
export async function offerDiscarded(exactly: ExactMatch): Promise<void> {
  const target = currentTarget();
  const query = { filter: '', chip: 'all', after: null, limit: 1, since: null, grouped: false, within: null } as const;
  // The change has succeeded, so a failed read only loses the offer.
  const add = (await ask({ type: 'adds', ...query, exactly }).catch(() => null))?.rows[0];
  if (!add || !['returned', 'extended'].includes(add.chip) || target !== currentTarget()) return;
  if (!supports('duplicatePayloads') && !add.dataPreview) return;
  const run = () => target === currentTarget() && replayAdd(add);
  toasts.suggest(`Add #${add.seq} was the last to be discarded as a duplicate.`, { label: 'Replay…', run }, target);
}

// Opens the history of a key in the playground.
import type { KeyHistoryQuery } from '../bindings/KeyHistoryQuery';
import { ask } from '../lib/live.svelte';
import { currentTarget, go, watchPlace } from '../lib/route.svelte';
import { toasts } from '../lib/toasts.svelte';
import { COMPARED_ID, COMPARED_KEY } from './catalog.svelte';
import { play } from './play.svelte';

export async function compareInPlayground(query: KeyHistoryQuery): Promise<void> {
  const target = currentTarget();
  const isStillHere = watchPlace();
  const scenario = await ask({ type: 'keyScenario', ...query }).catch(
    (reason: Error) => void toasts.error(reason.message),
  );
  if (!scenario || !isStillHere()) return;
  play.open(scenario);
  sessionStorage.setItem(COMPARED_KEY, target);
  go('playground', { s: COMPARED_ID });
}

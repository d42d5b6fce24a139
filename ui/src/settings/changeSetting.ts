// Sends a change from a dialog that shows the result itself.
import { resultText } from '../lib/actions';
import type { HarmlessSetting } from '../lib/harmless';
import { act, ask } from '../lib/live.svelte';
import { LOCAL } from '../lib/route.svelte';

export interface ChangeResult {
  ok: boolean;
  message: string;
}

/** Changes a setting of the local broker. Shows no toast and never rejects: an invalid or failed request is a result too. */
export async function changeSetting(change: HarmlessSetting): Promise<ChangeResult> {
  try {
    const result = await act({ type: 'changeSetting', change }, LOCAL);
    return { ok: result.ok, message: resultText(result) };
  } catch (reason) {
    return { ok: false, message: reason instanceof Error ? reason.message : String(reason) };
  }
}

/** Identifies the open database for a confirmation. The settings on the screen can be a second old. After an error, the ID matches nothing. */
export const readDataId = (): Promise<string> =>
  ask({ type: 'settings' }).then(
    (view) => view.dataId,
    () => '',
  );

// The actions of the window: ask, then say what happened and offer the next step. Shared by buttons, keys and the palette.
import type { ActionResult } from '../bindings/ActionResult';
import type { RefusalCode } from '../bindings/RefusalCode';
import type { ActionRequest } from '../platform';
import { openLogged } from './composer.svelte';
import { showLeftAlone } from './leftAlone.svelte';
import { act, live, SWITCHED } from './live.svelte';
import { allowChanges, isLookingOnly, mayChange, withPermission } from './places.svelte';
import { currentTarget, goAt, LOCAL, type Target } from './route.svelte';
import { toasts, type ToastOffer } from './toasts.svelte';

/** Runs an action and shows its outcome as a toast, with its undo where there is one. Null when the broker could not be
 * asked. `silent` names the refusals that the caller shows itself; true = whatever comes of it. The target is fixed when the
 * call begins. */
export async function perform(
  request: ActionRequest,
  silent: boolean | RefusalCode = false,
  target = currentTarget(),
): Promise<ActionResult | null> {
  try {
    if (!(await mayChange(target))) return null;
    const result = await act(request, target);
    if (silent !== true && (silent === false || result.code !== silent)) show(result, target);
    return result;
  } catch (reason) {
    toasts.error(reason instanceof Error ? reason.message : String(reason));
    return null;
  }
}

/** `perform`, bound to the target that a dialog names. */
export type Perform = (request: ActionRequest, silent?: boolean | RefusalCode) => Promise<ActionResult | null>;

/**
 * Runs what the user confirmed in a dialog or popover. With `allow`, confirming also allows changes on the target. Nothing runs
 * if the UI has switched to another connection by then.
 */
export function runConfirmed(
  target: Target,
  run: (send: Perform) => Promise<unknown>,
  allow = isLookingOnly(),
): Promise<void> {
  const { serverChanges } = live;
  const confirmed = async () => {
    if (allow && target === currentTarget()) await allowChanges(target);
    if (target !== currentTarget() || serverChanges !== live.serverChanges) throw new Error(SWITCHED);
    await run((request, silent) => perform(request, silent, target));
  };
  return said(confirmed());
}

/** Opens the composer with a logged add, to be changed before it is sent again. `ready` begins at the button that sends it. */
export function replay(seq: number, ready = false): Promise<void> {
  return said(openLogged(seq, { ready }));
}

/** Opens the composer with a logged add that is to be sent many times. */
export function replayMany(seq: number): Promise<void> {
  return said(openLogged(seq, { times: 100 }));
}

/** Opens the composer where a logged add stands as a program of each client. */
export function copyAsCode(seq: number): Promise<void> {
  return said(openLogged(seq, { tab: 'code' }));
}

/** Says what went wrong instead of failing. */
export async function said(work: Promise<void>): Promise<void> {
  try {
    await work;
  } catch (reason) {
    toasts.error(reason instanceof Error ? reason.message : String(reason));
  }
}

/** Copies a text; must be called from a click or a key press. */
export async function copyText(text: string, what: string): Promise<void> {
  try {
    await navigator.clipboard.writeText(text);
  } catch {
    // The clipboard needs a permission this host may refuse; selecting and copying works everywhere.
    if (!copyBySelection(text)) {
      toasts.error(`Could not copy ${what}: clipboard access was denied.`);
      return;
    }
  }
  toasts.done(`Copied ${what}.`);
}

function copyBySelection(text: string): boolean {
  const area = document.createElement('textarea');
  area.value = text;
  area.style.position = 'fixed';
  area.style.opacity = '0';
  const focused = document.activeElement as HTMLElement | null;
  document.body.append(area);
  area.select();
  const copied = document.execCommand('copy');
  area.remove();
  focused?.focus();
  return copied;
}

/** Shows a result. Its undo and links stay bound to `target`, even after a switch to another connection. */
function show(result: ActionResult, target: Target): void {
  const text = result.detail ? `${result.message} ${result.detail}` : result.message;
  // What undoes an action is always an action.
  const undo = result.undo as ActionRequest | null;
  if (undo) toasts.undoable(text, () => void said(performUndo(undo, target)), target);
  else if (result.ok) toasts.done(text, offerFor(result, target), target);
  else toasts.error(text, offerFor(result, target), target);
}

/** Leaving a connection ends its write permission, but the change that was allowed there can still be undone. */
async function performUndo(undo: ActionRequest, target: Target): Promise<void> {
  const run = () => perform(undo, false, target);
  await (target === LOCAL || target === currentTarget() ? run() : withPermission(target, run));
}

function offerFor(result: ActionResult, target: Target): ToastOffer | null {
  const left = result.leftAlone;
  if (left.length > 0) return { label: 'Show', run: () => showLeftAlone(result.message, left) };
  const { seq, jobId } = result;
  if (seq != null) return { label: 'View in Adds', run: () => goAt(target, 'adds', { open: String(seq) }) };
  if (result.code !== 'keyTaken' || !jobId) return null;
  return { label: 'Show owner', run: () => goAt(target, 'jobs', { open: jobId }) };
}

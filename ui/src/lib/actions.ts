// The actions of the window: ask, then say what happened and offer the next step. Shared by buttons, keys and the palette.
import type { ActionResult } from '../bindings/ActionResult';
import type { RefusalCode } from '../bindings/RefusalCode';
import type { ActionRequest } from '../platform';
import { openReplay } from './composer.svelte';
import type { HarmlessRequest } from './harmless';
import { showLeftAlone } from './leftAlone.svelte';
import { actUnchecked, live, SWITCHED } from './live.svelte';
import { allowChanges, mayChange, withPermission } from './places.svelte';
import { currentTarget, goAt, LOCAL, type Target } from './route.svelte';
import { bringBack } from './savedJobs';
import { toasts, type ToastOffer } from './toasts.svelte';

/** The results that the caller shows itself: all of them, a success, or one kind of refusal. */
type Silent = boolean | 'ok' | RefusalCode;

/** Sends a change and shows its result. Returns null if there was no response. */
export type Perform = (request: ActionRequest, silent?: Silent) => Promise<ActionResult | null>;

/** Like `Perform`, for a change that needs no confirmation. The target is fixed when the call begins. */
export function perform(
  request: HarmlessRequest,
  silent: Silent = false,
  target = currentTarget(),
): Promise<ActionResult | null> {
  return sendAndShow(request, silent, target);
}

async function sendAndShow(request: ActionRequest, silent: Silent, target: Target): Promise<ActionResult | null> {
  const origin = toasts.dialogs;
  // Inside another confirmation, the result of a slow change would look like that dialog's own.
  const report = (add: () => void) => toasts.showFrom(origin, add);
  try {
    const isLocal = request.type === 'replayLocally' || request.type === 'eraseSavedJobs';
    if (!isLocal && !(await mayChange(target))) return null;
    const result = await actUnchecked(request, target);
    if (silent !== true && silent !== (result.ok ? 'ok' : result.code)) report(() => show(result, target));
    return result;
  } catch (reason) {
    report(() => toasts.error(reason instanceof Error ? reason.message : String(reason)));
    return null;
  }
}

/**
 * Runs what the user confirmed after a preview, and returns whether all of it succeeded. `send` is the only way to repeat or
 * delete work. With `allow`, confirming also allows changes on the target. Nothing runs if the UI has switched to another
 * connection by then.
 */
export async function runConfirmed(
  target: Target,
  run: (send: Perform) => Promise<unknown>,
  allow = false,
): Promise<boolean> {
  const { serverChanges } = live;
  let succeeded = true;
  toasts.dismissDialogError();
  try {
    if (allow && target === currentTarget()) await allowChanges(target);
    if (target !== currentTarget() || serverChanges !== live.serverChanges) throw new Error(SWITCHED);
    await run(async (request, silent = false) => {
      const result = await sendAndShow(request, silent, target);
      if (!result?.ok) succeeded = false;
      return result;
    });
    return succeeded;
  } catch (reason) {
    toasts.error(reason instanceof Error ? reason.message : String(reason));
    return false;
  }
}

/** Returns the full text of a result. */
export const resultText = ({ message, detail }: ActionResult): string => (detail ? `${message} ${detail}` : message);

/** Opens the composer with a logged add that is to be sent many times. */
export function replayMany(seq: number): Promise<void> {
  return said(openReplay({ seq }, { times: 100 }));
}

/** Opens the composer where a logged add stands as a program of each client. */
export function copyAsCode(seq: number): Promise<void> {
  return said(openReplay({ seq }, { tab: 'code' }));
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

/**
 * Copies a text that is still loading, unless it turns out to be null. WebKit allows a write only during the click or key
 * press, so the write starts at once.
 */
export async function copyLoadingText(loading: Promise<string | null>, what: string): Promise<void> {
  const blob = loading.then((text) => {
    if (text === null) throw new Error('There is nothing to copy.');
    return new Blob([text], { type: 'text/plain' });
  });
  // A browser without this API never reads the promise.
  blob.catch(() => undefined);
  try {
    await navigator.clipboard.write([new ClipboardItem({ 'text/plain': blob })]);
  } catch {
    const text = await loading;
    if (text !== null) await copyText(text, what);
    return;
  }
  if ((await loading) !== null) toasts.done(`Copied ${what}.`);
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
  const text = resultText(result);
  const offer = offerFor(result, target);
  // What undoes an action is always an action.
  const undo = result.undo as ActionRequest | null;
  if (undo) toasts.undoable(text, () => void said(performUndo(undo, target)), target);
  else if (result.isWarning) toasts.error(text, offer, target);
  else if (result.code === 'stopped' || (result.ok && result.savedChange)) toasts.suggest(text, offer, target);
  else if (result.ok) toasts.done(text, offer, target);
  else toasts.error(text, offer, target);
}

/** Leaving a connection ends its write permission, but the change that was allowed there can still be undone. */
async function performUndo(undo: ActionRequest, target: Target): Promise<void> {
  const run = () => sendAndShow(undo, false, target);
  await (target === LOCAL || target === currentTarget() ? run() : withPermission(target, run));
}

const BRING_BACK = 'Bring back…';

function offerFor(result: ActionResult, target: Target): ToastOffer | null {
  const left = result.leftAlone;
  const copies = copiesOffer(result, target);
  if (left.length > 0) {
    // Beside the skipped jobs, the short label would seem to mean those.
    const offer = copies?.label === BRING_BACK ? { ...copies, label: 'Bring back removed jobs…' } : copies;
    return { label: 'Show', run: () => showLeftAlone(result.message, left, offer), change: copies?.change };
  }
  if (copies) return copies;
  const { seq, jobId } = result;
  if (seq != null) return { label: 'View in Adds', run: () => goAt(target, 'adds', { open: String(seq) }) };
  if (result.code !== 'keyTaken' || !jobId) return null;
  return { label: 'Show owner', run: () => goAt(target, 'jobs', { open: jobId }) };
}

function copiesOffer({ savedChange: change, canBringBack }: ActionResult, target: Target): ToastOffer | null {
  if (!change) return null;
  const show = () => goAt(target, 'jobs', { state: 'removed', change });
  if (canBringBack === false) return { label: 'Show removed jobs', run: show, change };
  return {
    label: BRING_BACK,
    run: () => (target === currentTarget() ? bringBack(change) : show()),
    change,
    undoes: true,
  };
}

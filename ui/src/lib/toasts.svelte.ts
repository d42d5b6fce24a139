// Results and errors. The page shows at most three as toasts, merges equal ones, and keeps errors until they are closed.
// While a modal dialog is open, new messages appear inside that dialog instead.
import { untrack } from 'svelte';
import type { Target } from './route.svelte';

export interface ToastOffer {
  label: string;
  run: () => void;
  /** The change that the offer concerns. Toasts about different changes are not merged. */
  change?: string;
  /** Whether the offer opens the preview of an undo, so that the key Z finds it. */
  undoes?: boolean;
}

export interface Toast {
  id: number;
  kind: 'done' | 'error' | 'running';
  text: string;
  count: number;
  offer: ToastOffer | null;
  /** Time it stays, in ms; 0 for until closed. */
  stayMs: number;
  /** What is left of it. Stands still while the pointer or the focus is on the toast. */
  leftMs: number;
  /** Whether the offer is an undo, so that the key Z finds it. */
  undo: boolean;
  /** The server that the toast is about, if any. */
  target: Target | undefined;
  /** Whether it waits for the open dialogs to close, because it does not concern them. */
  isDeferred?: boolean;
}

type Message = Pick<Toast, 'kind' | 'text' | 'offer' | 'stayMs' | 'undo' | 'target'>;

/** Holds the messages of one open dialog. They stay on screen, because their removal would move the dialog's buttons. */
export class DialogMessages {
  list = $state.raw<(Message & { at: number })[]>([]);
}

const STEP_MS = 250;
const SHOWN_MAX = 3;
/** Time a success stays, and time an undo is offered. */
export const SUCCESS_MS = 5_000;
export const UNDO_MS = 10_000;

class Toasts {
  list = $state<Toast[]>([]);
  /** Counts all toasts so far. A view can read it to reload after every action. */
  shown = $state(0);
  /** The toast under the pointer or with the focus. */
  held = $state<number | null>(null);
  /** The open modal dialogs, with the topmost last. */
  dialogs = $state.raw<DialogMessages[]>([]);
  private isDeferring = false;
  private nextId = 1;
  private timer: ReturnType<typeof setInterval> | undefined;

  done(text: string, offer: ToastOffer | null = null, target?: Target): void {
    this.add({ kind: 'done', text, offer, stayMs: SUCCESS_MS, undo: false, target });
  }

  /** Shows a result that may need a next step, for as long as an undo. */
  suggest(text: string, offer: ToastOffer | null, target?: Target): void {
    this.add({ kind: 'done', text, offer, stayMs: UNDO_MS, undo: false, target });
  }

  undoable(text: string, run: () => void, target?: Target): void {
    this.add({ kind: 'done', text, offer: { label: 'Undo', run }, stayMs: UNDO_MS, undo: true, target });
  }

  error(text: string, offer: ToastOffer | null = null, target?: Target): void {
    this.add({ kind: 'error', text, offer, stayMs: 0, undo: false, target });
  }

  /** Shows work in progress until the caller closes the returned toast. It never appears inside a dialog. */
  running(text: string, offer: ToastOffer | null, target: Target): number {
    const id = this.nextId++;
    this.list = [
      ...this.list,
      { id, kind: 'running', text, offer, target, count: 1, stayMs: 0, leftMs: 0, undo: false },
    ];
    return id;
  }

  /** Runs `show` for the result of a request that was sent while the dialogs `origin` were open. A later dialog does not get it. */
  showFrom(origin: DialogMessages[], show: () => void): void {
    this.isDeferring = this.dialogs.some((dialog) => !origin.includes(dialog));
    show();
    this.isDeferring = false;
  }

  setText(id: number, text: string): void {
    const toast = this.list.find((t) => t.id === id);
    if (toast) toast.text = text;
  }

  close(id: number): void {
    this.list = this.list.filter((toast) => toast.id !== id);
    if (this.held === id) this.held = null;
  }

  /** Takes the offer of a toast and closes it. */
  take(id: number): void {
    const toast = this.list.find((t) => t.id === id);
    this.close(id);
    toast?.offer?.run();
  }

  /** Undoes the newest thing that can be undone. */
  undoLast(): boolean {
    const toast = this.list.filter((t) => t.undo || t.offer?.undoes).at(-1);
    if (toast) this.take(toast.id);
    return toast !== undefined;
  }

  /** Sends new messages to `dialog`, until `detach` is called. */
  attach(dialog: DialogMessages): void {
    this.dialogs = [...this.dialogs, dialog];
    // A dialog hides the toasts, and a removed element gets no `pointerleave`.
    this.held = null;
  }

  /** Passes a closed dialog's errors and recent results to the dialog below it, or to the page. */
  detach(dialog: DialogMessages): void {
    this.dialogs = this.dialogs.filter((other) => other !== dialog);
    for (const message of dialog.list) {
      const stayMs = Math.max(0, message.at + message.stayMs - performance.now());
      if (message.kind === 'error' || stayMs > 0) this.place({ ...message, stayMs });
    }
  }

  /** Removes the topmost dialog's error, once the user has tried again or canceled. */
  dismissDialogError(): void {
    const dialog = this.dialogs.at(-1);
    if (dialog) dialog.list = dialog.list.filter(({ kind }) => kind !== 'error');
  }

  private add(message: Message): void {
    this.shown += 1;
    this.place(message);
  }

  private place(toast: Message): void {
    const dialog = this.dialogs.at(-1);
    if (dialog && !this.isDeferring) {
      const kept = dialog.list.filter(({ kind, undo }) => undo || kind !== toast.kind);
      dialog.list = [...kept, { ...toast, at: performance.now() }];
      return;
    }
    const isSame = (t: Toast) => t.kind === toast.kind && t.text === toast.text && t.target === toast.target;
    const same = this.list.find((t) => isSame(t) && !t.undo && !toast.undo && t.offer?.change === toast.offer?.change);
    if (same) {
      same.count += 1;
      same.leftMs = same.stayMs;
      same.offer = toast.offer;
    } else {
      const entry = { ...toast, id: this.nextId++, count: 1, leftMs: toast.stayMs, isDeferred: this.isDeferring };
      const all = [...this.list, entry];
      this.list = all.filter((t, index) => t.kind === 'running' || index >= all.length - SHOWN_MAX);
    }
    this.timer ??= setInterval(() => this.step(), STEP_MS);
  }

  private step(): void {
    for (const toast of this.list) {
      if (toast.isDeferred && this.dialogs.length > 0) continue;
      if (toast.stayMs > 0 && toast.id !== this.held) toast.leftMs -= STEP_MS;
    }
    if (this.list.some((t) => t.stayMs > 0 && t.leftMs <= 0)) {
      this.list = this.list.filter((t) => t.stayMs === 0 || t.leftMs > 0);
    }
    if (this.list.length === 0) {
      clearInterval(this.timer);
      this.timer = undefined;
    }
  }
}

export const toasts = new Toasts();

/** Calls `reload` after each new toast, because an action may have changed what the calling component shows. */
export function afterToast(reload: () => void): void {
  let seen = untrack(() => toasts.shown);
  $effect(() => {
    if (toasts.shown !== seen) untrack(reload);
    seen = toasts.shown;
  });
}

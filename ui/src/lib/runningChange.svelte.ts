// Follows a confirmed change that takes long, so that the user can see its progress and stop it.
import { ask } from './live.svelte';
import { LOCAL, type Target } from './route.svelte';
import { toasts } from './toasts.svelte';

const POLL_MS = 700;

/** Counts the confirmed changes that have not finished. */
export const runningChanges = $state({ count: 0 });

export class RunningChange {
  isStopping = $state(false);
  private progress = $state('');
  private toast: number | undefined;
  private readonly timer = setInterval(() => void this.poll(), POLL_MS);
  /** Closing or reloading the tab would stop the change partway. */
  private readonly askBeforeLeaving = (event: Event): void => event.preventDefault();

  constructor(
    private readonly title: string,
    private readonly plan: string,
    private readonly target: Target,
    private readonly isDialogClosed: () => boolean,
  ) {
    runningChanges.count += 1;
    window.addEventListener('beforeunload', this.askBeforeLeaving);
  }

  get status(): string {
    return this.isStopping ? `${this.progress} Stopping after the current step…` : this.progress;
  }

  stop(): void {
    this.isStopping = true;
    void this.poll();
  }

  end(): void {
    runningChanges.count -= 1;
    window.removeEventListener('beforeunload', this.askBeforeLeaving);
    clearInterval(this.timer);
    if (this.toast !== undefined) toasts.close(this.toast);
  }

  private openToast(): void {
    // Taking the offer closes the toast, so `poll` opens another.
    const run = () => {
      this.toast = undefined;
      this.stop();
    };
    this.toast = toasts.running(this.toastText(), this.isStopping ? null : { label: 'Stop', run }, this.target);
  }

  private toastText(): string {
    return `Still running: ${this.title.replace(/\?$/, '')}. ${this.status}`;
  }

  /** Repeats the request to stop, because the first one can overtake the change. */
  private async poll(): Promise<void> {
    if (this.toast === undefined && this.isDialogClosed()) this.openToast();
    try {
      const reply = await ask({ type: this.isStopping ? 'stopChange' : 'changeProgress', of: this.plan }, LOCAL);
      this.progress = reply.text;
      if (this.toast !== undefined) toasts.setText(this.toast, this.toastText());
    } catch {
      // The change itself reports any error.
    }
  }
}

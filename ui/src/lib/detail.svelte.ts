// One item in full, still shown while a fresher copy is loaded. A response never replaces a newer one.
import { HostError } from '../platform';

export class Detail<T> {
  value = $state.raw<T | null>(null);
  /** True when the item is not there any more; `value` is then its last state. */
  gone = $state(false);
  error = $state.raw<string | null>(null);
  private asked = 0;
  /** Responses to earlier requests are ignored. Waiting for the newest would never end if refreshes outpace the server. */
  private oldestWanted = 0;

  /** Forgets the item and the requests in flight. */
  clear(): void {
    this.oldestWanted = this.asked + 1;
    this.value = null;
    this.gone = false;
    this.error = null;
  }

  /** Loads an item. `fresh` is for another item: it forgets the one shown before. */
  async load(fetch: () => Promise<T>, fresh: boolean): Promise<void> {
    if (fresh) this.clear();
    this.asked += 1;
    const mine = this.asked;
    try {
      const value = await fetch();
      if (mine < this.oldestWanted) return;
      this.oldestWanted = mine;
      this.value = value;
      this.gone = false;
      this.error = null;
    } catch (reason) {
      if (mine < this.oldestWanted) return;
      this.oldestWanted = mine;
      this.gone = reason instanceof HostError && reason.code === 'notFound';
      this.error = this.gone ? null : reason instanceof Error ? reason.message : String(reason);
    }
  }
}

// A list of scenarios that survives a restart and is shared by all windows.
import type { Scenario } from '../bindings/Scenario';
import { toasts } from '../lib/toasts.svelte';

/** Leaves room in the browser's storage for the settings and the session. */
const CHARS_MAX = 100_000;

const fits = (scenario: Scenario) => JSON.stringify(scenario).length <= CHARS_MAX;

export class StoredScenarios {
  /** Newest first. */
  list = $state.raw<Scenario[]>([]);
  private readonly key: string;

  constructor(key: string) {
    this.key = key;
    this.load();
    addEventListener('storage', (event) => event.key === key && this.load());
  }

  get(id: string | undefined): Scenario | undefined {
    return this.list.find((scenario) => scenario.id === id);
  }

  /** Adds or replaces a scenario. Warns if it will last only as long as the page. */
  set(scenario: Scenario): void {
    this.list = [scenario, ...this.list.filter(({ id }) => id !== scenario.id)];
    if (!this.save() || !fits(scenario)) {
      toasts.error('There is no room to keep this scenario after a restart. Use Share… to save it as a file.');
    }
  }

  remove(id: string): void {
    if (!this.get(id)) return;
    this.list = this.list.filter((scenario) => scenario.id !== id);
    this.save();
  }

  private save(): boolean {
    try {
      localStorage.setItem(this.key, JSON.stringify(this.list.filter(fits)));
      return true;
    } catch {
      return false;
    }
  }

  private load(): void {
    try {
      const stored = JSON.parse(localStorage.getItem(this.key) ?? '[]') as Scenario[];
      this.list = stored.filter(({ title, lanes }) => typeof title === 'string' && Array.isArray(lanes));
    } catch {
      // Unreadable storage must not keep the playground from opening.
    }
  }
}

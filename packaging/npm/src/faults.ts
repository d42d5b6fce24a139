// Sets faults, and remembers those that never fired.
import type { Control } from './control.js';
import { resolvesWithin } from './timers.js';
import type { Fault, UnusedFault } from './types.js';
import { checkInteger, checkString } from './validate.js';

const STATUS_TIMEOUT_MS = 10_000;

export class Faults {
  #mayBePending = false;
  readonly #discarded = new Set<string>();

  constructor(private readonly control: Control) {}

  async set(queue: string, fault: Fault, count: number): Promise<void> {
    checkString('queue', queue);
    checkInteger('count', count, 0);
    await this.control.api.call('/testing/faults', { queue, fault, count });
    this.#mayBePending = true;
  }

  async unused(): Promise<UnusedFault[]> {
    return (await this.control.status()).faults;
  }

  /** Notes the pending faults, which a reset or a stop is about to discard. */
  async noteUnused(): Promise<void> {
    if (!this.#mayBePending) return;
    this.#mayBePending = false;
    for (const { queue, fault, count } of await this.unused()) this.#discarded.add(`${fault} on '${queue}' (${count} left)`);
  }

  async warnOfUnused(): Promise<void> {
    // A broker that has crashed or hangs must still be stopped.
    await resolvesWithin(this.noteUnused(), STATUS_TIMEOUT_MS).catch(() => {});
    if (this.#discarded.size === 0) return;
    console.warn(`Onceover: unused faults never fired: ${[...this.#discarded].join(', ')}. Check each queue name, or cancel the fault with a count of 0.`);
    this.#discarded.clear();
  }
}

// Keeps `Date` in this process, and in the processes that load `onceover/preload`, at a broker's time.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { shiftGlobalDate } from './date.js';

const PRELOAD = `--require ${JSON.stringify(join(__dirname, 'preload.js'))}`;

/** The clock of the broker that was started last. */
let current: ClientClock | undefined;

export class ClientClock {
  #offsetMs = 0;
  /** Holds the offset for other processes, as a double. */
  #file: string | undefined;
  readonly #original: DateConstructor;
  readonly #shifted: DateConstructor;

  private constructor() {
    this.#original = Date;
    this.#shifted = shiftGlobalDate(() => this.#offsetMs);
  }

  /** Takes over `Date`, also from an earlier broker that was not stopped. */
  static start(): ClientClock {
    current?.stop();
    return (current = new ClientClock());
  }

  get offsetMs(): number {
    return this.#offsetMs;
  }

  set offsetMs(offsetMs: number) {
    this.#offsetMs = offsetMs;
    if (this.#file) writeFileSync(this.#file, new Float64Array([offsetMs]), { flag: 'r+' });
  }

  /** Throws if moving this clock would not move `Date`. */
  assertInEffect(): void {
    if (current !== this) throw new Error('A newer broker has taken over Date. Only one broker at a time can use shiftDate.');
    // Vitest, Jest and Sinon attach their clock to the fake.
    if (Date !== this.#shifted || 'clock' in Date) {
      throw new Error(
        'shiftDate cannot move Date, because fake timers have replaced it. Leave Date real: ' +
          "vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }), or jest.useFakeTimers({ doNotFake: ['Date', 'nextTick', 'setImmediate'] }).",
      );
    }
  }

  workerEnv(): Record<string, string> {
    if (!this.#file) {
      this.#file = join(mkdtempSync(join(tmpdir(), 'onceover-clock-')), 'offset');
      writeFileSync(this.#file, new Float64Array([this.#offsetMs]));
      process.once('exit', this.#removeFile);
    }
    const options = process.env.NODE_OPTIONS ?? '';
    return { ONCEOVER_CLOCK_FILE: this.#file, NODE_OPTIONS: options.includes(PRELOAD) ? options : `${options} ${PRELOAD}`.trim() };
  }

  stop(): void {
    this.offsetMs = 0;
    // Later child processes would fail without the file.
    if (this.#file && process.env.ONCEOVER_CLOCK_FILE === this.#file) {
      delete process.env.ONCEOVER_CLOCK_FILE;
      process.env.NODE_OPTIONS = (process.env.NODE_OPTIONS ?? '').replace(PRELOAD, '').trim();
    }
    this.#removeFile();
    process.off('exit', this.#removeFile);
    if (Date === this.#shifted) globalThis.Date = this.#original;
    if (current === this) current = undefined;
  }

  readonly #removeFile = (): void => {
    if (this.#file) rmSync(dirname(this.#file), { recursive: true, force: true });
    this.#file = undefined;
  };
}

// Keeps `Date` in this process, and in the processes that load `onceover/preload`, at a broker's time.
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { runInThisContext } from 'node:vm';
import type { ClockStart } from './control.js';
import { READS_PER_FROZEN_MS, ShiftedDate } from './date.js';

const PRELOAD = `--require ${JSON.stringify(join(__dirname, 'preload.js'))}`;
/** The environment that child processes inherit. Under Jest, `process.env` is only a copy of it. */
const INHERITED_ENV = (runInThisContext('process') as NodeJS.Process).env;

/** The clock of the broker that was started last. */
let current: ClientClock | undefined;

export class ClientClock {
  #offsetMs = 0;
  /** The real time at which the clock was frozen, or 0 while it runs. */
  #frozenAt = 0;
  #frozenReads = 0;
  /** Holds `#state()` for other processes. */
  #file: string | undefined;
  readonly #date: ShiftedDate;

  private constructor(private readonly includesConstructor: boolean) {
    this.#date = new ShiftedDate(
      (realMs) => (this.#frozenAt ? this.#frozenAt + Math.floor(this.#frozenReads++ / READS_PER_FROZEN_MS) : realMs) + this.#offsetMs,
      includesConstructor,
    );
  }

  /** Takes over `Date`, also from an earlier broker that was not stopped. */
  static start(includesConstructor: boolean): ClientClock {
    current?.stop();
    return (current = new ClientClock(includesConstructor));
  }

  static isInUse(): boolean {
    return current !== undefined;
  }

  get offsetMs(): number {
    return this.#offsetMs;
  }

  /** Whether other processes may be following this clock. */
  get isShared(): boolean {
    return this.#file !== undefined;
  }

  realMs(): number {
    return this.#date.realMs();
  }

  set(offsetMs: number, frozenAt: number = this.#frozenAt): void {
    [this.#offsetMs, this.#frozenAt] = [offsetMs, frozenAt];
    if (this.#file) writeFileSync(this.#file, this.#state(), { flag: 'r+' });
    this.#exportEnv();
  }

  restart({ now, frozen }: ClockStart): void {
    const realMs = this.realMs();
    this.#frozenReads = 0;
    this.set((now ?? realMs) - realMs, frozen ? realMs : 0);
  }

  /** How far a frozen clock is ahead of the broker's, which catches up at its next step. */
  get driftMs(): number {
    return Math.floor(this.#frozenReads / READS_PER_FROZEN_MS);
  }

  /** Moves a frozen clock by 1ms, without a request to the broker. */
  tick(): void {
    this.#frozenReads = (this.driftMs + 1) * READS_PER_FROZEN_MS;
  }

  takeDrift(): number {
    const ms = this.driftMs;
    this.#frozenReads = 0;
    return ms;
  }

  /** Throws if moving this clock would not move `Date`. */
  assertInEffect(): void {
    if (current !== this) throw new Error('A newer broker has taken over Date. Only one broker at a time can use shiftDate.');
    if (!this.#date.ensureInEffect()) {
      throw new Error(
        'shiftDate cannot move Date, because fake timers have replaced it. Leave Date real: ' +
          "vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] }), or jest.useFakeTimers({ doNotFake: ['Date', 'nextTick', 'setImmediate'] }).",
      );
    }
  }

  workerEnv(): Record<string, string> {
    if (!this.#file) {
      this.#file = join(mkdtempSync(join(tmpdir(), 'onceover-clock-')), 'offset');
      writeFileSync(this.#file, this.#state());
      process.once('exit', this.#removeFile);
    }
    // By then, the caller may have assigned the result to `process.env`.
    void Promise.resolve().then(() => this.#exportEnv());
    const options = process.env.NODE_OPTIONS ?? '';
    return { ONCEOVER_CLOCK_FILE: this.#file, NODE_OPTIONS: options.includes(PRELOAD) ? options : `${options} ${PRELOAD}`.trim() };
  }

  stop(): void {
    if (current !== this) return;
    this.restart({});
    // Later child processes would fail without the file.
    for (const env of [process.env, INHERITED_ENV]) {
      if (!this.#file || env.ONCEOVER_CLOCK_FILE !== this.#file) continue;
      delete env.ONCEOVER_CLOCK_FILE;
      env.NODE_OPTIONS = (env.NODE_OPTIONS ?? '').replace(PRELOAD, '').trim();
    }
    this.#removeFile();
    process.off('exit', this.#removeFile);
    this.#date.restore();
    current = undefined;
  }

  #state(): Float64Array {
    return new Float64Array([this.#offsetMs, this.#frozenAt, Number(this.includesConstructor)]);
  }

  #exportEnv(): void {
    const { ONCEOVER_CLOCK_FILE, NODE_OPTIONS = '' } = process.env;
    if (this.#file && ONCEOVER_CLOCK_FILE === this.#file) Object.assign(INHERITED_ENV, { ONCEOVER_CLOCK_FILE, NODE_OPTIONS });
  }

  readonly #removeFile = (): void => {
    if (this.#file) rmSync(dirname(this.#file), { recursive: true, force: true });
    this.#file = undefined;
  };
}

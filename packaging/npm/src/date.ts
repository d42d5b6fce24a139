// Shifts the global `Date`. Timers and `performance.now()` stay real.

/** A frozen clock gains 1ms after this many reads, so that a loop that waits for `Date` ends. */
export const READS_PER_FROZEN_MS = 20_000;

/** Converts real time to the time that `Date` shows. */
type Shift = (realMs: number) => number;

let shift: Shift | undefined;
/** Reused by later brokers, so that a reference to `Date` that was taken under an earlier one still equals `Date`. */
const proxies = new WeakMap<DateConstructor, DateConstructor>();

export class ShiftedDate {
  readonly #real = Date;
  readonly #realNow = Date.now;
  readonly #shifted: DateConstructor;
  readonly #now = (): number => shift?.(this.realMs()) ?? this.realMs();

  /** Without `includesConstructor`, shifts only `Date.now()`, and `Date` keeps its identity. */
  constructor(toShifted: Shift, includesConstructor: boolean) {
    const Real = this.#real;
    const proxy =
      proxies.get(Real) ??
      new Proxy(Real, {
        construct: (target, args, subclass) => Reflect.construct(target, args.length === 0 ? [this.#now()] : args, subclass) as object,
        apply: () => new Real(this.#now()).toString(),
      });
    proxies.set(Real, proxy);
    shift = toShifted;
    this.#shifted = includesConstructor ? proxy : Real;
    // An ordinary property, so that spies can replace and restore it.
    Real.now = this.#now;
    globalThis.Date = Real.prototype.constructor = this.#shifted;
  }

  realMs(): number {
    return new this.#real().getTime();
  }

  /** Returns false if fake timers have replaced `Date`. Reapplies the shift if restoring an older spy has removed it. */
  ensureInEffect(): boolean {
    // Vitest, Jest and Sinon attach their clock to the fake.
    if (Date !== this.#shifted || 'clock' in Date) return false;
    if (Date.now.toString() === 'function now() { [native code] }') Date.now = this.#now;
    return true;
  }

  restore(): void {
    shift = undefined;
    if (this.#real.now === this.#now && !('mock' in this.#realNow)) this.#real.now = this.#realNow;
    this.#real.prototype.constructor = this.#real;
    if (Date === this.#shifted) globalThis.Date = this.#real;
  }
}

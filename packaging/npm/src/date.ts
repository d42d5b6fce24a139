// Shifts the global `Date`. Timers and `performance.now()` stay real.

/** Makes `Date` run `offset()` milliseconds ahead, and returns the new constructor. Existing dates remain instances of it. */
export function shiftGlobalDate(offset: () => number): DateConstructor {
  const Real = Date;
  const now = (): number => Real.now() + offset();
  globalThis.Date = new Proxy(Real, {
    construct: (target, args, subclass) => Reflect.construct(target, args.length === 0 ? [now()] : args, subclass) as object,
    apply: () => new Real(now()).toString(),
    get: (target, name) => (name === 'now' ? now : (Reflect.get(target, name) as unknown)),
  });
  return Date;
}

// The broker's clock, as this window knows it, and the ticks that make countdowns and ages move without any traffic.
// A tick exists while something on the screen reads it: a window that shows no moving time is woken by nothing.
import { untrack } from 'svelte';
import { createSubscriber } from 'svelte/reactivity';

/** How far the broker's clock is ahead of the window's, in ms. */
let offset = 0;
let known = false;
/** Counts the jumps of the broker's clock, so that times on the screen follow them before their next tick. */
let jumps = $state(0);

/** Learns from a `now` that the broker sent. Answers travel, so the largest offset seen is the truest one. */
export function learnClock(brokerNow: number): void {
  const seen = brokerNow - Date.now();
  if (!known || seen > offset || offset - seen > 2000) {
    if (Math.abs(seen - offset) >= 1000) jumps = untrack(() => jumps) + 1;
    offset = seen;
    known = true;
  }
}

/** Another clock counts from now on. */
export function forgetClock(): void {
  known = false;
}

/** The broker's time now, in ms; not reactive. */
export function brokerNow(): number {
  return Date.now() + offset;
}

/** The broker's time, renewed at every full `stepMs` of it, so that all that moves with one step moves in one frame. */
function tick(stepMs: number): () => number {
  const follow = createSubscriber((renew) => {
    let timer: ReturnType<typeof setTimeout>;
    const wait = () => {
      timer = setTimeout(
        () => {
          renew();
          wait();
        },
        stepMs - (brokerNow() % stepMs),
      );
    };
    wait();
    return () => clearTimeout(timer);
  });
  return () => {
    follow();
    void jumps;
    return brokerNow();
  };
}

export const second = tick(1_000);
/** For texts that tell no seconds: they are late by a quarter of a minute at most. */
export const minute = tick(15_000);

const MINUTE_MS = 60_000;

/** The broker's time, renewed as often as the age of that moment asks for: only the first minute is told in seconds. */
export function timeSince(at: number): number {
  return brokerNow() - at < MINUTE_MS ? second() : minute();
}

/** The same for the time that is left until that moment: the last hour is told in seconds. */
export function timeUntil(at: number): number {
  return at - brokerNow() < 61 * MINUTE_MS ? second() : minute();
}

/** How many full seconds have begun since that moment, up to a minute: renewed until none of its last minute is left. */
export function secondsSince(at: number): number {
  const begun = (now: number) => Math.floor(now / 1_000) - Math.floor(at / 1_000);
  return begun(brokerNow()) < 60 ? Math.max(0, begun(second())) : 60;
}

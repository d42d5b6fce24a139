// The example on the Start screen, which sends the same add twice to a playground engine.
import type { LaneView } from '../bindings/LaneView';
import type { Scenario } from '../bindings/Scenario';
import { ask } from '../lib/live.svelte';

export const EXAMPLE_KEY = 'user-42';
export const EXAMPLE_TTL_MS = 60_000;

const SCENARIO: Scenario = {
  id: 'example',
  title: 'Send the same job twice',
  text: [],
  explanation: [],
  payloads: ['welcome'],
  queue: 'mail',
  key: EXAMPLE_KEY,
  lanes: [{ rules: 'onceover', strategy: 'ttl', ttlMs: EXAMPLE_TTL_MS, delayMs: 0, removeWhenFinished: false }],
  worker: { auto: false, durationMs: 1_000, failEvery: 0, leaseMs: 5_000 },
  script: [0, 200].map((atMs) => ({ atMs, act: { do: 'add', v: 1, key: null, queue: null }, note: null })),
  lengthMs: 1_000,
};

/** Simulates the example, which stores nothing and works in read-only mode. */
export async function simulateExample(): Promise<LaneView | undefined> {
  const { run } = await ask({
    type: 'playground',
    act: { do: 'show', scenario: SCENARIO, atMs: null, finishesJobs: false },
  });
  return run.lanes[0];
}

// The demo on the Start screen: sends the same add twice, to a playground engine or to the local broker.
import type { Chip } from '../bindings/Chip';
import type { JobState } from '../bindings/JobState';
import type { NewAdd } from '../bindings/NewAdd';
import type { Scenario } from '../bindings/Scenario';
import { blankAdd } from '../lib/blankAdd';
import { actUnchecked, ask } from '../lib/live.svelte';
import { LOCAL } from '../lib/route.svelte';

export const DEMO_QUEUE = 'test';
export const DEMO_TTL_MS = 60_000;
const FIRST_USER = 42;
export const FIRST_KEY = `user-${FIRST_USER}`;
/** How many keys are tried before the demo settles for one that is held. */
const MAX_KEYS = 20;
/** All windows share one playground session, so that the demo does not evict anyone's run. */
const SESSION = 'start-demo';
/** Exempts the demo's jobs from the "No workers" alert. Must match crates/inspect/src/alerts/local_jobs.rs. */
const TAG = 'onceover-demo';

export interface DemoAdd {
  at: number;
  chip: Chip;
  reason: string;
}

export interface DemoResult {
  /** Whether the adds went to a playground engine instead of the broker. */
  isSimulated: boolean;
  key: string;
  adds: DemoAdd[];
  /** The job that holds the key. */
  jobId: string | null;
  /** The job's state at the end of a simulation. */
  state: JobState | null;
}

const SCENARIO: Scenario = {
  id: SESSION,
  title: 'Send the same job twice',
  text: [],
  explanation: [],
  payloads: [],
  queue: DEMO_QUEUE,
  key: FIRST_KEY,
  lanes: [{ rules: 'onceover', strategy: 'ttl', ttlMs: DEMO_TTL_MS, delayMs: 0, removeWhenFinished: false }],
  worker: { auto: false, durationMs: 1_000, failEvery: 0, leaseMs: 5_000 },
  script: [0, 200].map((atMs) => ({ atMs, act: { do: 'add', v: 1, key: null, queue: null }, note: null })),
  lengthMs: 1_000,
};

/** Runs the demo in a playground engine, which stores nothing and works in read-only mode. */
export async function simulateDemo(): Promise<DemoResult> {
  const { run } = await ask({ type: 'playground', session: SESSION, act: { do: 'show', scenario: SCENARIO } });
  const { adds = [], jobs = [] } = run?.lanes[0] ?? {};
  return {
    isSimulated: true,
    key: FIRST_KEY,
    adds: adds.map(({ t, chip, reason }) => ({ at: t, chip, reason })),
    jobId: jobs[0]?.id ?? null,
    state: jobs[0]?.spans.at(-1)?.state ?? null,
  };
}

/** Sends both adds to the local broker. */
export async function sendDemo(): Promise<DemoResult> {
  const add = await addWithFreeKey();
  const entries: number[] = [];
  while (entries.length < SCENARIO.script.length) {
    const result = await actUnchecked({ type: 'sendAdd', ...add }, LOCAL);
    if (result.seq === null) throw new Error(result.message);
    entries.push(result.seq);
  }
  const rows = await Promise.all(entries.map(async (seq) => (await ask({ type: 'add', seq }, LOCAL)).row));
  return { isSimulated: false, key: add.dedupId, adds: rows, jobId: rows[0]?.jobId ?? null, state: null };
}

/** Returns the demo's add with a key that no earlier run still holds. */
async function addWithFreeKey(): Promise<NewAdd & { dedupId: string }> {
  for (let user = FIRST_USER; ; user += 1) {
    const options = { dataText: `{"user": ${user}}`, dedupId: `user-${user}`, ttlMs: DEMO_TTL_MS };
    const add = { ...blankAdd(), queue: DEMO_QUEUE, name: 'welcome', tags: [TAG], ...options };
    const { chip, warn } = await ask({ type: 'dryRun', ...add }, LOCAL);
    const isTaken = chip === 'returned' || (chip === 'created' && warn);
    if (!isTaken || user === FIRST_USER + MAX_KEYS) return add;
  }
}

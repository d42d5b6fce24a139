// Changes to a scenario. Each function returns a new scenario, and leaves every decision to the engine.
import type { LaneSpec } from '../bindings/LaneSpec';
import type { RuleSetView } from '../bindings/RuleSetView';
import type { Scenario } from '../bindings/Scenario';
import type { ScriptAction } from '../bindings/ScriptAction';
import type { ScriptStep } from '../bindings/ScriptStep';
import type { WorkerSpec } from '../bindings/WorkerSpec';
import { hasKey, withRules } from './strategies';

export type Timing = 'ttl' | 'delay' | 'runTime';

/** A changed scenario, and the index that the changed step has in its script. */
export interface StepEdit {
  scenario: Scenario;
  index: number;
}

export const isSame = (a: unknown, b: unknown): boolean => a === b || JSON.stringify(a) === JSON.stringify(b);

/** Returns whether two scenarios have the same steps, lanes and worker. */
export const runsAlike = (a: Scenario, b: Scenario): boolean =>
  isSame(a.lanes, b.lanes) && isSame(a.worker, b.worker) && isSame(a.script, b.script);

const versions = ({ script }: Scenario): number[] => script.flatMap(({ act }) => (act.do === 'add' ? [act.v] : []));

export const nextVersion = (scenario: Scenario): number => Math.max(0, ...versions(scenario)) + 1;

/** Returns one more add. It has a new payload, unless the scenario is about repeating one. */
export function nextAdd(scenario: Scenario): ScriptAction {
  const [first, ...others] = versions(scenario);
  const repeats = first !== undefined && others.length > 0 && others.every((v) => v === first);
  return { do: 'add', v: repeats ? first : nextVersion(scenario), key: null, queue: null };
}

/** Inserts a step after those with the same time. */
export function insertStep(scenario: Scenario, step: ScriptStep): StepEdit {
  const index = scenario.script.filter(({ atMs }) => atMs <= step.atMs).length;
  const script = [...scenario.script.slice(0, index), step, ...scenario.script.slice(index)];
  return { scenario: { ...scenario, script, lengthMs: Math.max(scenario.lengthMs, step.atMs) }, index };
}

export function deleteStep(scenario: Scenario, index: number): Scenario {
  return { ...scenario, script: scenario.script.filter((_, at) => at !== index) };
}

export function moveStep(scenario: Scenario, index: number, atMs: number): StepEdit {
  const step = scenario.script[index];
  if (!step || step.atMs === atMs) return { scenario, index };
  return insertStep(deleteStep(scenario, index), { ...step, atMs });
}

export function removeLane(scenario: Scenario, removed: number): Scenario {
  const script = scenario.script.flatMap((step): ScriptStep[] => {
    const { act } = step;
    if (act.do !== 'work' || act.lane === null || act.lane < removed) return [step];
    return act.lane === removed ? [] : [{ ...step, act: { ...act, lane: act.lane - 1 } }];
  });
  return { ...scenario, script, lanes: scenario.lanes.filter((_, at) => at !== removed) };
}

/** Changes the worker. A recording loses its real runs, which would override the change. */
export function withWorker(scenario: Scenario, change: Partial<WorkerSpec>): Scenario {
  const script = scenario.script.filter(({ act }) => act.do !== 'job');
  return { ...scenario, script, worker: { ...scenario.worker, ...change } };
}

const laneTiming = (lane: LaneSpec, timing: Timing): number => (timing === 'ttl' ? (lane.ttlMs ?? 0) : lane.delayMs);

/** Returns the lanes that a slider changes. If only some have the option, that difference is the point, so it stays. */
export function timedLanes({ lanes }: Scenario, timing: Timing): LaneSpec[] {
  const withOption = lanes.filter((lane) => laneTiming(lane, timing) > 0);
  if (withOption.length > 0) return withOption;
  return timing === 'ttl' ? lanes.filter(({ strategy }) => hasKey(strategy)) : lanes;
}

/** Returns the distinct values that a slider stands for. There are none if it would have no effect. */
export function timingsOf(scenario: Scenario, timing: Timing): number[] {
  if (timing === 'runTime') return scenario.worker.auto ? [scenario.worker.durationMs] : [];
  return [...new Set(timedLanes(scenario, timing).map((lane) => laneTiming(lane, timing)))];
}

export function withTiming(scenario: Scenario, timing: Timing, ms: number): Scenario {
  if (timing === 'runTime') return withWorker(scenario, { durationMs: ms });
  const timed = timedLanes(scenario, timing);
  const change = timing === 'ttl' ? { ttlMs: ms || null } : { delayMs: ms };
  return { ...scenario, lanes: scenario.lanes.map((lane) => (timed.includes(lane) ? { ...lane, ...change } : lane)) };
}

/** Carries the changes from `before` to `edited` over to `after`, which is the same lesson for another library. */
export function carryEdits(edited: Scenario, before: Scenario, after: Scenario, library: RuleSetView): Scenario {
  if (isSame(before.lanes, after.lanes)) return edited;
  if (runsAlike(edited, before)) return after;
  const strategies = ({ lanes }: Scenario) => lanes.map(({ strategy }) => strategy);
  let carried = { ...edited, explanation: after.explanation };
  if (isSame(strategies(before), strategies(after)) || !isSame(strategies(before), strategies(edited))) {
    const hasOneLibrary = edited.lanes.every(({ rules }) => rules === edited.lanes[0]?.rules);
    const follows = (lane: LaneSpec) => hasOneLibrary || lane.rules === before.lanes[0]?.rules;
    return { ...carried, lanes: edited.lanes.map((lane) => (follows(lane) ? withRules(lane, library) : lane)) };
  }
  // One of the libraries lacks an option, so its lesson has other lanes.
  while (carried.lanes.length > after.lanes.length) carried = removeLane(carried, carried.lanes.length - 1);
  carried = { ...carried, lanes: after.lanes };
  for (const timing of ['ttl', 'delay'] as const) {
    const changed = timingsOf(edited, timing).find((ms) => !timingsOf(before, timing).includes(ms));
    if (changed !== undefined && (changed > 0 || timing === 'delay')) carried = withTiming(carried, timing, changed);
  }
  return carried;
}

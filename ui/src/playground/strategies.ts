// Edits a lane's options, and converts them to the add that the lane sends.
import type { LaneSpec } from '../bindings/LaneSpec';
import type { LaneStrategy } from '../bindings/LaneStrategy';
import type { NewAdd } from '../bindings/NewAdd';
import type { RuleSetView } from '../bindings/RuleSetView';
import type { Scenario } from '../bindings/Scenario';
import type { Choice } from '../controls/choice';
import { span } from '../lib/format';

const NEEDS_TTL: LaneStrategy[] = ['extend', 'extendReplace'];
const TTL_DEFAULT_MS = 3_000;

export function hasKey(strategy: LaneStrategy): boolean {
  return strategy !== 'none' && strategy !== 'jobId';
}

export function needsTtl(strategy: LaneStrategy): boolean {
  return NEEDS_TTL.includes(strategy);
}

/** The lane with another strategy; a window is added or dropped as that one needs. */
export function withStrategy(lane: LaneSpec, strategy: LaneStrategy): LaneSpec {
  const ttlMs = hasKey(strategy) ? (lane.ttlMs ?? (needsTtl(strategy) ? TTL_DEFAULT_MS : null)) : null;
  return { ...lane, strategy, ttlMs, removeWhenFinished: lane.removeWhenFinished && strategy === 'jobId' };
}

/** Switches a lane's rule set. A strategy that the new system lacks becomes the default, with the same TTL. */
export function withRules(lane: LaneSpec, ruleSet: RuleSetView): LaneSpec {
  const switched = { ...lane, rules: ruleSet.id, removeWhenFinished: lane.removeWhenFinished && ruleSet.retainsJobIds };
  if (ruleSet.strategies.some(({ strategy }) => strategy === lane.strategy)) return switched;
  return withStrategy(switched, 'plain');
}

/** Returns whether a finished job keeps blocking its job ID in this lane. */
export function retainsJobId(lane: LaneSpec, ruleSet: RuleSetView | undefined): boolean {
  return lane.strategy === 'jobId' && !lane.removeWhenFinished && (ruleSet?.retainsJobIds ?? false);
}

/** Choices for a duration in ms, the present one among them. */
export function durations(choices: number[], present: number | null, prefix = ''): Choice<number>[] {
  const all = present === null || choices.includes(present) ? choices : [...choices, present].sort((a, b) => a - b);
  return all.map((ms) => ({ value: ms, label: prefix + span(ms) }));
}

/** The add that a lane makes, as a draft for the composer. */
export function draftOf(lane: LaneSpec, scenario: Scenario): Partial<NewAdd> {
  const { strategy } = lane;
  // A scenario can start with an add that has another key.
  const first = scenario.script.map(({ act }) => act).find((act) => act.do === 'add' && !act.key);
  const label = scenario.payloads[first?.do === 'add' ? first.v - 1 : 0];
  return {
    queue: scenario.queue,
    name: 'job',
    dataText: label === undefined ? '{"v": 1}' : `{"text": ${JSON.stringify(label)}}`,
    jobId: strategy === 'jobId' ? scenario.key : null,
    dedupId: hasKey(strategy) && strategy !== 'hash' ? scenario.key : null,
    dedupHash: strategy === 'hash',
    ttlMs: lane.ttlMs,
    extend: strategy === 'extend' || strategy === 'extendReplace',
    replace: strategy === 'replace' || strategy === 'extendReplace' || strategy === 'keepLastReplace',
    keepLastIfActive: strategy === 'keepLast' || strategy === 'keepLastReplace',
    reschedule: strategy === 'reschedule',
    delayMs: lane.delayMs || null,
    removeOnComplete: lane.removeWhenFinished,
    removeOnFail: lane.removeWhenFinished,
  };
}

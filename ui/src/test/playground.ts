// A run of the playground as the broker would give it.
import type { LaneSpec } from '../bindings/LaneSpec';
import type { LaneStrategy } from '../bindings/LaneStrategy';
import type { LaneView } from '../bindings/LaneView';
import type { PlayRun } from '../bindings/PlayRun';
import type { RuleSetView } from '../bindings/RuleSetView';
import type { Scenario } from '../bindings/Scenario';

const options = (...strategies: LaneStrategy[]) => strategies.map((strategy) => ({ strategy, label: strategy }));

export const RULE_SETS: RuleSetView[] = [
  {
    id: 'onceover',
    label: 'Onceover',
    source: '',
    retainsJobIds: false,
    strategies: options('jobId', 'plain', 'extend', 'replace'),
  },
  { id: 'conveyor', label: 'Conveyor', source: '', retainsJobIds: true, strategies: options('jobId', 'plain') },
];

export function laneSpec(more: Partial<LaneSpec> = {}): LaneSpec {
  return { rules: 'onceover', strategy: 'plain', ttlMs: null, delayMs: 0, removeWhenFinished: false, ...more };
}

export function playLane(more: Partial<LaneView> = {}): LaneView {
  const figures: LaneView['figures'] = {
    jobs: 0,
    runs: 0,
    absorbed: 0,
    removed: 0,
    rejected: 0,
    failed: 0,
    firstRun: null,
    lastRun: null,
    ran: 'No adds yet',
    counts: '0 jobs',
  };
  return {
    spec: laneSpec(),
    title: 'Key without TTL',
    options: 'Onceover',
    rule: 'A key discards duplicates.',
    caption: '',
    isNewestLast: null,
    jobs: [],
    adds: [],
    keys: [],
    figures,
    ready: 0,
    held: 0,
    ...more,
  };
}

export function playScenario(more: Partial<Scenario> = {}): Scenario {
  return {
    id: 'custom',
    title: 'Your own',
    text: [],
    explanation: [],
    payloads: [],
    queue: 'playground',
    key: 'my-key',
    lanes: [laneSpec(), laneSpec({ strategy: 'replace', ttlMs: 3_000 })],
    worker: { auto: true, durationMs: 1_500, failEvery: 0, leaseMs: 5_000 },
    script: [],
    lengthMs: 0,
    ...more,
  };
}

export function playRun(more: Partial<PlayRun> = {}, scenario: Partial<Scenario> = {}): PlayRun {
  return {
    scenario: playScenario(scenario),
    isFinished: true,
    endMs: scenario.lengthMs ?? 0,
    times: [],
    explanation: [],
    differences: [],
    lanes: [playLane()],
    lines: [],
    linesDropped: 0,
    ...more,
  };
}

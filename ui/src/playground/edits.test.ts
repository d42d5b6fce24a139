import { expect, it } from 'vitest';
import type { ScriptStep } from '../bindings/ScriptStep';
import { laneSpec, playScenario } from '../test/playground';
import { moveStep, nextAdd, removeLane, withTiming } from './edits';
import { realDomain, scale } from './layout';
import { timeAt } from './track';

const add = (atMs: number, v: number): ScriptStep => ({
  atMs,
  act: { do: 'add', v, key: null, queue: null },
  note: null,
});
const pull = (lane: number): ScriptStep => ({ atMs: 200, act: { do: 'work', what: 'pickUp', lane }, note: null });

it('keeps a script in time order and within its length', () => {
  const moved = moveStep(playScenario({ script: [add(100, 1), add(200, 2)], lengthMs: 500 }), 0, 900);
  expect(moved).toMatchObject({ index: 1, scenario: { script: [add(200, 2), add(900, 1)], lengthMs: 900 } });
});

it('repeats the payload only in a scenario about repeats', () => {
  expect(nextAdd(playScenario({ script: [add(0, 1), add(1, 1)] }))).toMatchObject({ v: 1 });
  expect(nextAdd(playScenario({ script: [add(0, 3), add(1, 1)] }))).toMatchObject({ v: 4 });
});

it('removes the worker steps of a removed lane', () => {
  expect(removeLane(playScenario({ script: [pull(0), pull(1), pull(2)] }), 1).script).toEqual([pull(0), pull(1)]);
});

it('leaves a lane without a TTL as it is, unless no lane has one', () => {
  const ttls = (ttlMs: number | null) => {
    const lanes = [laneSpec({ strategy: 'none' }), laneSpec(), laneSpec({ ttlMs })];
    return withTiming(playScenario({ lanes }), 'ttl', 700).lanes.map((lane) => lane.ttlMs);
  };
  expect(ttls(100)).toEqual([null, null, 700]);
  expect(ttls(null)).toEqual([null, 700, 700]);
});

it('finds the time under the pointer on an axis that is not to scale', () => {
  const domain = realDomain([3, 40, 86_400_000], 0, 86_400_500, 0);
  for (const t of [0, 3, 20, 86_400_100]) expect(timeAt(scale(domain, 500)(t), domain, 500)).toBe(t);
});

// Reads scenarios with their edits as JSON from stdin, applies the edits with the UI's own functions, and prints the scenarios.
import { readFileSync } from 'node:fs';
import type { Scenario } from '../../ui/src/bindings/Scenario';
import { deleteStep, insertStep, moveStep, nextAdd, withTiming, type Timing } from '../../ui/src/playground/edits';

interface Edit {
  kind: Timing | 'move' | 'insert' | 'delete';
  step: number;
  ms: number;
}

function apply(scenario: Scenario, { kind, step, ms }: Edit): Scenario {
  const index = step % scenario.script.length;
  if (kind === 'move') return moveStep(scenario, index, ms).scenario;
  if (kind === 'insert') return insertStep(scenario, { atMs: ms, act: nextAdd(scenario), note: null }).scenario;
  if (kind === 'delete') return deleteStep(scenario, index);
  return withTiming(scenario, kind, ms);
}

const cases = JSON.parse(readFileSync(0, 'utf8')) as [Scenario, Edit[]][];
console.log(JSON.stringify(cases.map(([scenario, edits]) => edits.reduce(apply, scenario))));

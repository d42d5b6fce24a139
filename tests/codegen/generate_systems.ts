// Reads cases as JSON from stdin, and prints the programs that the UI generates for them. A case is a draft or a playground lane.
import type { LaneSpec } from '../../ui/src/bindings/LaneSpec';
import type { NewAdd } from '../../ui/src/bindings/NewAdd';
import type { Scenario } from '../../ui/src/bindings/Scenario';
import type { Language } from '../../ui/src/code/code';
import { programFor, type CodeTarget } from '../../ui/src/code/program';
import { blankAdd } from '../../ui/src/lib/blankAdd';
import { draftOf } from '../../ui/src/playground/strategies';

interface Case {
  target: CodeTarget;
  language: Language;
  queue: string;
  add?: Partial<NewAdd>;
  lane?: LaneSpec;
}

const cases = JSON.parse(await Bun.stdin.text()) as Case[];
const programs = cases.map(({ target, language, queue, add, lane }) => {
  const scenario: Partial<Scenario> = { queue, key: `key-${queue}`, payloads: ['cat'], script: [] };
  const draft = lane ? draftOf(lane, scenario as Scenario) : add;
  return programFor(target, language, { ...blankAdd(), ...draft, queue });
});
console.log(JSON.stringify(programs));

// Programs for adds and for rules, by the window's own generators: a list of cases as JSON in, their programs as JSON out.
import { codeFor, type Language } from "../../ui/src/code/code";
import type { NewAdd } from "../../ui/src/bindings/NewAdd";
import type { RuleOptions } from "../../ui/src/bindings/RuleAsked";
import { blankAdd } from "../../ui/src/lib/blankAdd";
import { ruleCode, type RuleLanguage } from "../../ui/src/whatif/ruleCode";

type Case = { port: number } & (
  | { add: Partial<NewAdd>; language: Language }
  | { rule: RuleOptions; queue: string; language: RuleLanguage }
);

const cases = JSON.parse(await Bun.stdin.text()) as Case[];
const programs = cases.map(({ port, ...one }) => {
  const place = { host: "127.0.0.1", port };
  if ("rule" in one) return ruleCode(one.language, one.queue, one.rule, place);
  return codeFor(one.language, { ...blankAdd(), ...one.add }, place);
});
console.log(JSON.stringify(programs));

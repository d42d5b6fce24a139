// A deduplication rule as the screen holds it: in the address, and in words.
import type { RuleOptions } from '../bindings/RuleOptions';
import type { Scenario } from '../bindings/Scenario';
import type { WhatIfField } from '../bindings/WhatIfField';

/** What a repeat does, as one choice. */
export type Repeat = 'ignored' | 'extend' | 'replace';
/** Parts that a rule can name. */
export const PARTS_MAX = 16;

export const REPEATS: { id: Repeat; label: string; data: string }[] = [
  { id: 'ignored', label: 'Default', data: 'Keeps the first payload.' },
  { id: 'extend', label: 'Extend', data: 'Keeps the first payload and resets the TTL.' },
  { id: 'replace', label: 'Replace', data: 'Replaces a waiting job with the newest payload.' },
];

export const repeatOf = (rule: RuleOptions): Repeat => (rule.replace ? 'replace' : rule.extend ? 'extend' : 'ignored');

export function withRepeat(rule: RuleOptions, repeat: Repeat): RuleOptions {
  return { ...rule, extend: repeat === 'extend', replace: repeat === 'replace' };
}

/** Another time; without one there is nothing that could start anew. */
export function withTtl(rule: RuleOptions, ttlMs: number | null): RuleOptions {
  return { ...rule, ttlMs, extend: rule.extend && ttlMs !== null };
}

/** The parts that are ticked: those of the rule, or the proposed ones while all data is compared. */
export function chosenParts(rule: RuleOptions, parts: WhatIfField[]): string[] {
  return rule.same ?? parts.filter((part) => part.proposed).map((part) => part.name);
}

/** The rule with a part ticked or not. Without any part it would be none. */
export function withPart(rule: RuleOptions, parts: WhatIfField[], name: string, on: boolean): RuleOptions {
  const others = chosenParts(rule, parts).filter((part) => part !== name);
  const same = on ? [...others, name] : others;
  return same.length === 0 || same.length > PARTS_MAX ? rule : { ...rule, same };
}

/** A scenario with the lanes of another one, which has the rule in it. What its adds share is what the rule would find. */
export function underRule(made: Scenario, ruled: Scenario): Scenario {
  const keyOf = (key: string) => `rule:[${JSON.stringify(key)}]`;
  const script = made.script.map((step) =>
    step.act.do === 'add' && step.act.key ? { ...step, act: { ...step.act, key: keyOf(step.act.key) } } : step,
  );
  const title = `${made.title}, with the rule`;
  return {
    ...made,
    id: `${made.id}-under-rule`,
    title,
    text: [],
    explanation: [],
    key: keyOf(made.key),
    lanes: ruled.lanes,
    script,
  };
}

/** The rule of an address; null when it names none that could be meant. */
export function readRule(text: string | undefined): RuleOptions | null {
  try {
    const { same, ttlMs, extend, replace } = JSON.parse(text ?? '') as Partial<RuleOptions>;
    const isList = Array.isArray(same) && same.every((part) => typeof part === 'string');
    const time = typeof ttlMs === 'number' ? ttlMs : null;
    return { same: isList ? same : null, ttlMs: time, extend: extend === true, replace: replace === true };
  } catch {
    return null;
  }
}

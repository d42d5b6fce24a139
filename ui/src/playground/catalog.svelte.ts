// The scenarios that can be chosen: the lessons for one library, and the user's files with their changes.
import type { RuleSet } from '../bindings/RuleSet';
import type { RuleSetView } from '../bindings/RuleSetView';
import type { Scenario } from '../bindings/Scenario';
import { isSame, runsAlike } from './edits';
import { StoredScenarios } from './storedScenarios.svelte';

/** The ID of the scenario that is built from the user's adds. */
export const COMPARED_ID = 'your-add';
/** Stores the server that those adds came from. */
export const COMPARED_KEY = 'onceover.playground.compared';
/** The most scenario files that stay in the list. */
export const FILES_MAX = 10;
/** Leaves room for a number within the server's limit on a scenario's ID. */
const ID_CHARS_MAX = 56;

class Catalog {
  /** The library that `lessons` are written for. */
  library = $state<RuleSet | null>(null);
  lessons = $state.raw<Scenario[]>([]);
  ruleSets = $state.raw<RuleSetView[]>([]);
  /** The scenarios that were opened from a file or pasted, newest first. */
  readonly files = new StoredScenarios('onceover.playground.files');
  /** The changed versions of those scenarios, and of the custom scenario. */
  readonly edits = new StoredScenarios('onceover.playground.edits');

  ruleSet(id: RuleSet | null): RuleSetView | undefined {
    return this.ruleSets.find((ruleSet) => ruleSet.id === id);
  }

  lesson(id: string | undefined): Scenario | undefined {
    return this.lessons.find((lesson) => lesson.id === id);
  }

  /** Returns a listed scenario as it was before any changes. */
  original(id: string | undefined): Scenario | undefined {
    return this.lesson(id) ?? this.files.get(id);
  }

  /** Returns whether the ID belongs to a built-in or generated scenario, rather than to one that a user wrote. */
  isReserved(id: string): boolean {
    const isBuiltIn = this.lessons.some((lesson) => id === lesson.id || id === `${lesson.id}-under-rule`);
    return isBuiltIn || id === COMPARED_ID || id === 'from-the-log';
  }

  keepsEdits(id: string): boolean {
    return id === 'custom' || this.files.get(id) !== undefined;
  }

  saveEdits(scenario: Scenario): void {
    const original = this.original(scenario.id);
    if (!original || !this.keepsEdits(scenario.id)) return;
    if (runsAlike(scenario, original)) this.edits.remove(scenario.id);
    else if (!isSame(scenario, this.edits.get(scenario.id))) this.edits.set(scenario);
  }

  /** Lists a scenario from a file, and returns it with the ID that it got. */
  addFile(opened: Scenario): Scenario {
    if (isSame(this.lesson(opened.id), opened)) return opened;
    const scenario = { ...opened, id: this.listedId(opened) };
    this.edits.remove(scenario.id);
    this.files.set(scenario);
    for (const old of this.files.list.slice(FILES_MAX)) this.removeFile(old.id);
    return scenario;
  }

  removeFile(id: string): void {
    this.files.remove(id);
    this.edits.remove(id);
  }

  /** Returns an ID that no built-in or generated scenario has, nor a listed one with another title. */
  private listedId({ id, title }: Scenario): string {
    const first = this.isReserved(id) ? `my-${id}` : id;
    const candidates = [first, ...this.files.list.map((_, index) => `${first.slice(0, ID_CHARS_MAX)}-${index + 2}`)];
    const withTitle = (wanted?: string) => candidates.find((candidate) => this.files.get(candidate)?.title === wanted);
    return withTitle(title) ?? withTitle(undefined) ?? first;
  }
}

export const catalog = new Catalog();

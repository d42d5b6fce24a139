// This window's scenario, its undo history and the position in it. The server keeps nothing: it returns the run for a scenario and
// a position. A response never changes a scenario that is being edited, so a late one cannot move an add back.
import type { PlayRun } from '../bindings/PlayRun';
import type { RuleSet } from '../bindings/RuleSet';
import type { Scenario } from '../bindings/Scenario';
import type { ScriptAction } from '../bindings/ScriptAction';
import type { WorkerAction } from '../bindings/WorkerAction';
import { toasts } from '../lib/toasts.svelte';
import { HostError, theHost } from '../platform';
import { catalog } from './catalog.svelte';
import { carryEdits, insertStep, runsAlike } from './edits';
import { keepKnown, startFrames } from './frames';

/** The positions before the first step, and after the last event. Only the end shows the answer. */
export const START = -1;
export const END = Infinity;
export const LENGTH_MAX_MS = 600_000;
const RETRY_MS = 1_000;
const UNDO_MAX = 100;
/** How long a run continues after a step that was added at its position, in ms. */
const AFTER_STEP_MS = 3_000;
/** A recording that is played skips all but this much of a pause, in ms. */
const RECORDED_PAUSE_MS = 1_000;
const STATE_KEY = 'onceover.playground.state';

interface Version {
  edited: Scenario;
  /** The scenario that the edits started from, for the library of that time. */
  original: Scenario;
}

interface History {
  past: Version[];
  present: Version;
  future: Version[];
}

const messageOf = (reason: unknown): string => (reason instanceof Error ? reason.message : String(reason));

class Play {
  /** The latest response, which can be behind `scenario` and `position`. */
  run = $state.raw<PlayRun | null>(null);
  /** A time in ms, `START` or `END`. */
  position = $state(END);
  isRunning = $state(false);
  speed = $state(1);
  /** The lane that the worker's buttons apply to, or null for all. */
  lane = $state<number | null>(null);
  /** Why the last request failed. */
  error = $state<string | null>(null);
  history = $state.raw<History | null>(null);

  readonly original = $derived(catalog.lesson(this.history?.present.original.id) ?? this.history?.present.original);
  /** The scenario with the user's changes, for the chosen library. */
  readonly scenario = $derived.by(() => {
    if (!this.history || !this.original) return null;
    const { edited, original } = this.history.present;
    const library = catalog.ruleSet(catalog.library);
    const scenario = library ? carryEdits(edited, original, this.original, library) : edited;
    if (runsAlike(scenario, this.original)) return this.original;
    // Our explanation describes the original run. A user's text is never dropped.
    return catalog.isReserved(scenario.id) ? { ...scenario, explanation: [] } : scenario;
  });
  readonly isChanged = $derived(!!this.scenario && this.scenario !== this.original);
  /** The time on the clock. */
  readonly t = $derived(Math.max(0, Math.min(this.position, this.run?.endMs ?? 0)));

  /** The chosen library while the screen is open. */
  private library: RuleSet | null = null;
  /** What `run` was requested for. */
  private shown: { history: History; scenario: Scenario; position: number } | null = null;
  private loading: Promise<void> | null = null;
  private retry: ReturnType<typeof setTimeout> | undefined;
  private stopFrames: (() => void) | undefined;
  private gesture: object | undefined;

  get clock(): 'ready' | 'running' | 'paused' | 'done' {
    if (this.isRunning) return 'running';
    if (this.position === START) return 'ready';
    return this.position === END && this.run?.isFinished ? 'done' : 'paused';
  }

  get hasResult(): boolean {
    return !this.isRunning && !!this.run?.lanes[0]?.adds.length;
  }

  get isBusy(): boolean {
    return this.loading !== null;
  }

  /** Loads a library's lessons, and keeps the run up to date until `stop`. */
  start(library: RuleSet): void {
    this.library = library;
    if (!this.history) this.restoreState();
    this.refresh();
  }

  stop(): void {
    this.library = null;
    clearTimeout(this.retry);
    this.pause();
  }

  /** Replaces the scenario, and clears the undo history. */
  open(original: Scenario, position = END): void {
    if (this.scenario && this.isBusy && this.history?.past.length) catalog.saveEdits(this.scenario);
    const edited = catalog.edits.get(original.id) ?? original;
    this.history = { past: [], present: { edited, original }, future: [] };
    this.lane = null;
    if (!this.library) this.run = null;
    this.seek(edited.script.length === 0 ? START : position);
  }

  /** Opens a scenario's JSON and lists it. Returns false if it is invalid. */
  async openFile(text: string, onError: (text: string) => void = (error) => toasts.error(error)): Promise<boolean> {
    try {
      const { run } = await theHost().rpc({ type: 'playground', act: { do: 'open', text } });
      this.open(catalog.addFile(run.scenario));
      return true;
    } catch (reason) {
      onError(messageOf(reason));
      return false;
    }
  }

  /** Changes the scenario and keeps the position. Consecutive changes with the same `gesture` are undone together. */
  edit(edited: Scenario, gesture?: object): void {
    const { history, original, scenario } = this;
    if (!history || !original || !scenario || runsAlike(edited, scenario)) return;
    const continues = gesture !== undefined && gesture === this.gesture;
    const past = continues ? history.past : [...history.past, history.present].slice(-UNDO_MAX);
    this.setHistory({ past, present: { edited, original }, future: [] });
    this.gesture = gesture;
  }

  undo(): void {
    const previous = this.history?.past.at(-1);
    if (!this.history || !previous) return;
    const { past, present, future } = this.history;
    this.setHistory({ past: past.slice(0, -1), present: previous, future: [present, ...future] });
  }

  redo(): void {
    const next = this.history?.future[0];
    if (!this.history || !next) return;
    const { past, present, future } = this.history;
    this.setHistory({ past: [...past, present], present: next, future: future.slice(1) });
  }

  /** Inserts a step at the current time. The run then plays on, unless the user has paused it. */
  perform(act: ScriptAction): void {
    if (!this.scenario) return;
    const atMs = Math.floor(this.t);
    const playsOn = this.position === START || this.position === END;
    const { scenario } = insertStep(this.scenario, { atMs, act, note: null });
    this.position = atMs;
    this.edit({ ...scenario, lengthMs: Math.max(scenario.lengthMs, Math.min(atMs + AFTER_STEP_MS, LENGTH_MAX_MS)) });
    if (playsOn) this.resume();
  }

  work(what: WorkerAction): void {
    this.perform({ do: 'work', what, lane: this.lane });
  }

  chooseLane(lane: number): void {
    if (lane < (this.scenario?.lanes.length ?? 0)) this.lane = this.lane === lane ? null : lane;
  }

  seek(position: number): void {
    this.position = position;
    this.pause();
    this.refresh();
  }

  /** Goes to the next or previous event. */
  async step(direction: 1 | -1): Promise<void> {
    // An edit changes the times of the events.
    if (this.shown?.scenario !== this.scenario) await this.loading;
    const times = this.run?.times ?? [];
    if (direction > 0) this.seek(times.find((time) => time > this.position) ?? END);
    else this.seek(times.filter((time) => time < this.position).at(-1) ?? START);
  }

  toggle(): void {
    if (this.isRunning) this.pause();
    else this.resume();
  }

  private resume(): void {
    this.seek(this.position === END ? 0 : this.t);
    this.isRunning = true;
    this.stopFrames = startFrames((elapsedMs) => this.advance(elapsedMs * this.speed));
  }

  private pause(): void {
    this.isRunning = false;
    this.stopFrames?.();
    this.saveState();
  }

  private advance(ms: number): void {
    if (!this.run || this.shown?.scenario !== this.scenario) return;
    const { times, endMs, scenario } = this.run;
    const next = times.find((time) => time > this.position) ?? endMs;
    if (scenario.recording) this.position = Math.max(this.position, next - RECORDED_PAUSE_MS);
    this.position += ms;
    if (this.position >= endMs) this.seek(END);
    else this.refresh();
  }

  private setHistory(history: History): void {
    this.history = history;
    this.gesture = undefined;
    if (this.lane !== null && !this.scenario?.lanes[this.lane]) this.lane = null;
    this.refresh();
  }

  private isOutdated(): boolean {
    if (!this.library) return false;
    if (this.library !== catalog.library) return true;
    if (!this.scenario) return false;
    if (!this.run || this.shown?.scenario !== this.scenario) return true;
    const from = Math.min(this.position, this.shown.position);
    const to = Math.max(this.position, this.shown.position);
    return [...this.run.times, END].some((time) => time > from && time <= to);
  }

  /** Sends one request at a time, for the newest state. */
  private refresh(): void {
    if (this.loading || !this.isOutdated()) return;
    clearTimeout(this.retry);
    this.loading = this.load();
  }

  private async load(): Promise<void> {
    try {
      while (this.isOutdated()) {
        if (this.library && this.library !== catalog.library) await this.loadLessons(this.library);
        else await this.loadRun();
      }
      this.saveState();
    } catch (reason) {
      this.error = messageOf(reason);
      this.pause();
      this.retry = setTimeout(() => this.refresh(), RETRY_MS);
    }
    this.loading = null;
  }

  private async loadLessons(rules: RuleSet): Promise<void> {
    const view = await theHost().rpc({ type: 'scenarios', rules });
    catalog.lessons = view.scenarios;
    catalog.ruleSets = view.ruleSets;
    catalog.library = rules;
    this.error = null;
  }

  private async loadRun(): Promise<void> {
    const { history, scenario, position, isChanged } = this;
    if (!history || !scenario) return;
    try {
      const atMs = position === END ? null : Math.floor(position);
      const act = { do: 'show', scenario, atMs, finishesJobs: isChanged } as const;
      const { run } = await theHost().rpc({ type: 'playground', act });
      const isEdit = history.past.length + history.future.length > 0;
      if (isEdit && scenario !== this.shown?.scenario) catalog.saveEdits(scenario);
      this.run = this.run ? keepKnown(this.run, run) : run;
      this.error = null;
      this.shown = { history, scenario, position };
    } catch (reason) {
      if (!(reason instanceof HostError && reason.code === 'badRequest')) throw reason;
      if (history === this.history) this.discardInvalid(reason);
    }
  }

  /** Returns to the last scenario that the server accepted, or else to the first lesson. */
  private discardInvalid(error: HostError): void {
    const [lesson] = catalog.lessons;
    if (this.shown && this.shown.history !== this.history) this.setHistory(this.shown.history);
    else if (lesson && lesson !== this.scenario) this.open(lesson);
    else throw error;
    toasts.error(`Invalid scenario: ${error.message.replace(/^scenario\./, '')}.`);
  }

  private saveState(): void {
    if (!this.history) return;
    try {
      const position = this.position === END ? null : this.position;
      sessionStorage.setItem(STATE_KEY, JSON.stringify({ present: this.history.present, position }));
    } catch {
      // Without room, a reload opens the unchanged scenario.
      sessionStorage.removeItem(STATE_KEY);
    }
  }

  private restoreState(): void {
    const stored = sessionStorage.getItem(STATE_KEY);
    if (!stored) return;
    const { present, position } = JSON.parse(stored) as { present: Version; position: number | null };
    this.history = { past: [], present, future: [] };
    this.position = position ?? END;
  }
}

export const play = new Play();

// This window's run in the playground: asks the broker's program how it stands, sends what the user does, and keeps a clock
// between two answers. The run itself lives in the program; it stands still while nobody looks.
import type { PlaygroundAction } from '../bindings/PlaygroundAction';
import type { PlaygroundView } from '../bindings/PlaygroundView';
import type { PlayRun } from '../bindings/PlayRun';
import type { RuleSet } from '../bindings/RuleSet';
import type { RuleSetView } from '../bindings/RuleSetView';
import type { Scenario } from '../bindings/Scenario';
import type { WorkerAction } from '../bindings/WorkerAction';
import type { WorkerSpec } from '../bindings/WorkerSpec';
import { HostError, theHost } from '../platform';
import { toasts } from '../lib/toasts.svelte';
import { lengthFor, playedScript, stepsMax } from './manualSteps';
import { StoredScenarios } from './storedScenarios.svelte';

/** Pause between two looks while the clock runs, in ms. */
const LOOK_MS = 100;
/** Pause before another try when the program does not answer, in ms. */
const RETRY_MS = 1_000;
/** The picture runs ahead of the last answer by this much at most, in ms. */
const AHEAD_MS = 250;
/** Pause between two pictures at least, in ms: twenty a second look smooth. */
const FRAME_MS = 50;
/** The part of the window's time that pictures may take; where one takes long, there are fewer of them. */
const FRAME_SHARE = 0.25;
const NAME_KEY = 'onceover.playground';
const SYSTEM_KEY = 'onceover.playground.system';
const FILES_KEY = 'onceover.playground.files';
const EDITS_KEY = 'onceover.playground.edits';
/** The ID of the scenario that is built from the user's add. */
export const COMPARED_ID = 'your-add';
/** Stores the server that this add came from. */
export const COMPARED_KEY = 'onceover.playground.compared';
/** The most scenario files that stay in the list. */
export const FILES_MAX = 10;
/** Leaves room for a number within the server's limit on a scenario's ID. */
const ID_CHARS_MAX = 56;
/** The actions that change what a run would repeat. */
const EDITS: PlaygroundAction['do'][] = ['show', 'setWorker', 'add', 'work', 'reset'];

export type LaneChoice = number | null;

class Play {
  view = $state.raw<PlaygroundView | null>(null);
  run = $state.raw<PlayRun | null>(null);
  /** The built-in scenarios for `system`. Empty until they are loaded. */
  scenarios = $state.raw<Scenario[]>([]);
  /** The scenarios that were opened from a file or pasted, newest first. */
  readonly files = new StoredScenarios(FILES_KEY);
  /** The changed versions of those scenarios, and of the custom scenario. */
  readonly edits = new StoredScenarios(EDITS_KEY);
  ruleSets = $state.raw<RuleSetView[]>([]);
  /** The chosen library, whose rules new lanes use. */
  system: RuleSet = 'onceover';
  /** Where the clock stands, moved on between two answers. */
  t = $state(0);
  /** The lane that the worker's buttons mean; null for all. */
  lane = $state<LaneChoice>(null);
  /** Why the last look failed. */
  trouble = $state<string | null>(null);

  private queue: Promise<unknown> = Promise.resolve();
  /** Requests that have no answer yet. */
  private waiting = 0;
  private timer: ReturnType<typeof setTimeout> | undefined;
  private frame = 0;
  /** The next picture is not drawn before, on the clock of `performance.now`. */
  private drawsAt = 0;
  private answeredAt = 0;
  private open = false;

  get isRunning(): boolean {
    return this.view?.clock === 'running';
  }

  /** Whether the run has adds and has stopped. A manual run never ends, but pauses when nothing is left to do. */
  get hasResult(): boolean {
    return !this.isRunning && (this.run?.newestV ?? 0) > 0;
  }

  /** Whether an answer is still to come. */
  get isBusy(): boolean {
    return this.waiting > 0;
  }

  /** Looks from now on. Returns the way to stop. */
  start(system: RuleSet): () => void {
    if (system !== this.system) this.scenarios = [];
    this.system = system;
    this.open = true;
    void this.loadScenarios();
    void this.act({ do: 'look', since: null });
    return () => {
      this.open = false;
      clearTimeout(this.timer);
      cancelAnimationFrame(this.frame);
    };
  }

  /** One thing after another, so that answers come in order. True when it was done. */
  act(act: PlaygroundAction, onError = (text: string) => toasts.error(text)): Promise<boolean> {
    this.waiting += 1;
    const done = this.queue.then(() => this.ask(act, onError));
    this.queue = done;
    return done;
  }

  toggle(): Promise<boolean> {
    return this.act({ do: this.isRunning ? 'pause' : 'run' });
  }

  add(v: number | null, key: string | null, queue: string | null): Promise<boolean> {
    return this.act({ do: 'add', v, key, queue });
  }

  work(what: WorkerAction): Promise<boolean> {
    return this.act({ do: 'work', lane: this.lane, what });
  }

  setWorker(worker: WorkerSpec): Promise<boolean> {
    return this.act({ do: 'setWorker', worker });
  }

  /** Other lanes repeat the whole run: only then have all of them seen the same. */
  setLanes(scenario: Scenario): void {
    if (this.lane !== null && this.lane >= scenario.lanes.length) this.lane = null;
    void this.act({ do: 'show', scenario });
  }

  /** Returns a built-in or opened scenario as it was before any changes. */
  original(id: string | undefined): Scenario | undefined {
    return [...this.scenarios, ...this.files.list].find((scenario) => scenario.id === id);
  }

  /** Returns a listed scenario with the user's changes. */
  latest(id: string | undefined): Scenario | undefined {
    return this.edits.get(id) ?? this.original(id);
  }

  /** Returns whether a listed scenario's lanes, script or worker differ from its original's. */
  isChanged(scenario: Scenario): boolean {
    const setup = ({ lanes, script, worker }: Scenario) => JSON.stringify([lanes, script, worker]);
    return setup(this.original(scenario.id) ?? scenario) !== setup(scenario);
  }

  /** Returns whether the ID belongs to a built-in or generated scenario, rather than to one that a user wrote. */
  isReserved(id: string): boolean {
    const isBuiltIn = this.scenarios.some((one) => id === one.id || id === `${one.id}-under-rule`);
    return isBuiltIn || id === COMPARED_ID || id === 'from-the-log';
  }

  keepsEdits(id: string): boolean {
    return id === 'custom' || this.files.get(id) !== undefined;
  }

  removeFile(id: string): void {
    this.files.remove(id);
    this.edits.remove(id);
  }

  /** Loads a scenario from its JSON and adds it to the list. Returns its ID, or null if it is invalid. */
  async openFile(text: string, onError?: (text: string) => void): Promise<string | null> {
    if (!(await this.act({ do: 'open', text }, onError)) || !this.run) return null;
    let { scenario } = this.run;
    const builtIn = this.scenarios.find(({ id }) => id === scenario.id);
    if (JSON.stringify(builtIn) === JSON.stringify(scenario)) return scenario.id;
    const id = this.listedId(scenario);
    if (id !== scenario.id) {
      scenario = { ...scenario, id };
      await this.act({ do: 'show', scenario });
    }
    this.edits.remove(scenario.id);
    this.files.set(scenario);
    for (const old of this.files.list.slice(FILES_MAX)) this.removeFile(old.id);
    return scenario.id;
  }

  ruleSet(id: RuleSet): RuleSetView | undefined {
    return this.ruleSets.find((ruleSet) => ruleSet.id === id);
  }

  /**
   * Returns whether the run was set up for another system, so that `builtIn` should replace it. Call it once when the screen
   * opens or the library changes: it also records the library for the next visit.
   */
  needsReload(builtIn: Scenario | undefined): boolean {
    const previous = sessionStorage.getItem(SYSTEM_KEY) ?? 'onceover';
    sessionStorage.setItem(SYSTEM_KEY, this.system);
    if (!builtIn || !this.run) return false;
    // An expired session starts over with Onceover's lanes. Edited lanes have no explanation.
    const { explanation, lanes } = this.run.scenario;
    return previous !== this.system || (explanation.length > 0 && lanes[0]?.rules !== builtIn.lanes[0]?.rules);
  }

  chooseLane(lane: number): void {
    if (lane >= (this.run?.lanes.length ?? 0)) return;
    this.lane = this.lane === lane ? null : lane;
  }

  /** Returns an ID that no built-in or generated scenario has, nor a listed one with another title. */
  private listedId({ id, title }: Scenario): string {
    const first = this.isReserved(id) ? `my-${id}` : id;
    const candidates = [first, ...this.files.list.map((_, index) => `${first.slice(0, ID_CHARS_MAX)}-${index + 2}`)];
    const withTitle = (wanted?: string) => candidates.find((candidate) => this.files.get(candidate)?.title === wanted);
    return withTitle(title) ?? withTitle(undefined) ?? first;
  }

  private keepEdits(run: PlayRun): void {
    let { scenario } = run;
    const { id } = scenario;
    if (!this.keepsEdits(id)) return;
    if (run.played.length > 0) {
      const steps = playedScript(run).script.slice(0, stepsMax(run));
      const lengthMs = lengthFor(run, steps, scenario.lanes);
      scenario = { ...scenario, lengthMs, script: steps.filter(({ atMs }) => atMs <= lengthMs) };
    }
    if (JSON.stringify(scenario) === JSON.stringify(this.original(id))) this.edits.remove(id);
    else this.edits.set(scenario);
  }

  private async loadScenarios(): Promise<void> {
    if (this.scenarios.length > 0) return;
    try {
      const rules = this.system;
      const view = await theHost().rpc({ type: 'scenarios', rules });
      this.ruleSets = view.ruleSets;
      if (rules === this.system) this.scenarios = view.scenarios;
    } catch {
      // The look beside it says what is wrong, and tries again.
    }
  }

  private async ask(act: PlaygroundAction, onError: (text: string) => void): Promise<boolean> {
    clearTimeout(this.timer);
    try {
      const view = await theHost().rpc({ type: 'playground', session: sessionName(), act });
      this.waiting -= 1;
      if (view.run && EDITS.includes(act.do)) this.keepEdits(view.run);
      // While a key is held down, the answers between need not be drawn one by one.
      if (this.waiting === 0 || performance.now() - this.answeredAt >= LOOK_MS) this.take(view);
      this.trouble = null;
      if (this.scenarios.length === 0) void this.loadScenarios();
      if (this.isRunning) this.later(LOOK_MS);
      return true;
    } catch (reason) {
      this.waiting -= 1;
      const text = reason instanceof Error ? reason.message : String(reason);
      const refused = reason instanceof HostError && reason.code === 'badRequest';
      if (act.do !== 'look') onError(text);
      if (!refused) this.trouble = text;
      this.later(refused ? LOOK_MS : RETRY_MS);
      return false;
    }
  }

  private later(ms: number): void {
    if (!this.open) return;
    this.timer = setTimeout(() => void this.act({ do: 'look', since: this.view?.revision ?? null }), ms);
  }

  private take(view: PlaygroundView): void {
    this.view = view;
    if (view.run) this.run = this.run ? keepKnown(this.run, view.run) : view.run;
    this.answeredAt = performance.now();
    cancelAnimationFrame(this.frame);
    // The picture may be ahead of the answer by its way here; it waits then, and does not go back.
    const ahead = this.t - view.tMs;
    if (view.clock !== 'running' || ahead < 0 || ahead > AHEAD_MS * view.speed) this.t = view.tMs;
    if (view.clock === 'running' && !matchMedia('(prefers-reduced-motion: reduce)').matches) this.animate();
  }

  private animate(): void {
    this.frame = requestAnimationFrame((now) => {
      const view = this.view;
      if (!this.open || view?.clock !== 'running') return;
      if (now >= this.drawsAt) this.draw(now, view);
      this.animate();
    });
  }

  private draw(now: number, view: PlaygroundView): void {
    const ahead = Math.min(performance.now() - this.answeredAt, AHEAD_MS) * view.speed;
    const end = this.run?.scenario.lengthMs || Infinity;
    this.t = Math.max(this.t, Math.min(view.tMs + ahead, Math.max(end, view.tMs)));
    this.drawsAt = now + FRAME_MS;
    afterPainting(() => {
      this.drawsAt = now + Math.max(FRAME_MS, (performance.now() - now) / FRAME_SHARE);
    });
  }
}

/** Calls back when the picture of this frame is painted: a message is handled after it. */
function afterPainting(done: () => void): void {
  const { port1, port2 } = new MessageChannel();
  port1.onmessage = () => {
    port1.close();
    done();
  };
  port2.postMessage(null);
}

/** What was said already stays the same object, so that only what is new is drawn. */
function keepKnown(before: PlayRun, run: PlayRun): PlayRun {
  const keep = <T extends { t: number }>(old: T[], fresh: T[], same: (a: T, b: T) => boolean) =>
    fresh.map((one, i) => (old[i] && old[i].t === one.t && same(old[i], one) ? old[i] : one));
  const known = new Map(before.lines.map((line) => [line.n, line]));
  const lines = run.lines.map((line) => {
    const old = known.get(line.n);
    return old && old.t === line.t && old.lane === line.lane && old.text === line.text ? old : line;
  });
  const lanes = run.lanes.map((lane, i) => {
    const adds = keep(
      before.lanes[i]?.adds ?? [],
      lane.adds,
      (a, b) => a.why === b.why && a.v === b.v && a.chip === b.chip,
    );
    return { ...lane, adds };
  });
  return { ...run, lines, lanes };
}

export const play = new Play();

/** The name of this window's run. It survives a reload of the page, but not the window. */
function sessionName(): string {
  let name = sessionStorage.getItem(NAME_KEY);
  if (!name) {
    name = Array.from(crypto.getRandomValues(new Uint32Array(3)), (part) => part.toString(36)).join('-');
    sessionStorage.setItem(NAME_KEY, name);
  }
  return name;
}

/** Presentation: no navigation, larger type. */
export const presentation = $state({ on: false });

/** Opens a lesson at its question, and leaves it at its answer. A run with manual actions stays as it is. */
export function setPresenting(on: boolean): void {
  if (presentation.on === on) return;
  presentation.on = on;
  const { run } = play;
  if (!run || run.scenario.script.length === 0 || run.played.length > 0) return;
  void play.act({ do: on ? 'load' : 'show', scenario: run.scenario });
}

/** Begins or ends it, with the whole screen where the host gives that. */
export function present(on: boolean): void {
  setPresenting(on);
  const screen = on
    ? document.documentElement.requestFullscreen?.()
    : document.fullscreenElement && document.exitFullscreen();
  // Without the whole screen the window serves as well.
  void Promise.resolve(screen).catch(() => undefined);
}

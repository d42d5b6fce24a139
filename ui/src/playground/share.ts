// Sharing a run: the scenario as a file, what was done by hand included.
import type { LaneSpec } from '../bindings/LaneSpec';
import type { PlayRun } from '../bindings/PlayRun';
import type { Scenario } from '../bindings/Scenario';
import type { ScriptStep } from '../bindings/ScriptStep';
import { saveFile } from '../lib/export';
import { toasts } from '../lib/toasts.svelte';
import { lengthFor, playedScript, STEPS_MAX, stepsMax } from './manualSteps';
import { play } from './play.svelte';
import { slideOf } from './slide';

/** The scenario that plays this run again, its members in the order in which one reads them. */
export function sharedScenario(run: PlayRun): Scenario {
  const { id, title, text, explanation, payloads, queue, key, lanes, worker, script, lengthMs } = withHandwork(run);
  return {
    ...{ id, title, text, explanation, payloads, queue, key },
    lanes: lanes.map(({ rules, strategy, ttlMs, delayMs, removeWhenFinished }) => ({
      rules,
      strategy,
      ttlMs,
      delayMs,
      removeWhenFinished,
    })),
    worker,
    script: script.slice(0, stepsMax(run)).map(({ atMs, act, note }) => ({ atMs, act, note })),
    lengthMs,
    ...(run.scenario.recording && { recording: run.scenario.recording }),
  };
}

/** Warns that a scenario cannot hold this many steps. Returns an empty string if it can. */
function stepLimitWarning(run: PlayRun, { length }: ScriptStep[], verb: string): string {
  if (length <= stepsMax(run)) return '';
  return `A scenario is limited to ${STEPS_MAX} steps. Only the first ${STEPS_MAX} of ${length} ${verb}.`;
}

/** Warns that the shared scenario lacks the run's last steps. Returns an empty string if it is complete. */
export function sharingWarning(run: PlayRun): string {
  return stepLimitWarning(run, withHandwork(run).script, 'are included');
}

/** Returns the explanation of a changed run. Ours no longer holds, but a user's text is never dropped. */
function keptExplanation({ id, explanation }: Scenario): string[] {
  return play.isReserved(id) ? [] : explanation;
}

function withHandwork(run: PlayRun): Scenario {
  if (run.played.length === 0) return run.scenario;
  return {
    ...run.scenario,
    id: `my-${run.scenario.id}`.slice(0, 60),
    title: mine(run.scenario.title),
    explanation: keptExplanation(run.scenario),
    ...playedScript(run),
  };
}

/**
 * Returns a scenario that repeats the run, including its manual actions, on other lanes. `removed` is a removed lane's index.
 * Tells the user if the run has more steps than a scenario can hold.
 */
export function withLanes(run: PlayRun, lanes: LaneSpec[], removed = Infinity): Scenario {
  const script = playedScript(run).script.flatMap((step): ScriptStep[] => {
    const { act } = step;
    if (act.do !== 'work' || act.lane === null || act.lane < removed) return [step];
    return act.lane === removed ? [] : [{ ...step, act: { ...act, lane: act.lane - 1 } }];
  });
  const warning = stepLimitWarning(run, script, 'were kept');
  if (warning) {
    toasts.error(warning);
    script.length = STEPS_MAX;
  }
  const lengthMs = lengthFor(run, script, lanes);
  return { ...run.scenario, lanes, explanation: keptExplanation(run.scenario), script, lengthMs };
}

function mine(title: string): string {
  return title.endsWith('(edited)') ? title : `${title.slice(0, 71)} (edited)`;
}

/** The file's text. */
export function scenarioText(run: PlayRun): string {
  return `${JSON.stringify(sharedScenario(run), null, 2)}\n`;
}

export function scenarioFileName(run: PlayRun, extension = 'json'): string {
  return `${sharedScenario(run).id.replace(/[^\w-]+/g, '-') || 'scenario'}.${extension}`;
}

/** Saves the run up to time `t` as an SVG file. */
export function saveSlide(run: PlayRun, t: number): Promise<void> {
  return saveFile(scenarioFileName(run, 'svg'), [slideOf(run, t)], 'image/svg+xml');
}

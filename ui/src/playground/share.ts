// Sharing a run: the scenario as a file, with the user's changes.
import type { PlayRun } from '../bindings/PlayRun';
import type { Scenario } from '../bindings/Scenario';
import { saveFile } from '../lib/export';
import { catalog } from './catalog.svelte';
import { play } from './play.svelte';
import { slideOf } from './slide';

/** The scenario that plays this run again, its members in the order in which one reads them. */
export function sharedScenario(run: PlayRun): Scenario {
  const { id, title, text, explanation, payloads, queue, key, lanes, worker, script } = renamed(run.scenario);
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
    script: script.map(({ atMs, act, note }) => ({ atMs, act, note })),
    lengthMs: run.endMs,
    ...(run.scenario.recording && { recording: run.scenario.recording }),
  };
}

/** Gives a changed lesson a name of its own, so that opening its file does not hide the lesson. */
function renamed(scenario: Scenario): Scenario {
  if (!play.isChanged || !catalog.isReserved(scenario.id)) return scenario;
  return { ...scenario, id: `my-${scenario.id}`.slice(0, 60), title: mine(scenario.title) };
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

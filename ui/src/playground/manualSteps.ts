// Turns the manual actions of a run into a script.
import type { LaneSpec } from '../bindings/LaneSpec';
import type { PlayRun } from '../bindings/PlayRun';
import type { ScriptStep } from '../bindings/ScriptStep';

/** Time a shared run goes on after its last step, in ms. */
const AFTER_MS = 3_000;
/** The longest run there is, in ms. */
const LENGTH_MAX_MS = 600_000;
/** The most steps that a script can have. */
export const STEPS_MAX = 200;

/** The server enforces the higher limits of a recording. */
export const stepsMax = (run: PlayRun): number => (run.scenario.recording ? Infinity : STEPS_MAX);
const lengthMax = (run: PlayRun): number => (run.scenario.recording ? Infinity : LENGTH_MAX_MS);

/** Returns the script and length that repeat a run with its manual actions. The script may have too many steps. */
export function playedScript(run: PlayRun): { script: ScriptStep[]; lengthMs: number } {
  const { script, lengthMs } = run.scenario;
  const last = run.played.at(-1)?.atMs;
  if (last === undefined) return { script, lengthMs };
  return {
    script: [...run.played, ...script.filter(({ atMs }) => atMs > last)],
    lengthMs: Math.min(lengthMax(run), Math.max(lengthMs, last + AFTER_MS)),
  };
}

/** Returns a length in which the job of the script's last step can finish in every lane. */
export function lengthFor(run: PlayRun, script: ScriptStep[], lanes: LaneSpec[]): number {
  const last = script.at(-1);
  const needed = last
    ? last.atMs + Math.max(...lanes.map(({ delayMs }) => delayMs)) + run.scenario.worker.durationMs
    : 0;
  return Math.min(lengthMax(run), Math.max(playedScript(run).lengthMs, needed));
}

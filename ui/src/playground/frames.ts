// Keeps the drawing cheap while a run plays.
import type { PlayRun } from '../bindings/PlayRun';

/** The shortest time between two frames, in ms. Twenty per second look smooth. */
const FRAME_MS = 50;
const REDUCED_MOTION_FRAME_MS = 250;
/** The share of the window's time that drawing may take. Slow frames come less often. */
const FRAME_SHARE = 0.25;
/** The most time that one frame accounts for, so that a hidden window does not skip ahead. */
const GAP_MAX_MS = 1_000;

/** Calls `draw` with the time since the previous frame, until the returned function is called. */
export function startFrames(draw: (elapsedMs: number) => void): () => void {
  const frameMs = matchMedia('(prefers-reduced-motion: reduce)').matches ? REDUCED_MOTION_FRAME_MS : FRAME_MS;
  let drawnAt = performance.now();
  let pauseMs = frameMs;
  let frame = requestAnimationFrame(function next() {
    frame = requestAnimationFrame(next);
    const now = performance.now();
    if (now - drawnAt < pauseMs) return;
    draw(Math.min(now - drawnAt, GAP_MAX_MS));
    drawnAt = now;
    afterPainting(() => (pauseMs = Math.max(frameMs, (performance.now() - now) / FRAME_SHARE)));
  });
  return () => cancelAnimationFrame(frame);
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

/** Reuses the objects of unchanged adds and log lines, so that only new ones are drawn. */
export function keepKnown(before: PlayRun, run: PlayRun): PlayRun {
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

// Lists the life of a job as the events of its drawer.
import type { JobDetail } from '../bindings/JobDetail';
import type { JobError } from '../bindings/JobError';
import type { LifeSpan } from '../bindings/LifeSpan';
import { timeSince } from '../lib/clock.svelte';
import { count, middle, plural, took, visible } from '../lib/format';
import { here } from '../lib/places.svelte';
import type { Row } from '../story/events';
import { workerName } from './jobSummary';

const RUN_KINDS: Partial<Record<LifeSpan['state'], Row['kind']>> = {
  active: 'started',
  completed: 'completed',
  failed: 'failed',
};

/** A shorter wait for a worker says nothing about the job. */
const WAIT_MIN_MS = 1_000;
const MESSAGE_CHARS_MAX = 160;

const code = (text: string) => `\`${visible(text).replaceAll('`', "'")}\``;
const firstLine = ({ message }: JobError) => middle(message.split('\n', 1)[0] ?? '', MESSAGE_CHARS_MAX);

/** Returns the whole error, unless its first line says it all. */
function traceOf(error: JobError | undefined): string | null {
  if (!error || (!error.stack && firstLine(error) === error.message)) return null;
  return error.stack.includes(error.message) ? error.stack : `${error.message}\n${error.stack}`;
}

/** Pairs the runs with their errors, by time or else from the newest. `earlier` has the other errors, oldest first. */
function matchErrors({ life, errors }: JobDetail): { ofRun: Map<LifeSpan, JobError>; earlier: JobError[] } {
  const ofRun = new Map<LifeSpan, JobError>();
  const unmatched = [...errors];
  for (const span of life.filter(({ state }) => state === 'failed').reverse()) {
    const error = unmatched.find(({ at }) => (at === null ? span.text.startsWith('Failed') : at === span.to));
    if (!error) continue;
    ofRun.set(span, error);
    unmatched.splice(unmatched.indexOf(error), 1);
  }
  return { ofRun, earlier: unmatched.reverse() };
}

const errorRow = (error: JobError, after: number): Row => ({
  at: error.at ?? after,
  isUntimed: error.at === null,
  kind: 'failed',
  text: `Failed: ${code(firstLine(error))}`,
  stack: traceOf(error),
});

const lengthOf = ({ from, to }: LifeSpan) =>
  to === null ? `${took(timeSince(from) - from)} so far` : took(Math.max(0, to - from));

export function historyOf(job: JobDetail): { summary: string; rows: Row[] } {
  const { life, row, addSeq } = job;
  const { ofRun, earlier } = matchErrors(job);
  const isComplete = life.every((span) => span.state !== 'gone');
  const rows: Row[] =
    row.createdAt === null ? [] : [{ at: row.createdAt, kind: 'created', text: 'Added', seq: addSeq ?? undefined }];
  let runs = 0;
  for (const span of life) {
    if (span.text.startsWith('Waited') && (span.to ?? Infinity) - span.from < WAIT_MIN_MS) continue;
    const kind = RUN_KINDS[span.state];
    if (!kind) {
      rows.push({
        at: span.from,
        kind: span.state === 'gone' ? 'unknown' : 'other',
        text: `${span.text}, ${lengthOf(span)}`,
      });
      if (span.state === 'gone') rows.push(...earlier.map((error) => errorRow(error, span.from)));
      continue;
    }
    runs += 1;
    const name = workerName(span.worker ?? '');
    const worker = name && `, worker ${code(name)}`;
    rows.push({
      at: kind === 'started' ? span.from : (span.to ?? span.from),
      kind,
      text: span.text,
      detail: `${isComplete ? `Run ${runs}, ` : ''}${lengthOf(span)}${worker}`,
      stack: traceOf(ofRun.get(span)) ?? span.stack,
      payload: span.payload,
    });
  }
  for (const { from, text } of job.edits ?? []) {
    const next = rows.findIndex(({ at, kind }) => kind !== 'created' && at !== undefined && at > from);
    rows.splice(next < 0 ? rows.length : next, 0, { at: from, kind: 'other', text });
  }
  if (row.removed) rows.push({ at: row.removed.at, kind: 'other', text: 'Removed' });
  const failed = life.filter((span) => span.state === 'failed').length;
  const counts = [plural(runs, isComplete ? 'run' : 'recorded run')];
  if (failed > 0) counts.push(`${count(failed)} unsuccessful`);
  if (row.key?.absorbed) counts.push(`${here() ? 'at least ' : ''}${plural(row.key.absorbed, 'duplicate')}`);
  return { summary: counts.join(', '), rows };
}

// Describes a failing order. The reasons and advice for adds come from the broker.
import { inspect } from 'node:util';
import { formatDuration } from '../../../../ui/src/lib/durations.js';
import type { LoggedAdd } from '../types.js';
import type { Attempt } from './attempt.js';
import { formatOrder } from './order.js';
import type { Step } from './trace.js';

/** A longer story loses its middle. */
const LINES_MAX = 80;
const REPLACE_LIMIT =
  'BullMQ replaces only delayed jobs, so `keepLastIfActive` is enough only if the handler loads the data. To keep the data in the payload, ' +
  'use `replace` with `extend: true` and a `ttl` shorter than `delay`, without `keepLastIfActive`. Two jobs can then run at the same time.';

export interface MatchedAdds {
  entries: Map<Step, LoggedAdd>;
  /** The logged adds that no step explains. */
  unmatched: LoggedAdd[];
}

/** Finds the log entry of each add that the test made. */
export function matchAdds(steps: Step[], log: LoggedAdd[]): MatchedAdds {
  const [entries, unmatched] = [new Map<Step, LoggedAdd>(), log.filter((add) => !add.fault)];
  // A deduplicated flow can return another ID than the broker logged, so a second pass ignores IDs.
  for (const comparesIds of [true, false]) {
    for (const step of steps) {
      if (step.kind !== 'add' || entries.has(step)) continue;
      const index = unmatched.findIndex((add) => `:${add.queue}`.endsWith(`:${step.job.queueName}`) && (!comparesIds || add.jobId === step.job.id));
      if (index >= 0) entries.set(step, unmatched.splice(index, 1)[0] as LoggedAdd);
    }
  }
  return { entries, unmatched };
}

export function tellStory(attempt: Attempt, { entries }: MatchedAdds): string {
  const { order, steps, deviations } = attempt.trace;
  const conditions = [...deviations.values()].map(({ condition }) => condition).join(', and ');
  const advice = new Set([...entries.values()].flatMap((add) => add.advice ?? []));
  const error = attempt.failure?.error;
  return [
    conditions ? `The test fails if ${conditions}.` : 'The test fails in the default order, in which no job starts until the test waits for the workers.',
    '',
    ...listSteps(steps, entries),
    '',
    ...(advice.size > 0 ? advice : adviseOnOrder([...order.values()])),
    ...([...entries].some(([step, add]) => isLateReplace(step, add)) ? [REPLACE_LIMIT] : []),
    ...(steps.some((step) => step.kind === 'skip' && step.isBetweenCalls) ? ['If that much time cannot pass between these calls, set maxGap.'] : []),
    ...describeLeftovers(attempt),
    `To repeat this order, pass { only: ${inspect(formatOrder(order))} }.`,
    '',
    // Some reporters do not print an error's cause.
    `Cause: ${(error as Error | undefined)?.message ?? inspect(error)}`,
  ].join('\n');
}

/** Explains why jobs have not run. */
export function describeLeftovers(attempt: Attempt): string[] {
  const { isUnsettled, scheduler, trace, workers } = attempt;
  const { busy = [], nextDueMs } = scheduler.status?.redis ?? {};
  if (isUnsettled && workers.queues.length > 0) {
    // In any other order, the body ended early because of the race.
    const lacksSettle = trace.order.size === 0 && !trace.endsWithRead() && (busy.length > 0 || nextDueMs);
    return lacksSettle ? ['Jobs were unfinished when the body ended. Call await run.settle() before the assertions.'] : [];
  }
  return [
    ...describeUnserved(attempt),
    ...(nextDueMs ? [`A delayed or scheduled job was due in another ${rounded(nextDueMs)}. To run it, pass a duration to run.settle().`] : []),
  ];
}

export function describeUnserved({ scheduler, workers }: Attempt): string[] {
  return (scheduler.status?.redis.busy ?? [])
    .filter(({ queue }) => !workers.queues.some((name) => `:${queue}`.endsWith(`:${name}`)))
    .map(({ queue }) => `The body started no worker for ${queue}. One in another process or from a second copy of BullMQ does not count.`);
}

/** The broker advises on the state that such an add found, but a correction must hold for both a waiting and an active job. */
function isLateReplace(step: Step, { payloadDiscarded, advice }: LoggedAdd): boolean {
  if (step.kind !== 'add') return false;
  const { delay, deduplication, jobId } = step.job.opts;
  return Boolean(payloadDiscarded && advice && delay && deduplication?.replace && !jobId);
}

function adviseOnOrder(choices: string[]): string[] {
  if (choices.some((choice) => /^(stall|redeliver|overlap)$|duplicate/.test(choice))) {
    return ['The same work can run twice. Make the handler safe to repeat, for example with an idempotency key or an atomic claim.'];
  }
  if (choices.length === 0 || choices.includes('fail')) return [];
  return ['A job can start as soon as it is due. Save what it needs before the add, and do not assume that it is still waiting afterward.'];
}

function listSteps(steps: Step[], entries: MatchedAdds['entries']): string[] {
  const hasSeveralQueues = new Set(steps.flatMap((step) => ('job' in step ? step.job.queueName : []))).size > 1;
  const width = steps.reduce((widest, step) => Math.max(widest, 'site' in step ? step.site.length : 0), 0);
  const lines = steps.map((step) => {
    const queue = hasSeveralQueues && 'job' in step ? `[${step.job.queueName}] ` : '';
    return `  ${('site' in step ? step.site : '').padEnd(width)}  ${queue}${describeStep(step, entries.get(step))}`;
  });
  if (lines.length > LINES_MAX) lines.splice(LINES_MAX / 2, lines.length - LINES_MAX, `  (${lines.length - LINES_MAX} more steps)`);
  return lines;
}

function describeStep(step: Step, entry: LoggedAdd | undefined): string {
  switch (step.kind) {
    case 'call':
      return step.text;
    case 'add':
      return entry?.why.replaceAll('`', '') ?? `The add returned job ${step.job.id}.`;
    case 'job':
      return `Job ${step.job.id} ${step.text}.`;
    case 'skip':
      return `Skipped ${rounded(step.ms)}.`;
  }
}

/** Rounds, to hide the millisecond that each call takes. */
function rounded(ms: number): string {
  return formatDuration(ms < 950 ? ms : Math.round(ms / 100) * 100);
}

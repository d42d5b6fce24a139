// Detects the situations in which a search would pass, or fail, without having tested what it claims.
import type { Status } from '../control.js';
import type { Attempt } from './attempt.js';
import { formatOrder } from './order.js';
import { describeLeftovers, type MatchedAdds } from './story.js';

const SAME_COPY = 'Pass the BullMQ module that the application imports; npm ls bullmq lists the copies.';

export function checkWorkers({ workers }: Attempt, { redis }: Status): void {
  if (redis.workerQueues.length > 0 || redis.deliveries > workers.deliveries) {
    throw new Error(
      `explore() cannot control a worker${redis.workerQueues.length > 0 ? ` of ${redis.workerQueues.join(', ')}` : ''}. The worker was started before explore(), ` +
        `runs in another process, uses a second copy of BullMQ, or calls getNextJob() itself. Start every worker inside the body. ${SAME_COPY}`,
    );
  }
}

export function checkProducers({ trace, workers }: Attempt, { entries, unmatched }: MatchedAdds): void {
  const isScheduled = (id: string | null | undefined): boolean => Boolean(id?.startsWith('repeat:'));
  const foreign = unmatched.find((add) => !add.decision.startsWith('rejected') && !isScheduled(add.jobId));
  // A sandboxed processor adds its jobs from its own process, and a bulk add can fail halfway.
  if (foreign && !workers.hasSandbox && !trace.hasFailedAdd) {
    throw new Error(`explore() did not see the call that added a job to ${foreign.queue}. The producer runs in another process, or uses a second copy of BullMQ. ${SAME_COPY}`);
  }
  for (const step of trace.steps) {
    if (step.kind === 'add' && !entries.has(step) && !isScheduled(step.job.id) && !step.job.parentKey) {
      throw new Error(`The add at ${step.site} did not reach this broker. Connect every queue and worker to broker.redis.`);
    }
  }
}

export function nothingTested(attempt: Attempt): Error {
  const causes = attempt.trace.points.length === 0 ? ['The body added no BullMQ job.'] : describeLeftovers(attempt);
  const fix = attempt.workers.queues.length > 0 && causes.length > 0 ? [] : ['Start a worker on broker.redis inside the body.'];
  return new Error(['explore() tested nothing, because no job ran.', ...causes, ...fix].join(' '));
}

/** Checks that two attempts reached the same points, up to the point `until` or else with the same result. */
export function checkSame(earlier: Attempt, later: Attempt, until?: string): void {
  const [expected = [], actual = []] = [earlier, later].map(({ trace, failure }) => [
    // The listeners of one event run concurrently, so their calls have no fixed order.
    ...trace.points.filter(({ kind }) => kind !== 'listener-call').map(({ name }) => `reached ${name}`),
    failure ? 'failed' : 'passed',
  ]);
  const compared = until ? expected.slice(0, expected.indexOf(`reached ${until}`) + 1) : expected;
  const index = compared.findIndex((event, at) => event !== actual[at]);
  if (index < 0) return;
  const failure = later.failure ?? earlier.failure;
  throw new Error(
    `The body of explore() differs between runs of the same order (${formatOrder(earlier.trace.order)}): one run ${expected[index]}, and another ${actual[index]}. ` +
      "Create or reset the application's state inside the body, and avoid random choices and calls that race with real timers.",
    failure && { cause: failure.error },
  );
}

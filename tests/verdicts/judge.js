// Says which exit codes are right, from what has happened to a world's jobs and from the times that docs/cli.md promises.
'use strict';
const { KEY_TTL, TIGHT } = require('./libraries');
const { MINUTE } = require('./scenario');
const { CHECK_AT } = require('./world');

/** The documented 2 and 15 minutes, with time for a running job and its lock to end. */
const WORKER_PATIENCE = 4 * MINUTE;
const PATIENCE = 20 * MINUTE;
const RESTART_TIME = 2 * MINUTE;
const IN_TIME = 10 * MINUTE;

/** Records the state at the time of the check. */
function snapshot(world) {
  const { scenario, activeAt, leftAt } = world;
  const all = [...world.jobs.values()];
  const open = [];
  for (const job of all) {
    if (job.outcome || job.readyAt > CHECK_AT) continue;
    const olderStarts = all.filter(other => other.readyAt <= job.readyAt).map(other => other.startedAt ?? 0);
    open.push({ job, readyAt: job.readyAt, turnAt: Math.max(job.readyAt, ...olderStarts) });
  }
  const hasWorker = Boolean(world.driver.worker);
  const waitsSince = world.interrupted.length ? 0 : Math.min(...open.map(({ readyAt }) => readyAt));
  // A schedule's job is not in the record, and may be due.
  const isRestartLate = !hasWorker && CHECK_AT - Math.max(activeAt, scenario.schedule ? 0 : waitsSince) >= RESTART_TIME;
  // A broker does not list a bunqueue queue that has no jobs and no registered worker, so its name could be a mistake.
  const isUnlisted = scenario.library === 'bunqueue' && scenario.removeOnComplete && all.every(job => job.outcome);
  return { open, hasWorker, leftAt, isRestartLate, isUnlisted };
}

function lacksEvidence({ library, trimsEvents, hidesClients, removeOnComplete, limit, schedule, hasFlows }) {
  const lacksEvents = trimsEvents || library === 'bull3' || library === 'bull4';
  const lacksHistory = lacksEvents && (schedule ? removeOnComplete !== false : removeOnComplete === true);
  // Only a repeatable job's own options have its limit, and other jobs can push it out of the completed ones.
  const lacksLimit = schedule === 'repeat' && library !== 'bunqueue' && (removeOnComplete === 5 || (removeOnComplete && hasFlows));
  return lacksHistory || lacksLimit || hidesClients || limit?.endsWith('limiter') === true;
}

/** Returns the oldest job that will never finish and has waited for longer than the documented time. */
function findStuckJob(world, { open, hasWorker, leftAt }) {
  const { scenario } = world;
  const later = [...world.jobs.values()].filter(job => job.finishedAt > CHECK_AT);
  const mishapAt = ['none', 'restarts'].includes(scenario.mishap) ? 0 : world.mishapAt;
  let patience = hasWorker ? PATIENCE + scenario.every : WORKER_PATIENCE;
  if (scenario.limit === 'rate') patience += TIGHT.duration;
  for (const { job, readyAt, turnAt } of open.toSorted((first, second) => first.readyAt - second.readyAt)) {
    // A long backlog that moves in order is slow, but not stuck.
    const isInLine = later.length > 0 && later.every(other => other.readyAt <= readyAt);
    const isHeldUp = !job.outcome && !(job.attemptEndedAt > CHECK_AT) && !isInLine;
    const since = Math.max(turnAt, hasWorker ? mishapAt : leftAt);
    const isRestarting = !hasWorker && scenario.mishap === 'restarts';
    if (isHeldUp && !isRestarting && CHECK_AT - since >= patience) return job;
  }
  return undefined;
}

function hasStoppedSchedule({ scenario, tickTimes }) {
  const hasEnded = tickTimes.length >= scenario.scheduleLimit;
  return scenario.schedule && scenario.mishap === 'delayed jobs deleted' && !hasEnded && !tickTimes.some(at => at > CHECK_AT) && scenario.order === 'fifo';
}

/** Returns the truth about a queue, the exit codes that fit it, and a test of whether a fix has worked. */
function judgeQueue(world, before) {
  const { scenario } = world;
  const passing = lacksEvidence(scenario) || before.isUnlisted ? [0, 1] : [0];
  if (scenario.mishap === 'paused') return { truth: 'healthy', codes: before.isUnlisted ? [0, 1] : [0] };
  const job = findStuckJob(world, before);
  const ticks = world.tickTimes.length;
  const failing = lacksEvidence(scenario) ? [1, 3] : [3];
  if (job) return { truth: 'stuck', codes: failing, isFixed: () => job.attemptEndedAt > CHECK_AT || Boolean(job.outcome) };
  if (hasStoppedSchedule(world) && before.open.length < 3) {
    const hasEvents = scenario.library.startsWith('bullmq') && !scenario.trimsEvents;
    return { truth: 'stuck', codes: hasEvents ? failing : [1, 3], isFixed: () => world.tickTimes.length > ticks };
  }
  const isWorking = ['none', 'restarts'].includes(scenario.mishap) && !before.isRestartLate;
  const isInTime = before.open.every(({ job, readyAt }) => (job.attemptEndedAt ?? Infinity) - readyAt <= IN_TIME && job.attemptEndedAt > CHECK_AT);
  const mayStarveTicks = scenario.schedule && scenario.order !== 'fifo';
  if (isWorking && !mayStarveTicks && (isInTime || (scenario.order === 'fifo' && before.hasWorker))) return { truth: 'healthy', codes: passing };
  return { truth: 'unclear', codes: [0, 1, 3] };
}

/** Does the same for the keys and job IDs. One is stuck if it has dropped an add, and its job will never make way for another. */
function judgeKeys(world) {
  const { scenario } = world;
  const hasEvents = scenario.library === 'bunqueue' || (scenario.library.startsWith('bullmq') && !scenario.trimsEvents);
  let isClear = true;
  for (const identity of new Set(world.adds.map(add => add.identity))) {
    const adds = world.adds.filter(add => add.identity === identity);
    const owner = adds.findLast(add => add.job && add.at <= CHECK_AT)?.job;
    const endedAt = owner?.blockedAt ?? (owner?.outcome === 'completed' ? undefined : owner?.finishedAt);
    if (!(endedAt <= CHECK_AT)) continue;
    // A worker runs the empty remains of a deleted job, which then hold its ID like any completed job.
    const isRevived = owner.outcome === 'deleted' && scenario.identity === 'jobId';
    const later = adds.filter(add => add.at > CHECK_AT + KEY_TTL);
    const isFreed = adds.some(add => add.job && add.at > CHECK_AT);
    const hasDropped = adds.some(add => add.at > endedAt && add.at <= CHECK_AT);
    if (later.length && !isFreed && hasDropped && !isRevived) return { truth: 'stuck', codes: hasEvents ? [3] : [1, 3], identity };
    // Whether an add frees the key of a deleted job depends on the producer's version.
    isClear &&= isFreed && owner.outcome !== 'deleted';
  }
  return isClear ? { truth: 'healthy', codes: world.before.isUnlisted ? [0, 1] : [0] } : { truth: 'unclear', codes: [0, 1, 3] };
}

module.exports = { judgeKeys, judgeQueue, snapshot };

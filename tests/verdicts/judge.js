// Says which exit codes are right, from what has happened to a world's jobs and from the times that docs/cli.md promises.
'use strict';
const { ATTEMPTS, KEY_TTL, TIGHT } = require('./libraries');
const { ENDINGS, MINUTE } = require('./scenario');
const { CHECK_AT } = require('./world');

/** The documented 2 and 15 minutes, with time for a running job and its lock to end. */
const WORKER_PATIENCE = 4 * MINUTE;
const PATIENCE = 20 * MINUTE;
const IN_TIME = 14 * MINUTE;

/** Records the state at the time of the check. */
function snapshot(world) {
  const { scenario, leftAt } = world;
  const all = [...world.jobs.values()];
  const open = [];
  for (const job of all) {
    if (job.outcome || job.readyAt > CHECK_AT) continue;
    const olderStarts = all.filter(other => other.readyAt <= job.readyAt).map(other => other.startedAt ?? 0);
    open.push({ job, readyAt: job.readyAt, turnAt: Math.max(job.readyAt, ...olderStarts) });
  }
  const hasWorker = Boolean(world.driver.worker);
  // A broker does not list a bunqueue queue that has no jobs and no registered worker, so its name could be a mistake.
  const isUnlisted = scenario.library === 'bunqueue' && scenario.removeOnComplete && all.every(job => job.outcome);
  return { open, hasWorker, leftAt, isUnlisted };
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

/** Returns whether a job completed in a period before the check. */
function hasCompleted({ completions }, period) {
  return completions.some(at => at >= CHECK_AT - period && at <= CHECK_AT);
}

/** Returns whether the worker is only restarting. During a limit's pause or the first job, no server can tell that from a crash. */
function isPlainRestart(world) {
  const { mishap, limit, takes } = world.scenario;
  const isLimited = ['rate', 'tight limiter'].includes(limit);
  return mishap === 'restarts' && (isLimited ? hasCompleted(world, MINUTE) : takes <= MINUTE || hasCompleted(world, CHECK_AT));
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
  const isWorking = scenario.mishap === 'none' || (scenario.mishap === 'restarts' && hasCompleted(world, MINUTE));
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

/** Returns the jobs that had been due for a period at the time of the check, without completing, and that no later success makes up for. */
function findUndone(world, period) {
  const lastCompletion = world.completions.findLast(at => at <= CHECK_AT) ?? -1;
  const isSettled = job => job.finishedAt <= (job.outcome === 'failed' ? lastCompletion : CHECK_AT);
  return [...world.jobs.values()].filter(job => job.dueAt <= CHECK_AT - period && !isSettled(job));
}

/** Returns whether adds have long been asking for the work of one key, none of which ever completes. */
function hasStarvedKey({ adds, scenario }) {
  return [...new Set(adds.map(add => add.identity))].some(identity => {
    const own = adds.filter(add => add.identity === identity);
    const lastEnd = Math.max(-1, ...own.map(add => add.job?.finishedAt ?? -1));
    return own.filter(add => add.at > lastEnd && add.at + scenario.delay <= CHECK_AT - PATIENCE).length > 2;
  });
}

/** Returns whether an attempt that began long before the check never ends. */
function hasEndlessAttempt({ jobs }) {
  return [...jobs.values()].some(job => !job.outcome && job.startedAt <= CHECK_AT - PATIENCE && !(job.attemptEndedAt > job.startedAt));
}

/** Returns whether a program has kept asking for work under the ID of a completed job, and never gets it. */
function hasSpentId({ adds }) {
  return adds.some(({ identity, job }) => {
    if (job?.outcome !== 'completed') return false;
    const later = adds.filter(add => add.identity === identity && add.at > job.finishedAt);
    return later.every(add => !add.job) && later.filter(add => add.at <= CHECK_AT).length > 3;
  });
}

function keepsTicking({ scenario, tickTimes }) {
  const ticks = tickTimes.filter(at => at <= CHECK_AT);
  const isRecent = ticks.some(at => at >= CHECK_AT - IN_TIME) && scenario.mishap !== 'delayed jobs deleted';
  const isInLine = scenario.order === 'fifo' && tickTimes.length > ticks.length;
  return !scenario.schedule || ticks.length >= scenario.scheduleLimit || isRecent || isInLine;
}

/** Returns whether work was completing at the time of the check, with nothing left behind for long. */
function isGettingDone(world, queue, keys) {
  const { scenario, before } = world;
  const mishap = world.mishapAt <= CHECK_AT - IN_TIME ? scenario.mishap : 'none';
  const keepsRunning = findUndone(world, IN_TIME).some(job => mishap in ENDINGS || job.attempts > ATTEMPTS);
  const hasVictim = /hangs|loses locks/.test(mishap) || (keepsRunning && Boolean(scenario.identity));
  const isInLine = scenario.order === 'fifo' || before.open.every(({ readyAt }) => readyAt >= CHECK_AT - IN_TIME);
  const isMoving = hasCompleted(world, IN_TIME) && (queue.truth === 'healthy' || (isInLine && !hasVictim));
  const isOnTime = findUndone(world, IN_TIME).length === 0 && (!scenario.schedule || mishap === 'none');
  const isServed = before.hasWorker && (scenario.registers || scenario.library !== 'bunqueue' || scenario.mishap !== 'stops fetching');
  const hasWorker = isServed || isPlainRestart(world) || queue.truth === 'healthy' || (before.open.length === 0 && !scenario.schedule);
  const mayHoldIds = keys.truth !== 'healthy' || (scenario.identity === 'jobId' && scenario.removeOnComplete === 5);
  const hasBlockedAdd = mayHoldIds && world.adds.some(add => !add.job && add.at <= CHECK_AT);
  return (isMoving || isOnTime || scenario.reportsProgress) && hasWorker && keepsTicking(world) && !hasBlockedAdd;
}

/** Judges `check`, which must report a queue whose work does not get done, and pass one whose work does. */
function judgeWork(world) {
  const { scenario, before, completions } = world;
  const isOdd = scenario.mishap in ENDINGS || scenario.identity === 'debounce';
  const queue = isOdd ? {} : judgeQueue(world, before);
  const keys = scenario.identity ? judgeKeys(world) : { truth: 'healthy' };
  const doubt = lacksEvidence(scenario) || before.isUnlisted || keys.truth !== 'healthy' ? [1] : [];
  const stuck = { truth: 'stuck', codes: [3, ...doubt] };
  if (keys.truth === 'stuck') return stuck;
  if (queue.truth === 'stuck') return { ...stuck, codes: queue.codes };
  const isLate = world.mishapAt <= CHECK_AT - PATIENCE;
  const undone = findUndone(world, PATIENCE).filter(job => !job.blockedAt);
  // A few jobs in a long backoff are merely not due.
  const isAskedFor = undone.some(job => job.backoff < IN_TIME || job.attempts === 0 || job.finishedAt <= CHECK_AT - PATIENCE) || undone.length > 4;
  const hasStopped = isLate && isAskedFor && !completions.some(at => at > CHECK_AT - PATIENCE);
  if (scenario.mishap === 'paused') return hasStopped ? { ...stuck, warning: 'long-pause' } : { truth: 'healthy', codes: [0, ...doubt] };
  if (hasStopped && (isOdd || scenario.mishap === 'loses locks')) return { ...stuck, warning: 'no-completions' };
  const isKeyOnly = scenario.identity === 'debounce' || (scenario.mishap === 'one job retries forever' && scenario.identity !== 'key with TTL');
  if (isKeyOnly && isLate && scenario.backoff < IN_TIME && hasStarvedKey(world)) return stuck;
  if (isGettingDone(world, queue, keys)) return { truth: 'healthy', codes: [0, ...doubt] };
  if (!isOdd && hasEndlessAttempt(world)) return stuck;
  if (scenario.identity === 'jobId' && hasSpentId(world)) return { ...stuck, warning: 'completed-id' };
  return { truth: 'unclear', codes: [0, 1, 3] };
}

module.exports = { judgeKeys, judgeQueue, judgeWork, snapshot };

// Generates a random program and its mishap from a seed. Nothing here depends on how Onceover diagnoses a queue.
'use strict';

const SECOND = 1000;
const MINUTE = 60 * SECOND;
const LIBRARIES = ['bullmq5', 'bullmq6', 'bull3', 'bull4', 'bunqueue'];

/** The ways to end a run without completing the job, besides crashing and losing the lock, with the libraries that have them. */
const ENDINGS = {
  'always fails': /./,
  'retries forever': /./,
  'one job retries forever': /./,
  'gives up': /bull/,
  'postpones': /bullmq|bunqueue/,
  'gives back': /bullmq|bunqueue/,
  'awaits children': /bullmq/,
};
const PLAIN = {
  every: MINUTE, burst: 0, takes: 30 * SECOND, concurrency: 3, removeOnComplete: false, removeOnFail: false, order: 'fifo', delay: 0,
  failures: 0, backoff: 0, maxStalledCount: 1e6, mishap: 'none', before: 40 * MINUTE, registers: true, library: 'bullmq5',
};
const RESTART_DURING_RUN = { mishap: 'restarts', outage: MINUTE, every: 2 * MINUTE, concurrency: 1, takes: 180 * SECOND };
/** The first seeds play what is too rare to leave to chance. */
const CHOSEN = [
  ...Object.keys(ENDINGS).map(mishap => ({ mishap, identity: mishap.startsWith('one') ? 'key' : null })),
  { mishap: 'crashes' },
  { mishap: 'stops fetching' },
  { mishap: 'hangs' },
  { mishap: 'loses locks' },
  { mishap: 'paused' },
  { mishap: 'job deleted', identity: 'key', takes: 180 * SECOND },
  { mishap: 'delayed jobs deleted', schedule: 'scheduler' },
  { mishap: 'always fails', identity: 'jobId', removeOnComplete: true },
  { failures: 1, identity: 'key', hasFlows: true, library: 'bunqueue' },
  { order: 'lifo', concurrency: 1, takes: 180 * SECOND },
  { identity: 'debounce', delay: 20 * MINUTE },
  { takes: 40 * MINUTE, every: 20 * MINUTE, reportsProgress: true },
  { mishap: 'gives up', before: 10 * MINUTE, every: 30 * SECOND, identity: 'jobId', removeOnComplete: true, library: 'bull4', hidesClients: true },
  { mishap: 'postpones', before: 25 * MINUTE, burst: 25, concurrency: 1, takes: 180 * SECOND, library: 'bunqueue' },
  { mishap: 'one job loses locks', before: 6 * MINUTE, delay: 20 * MINUTE, library: 'bull4' },
  { mishap: 'one job loses locks', before: 6 * MINUTE, burst: 25, concurrency: 1, takes: MINUTE },
  { ...RESTART_DURING_RUN, library: 'bull4' },
  { ...RESTART_DURING_RUN, library: 'bunqueue' },
  { ...RESTART_DURING_RUN, removeOnComplete: true },
  { ...RESTART_DURING_RUN, library: 'bunqueue', burst: 25, failures: 0.6, backoff: 45 * SECOND },
];

function randomFrom(seed) {
  let state = Math.imul(seed, 0x9e3779b1) | 1;
  return () => {
    state ^= state << 13;
    state ^= state >>> 17;
    state ^= state << 5;
    return (Math.imul(state, 0x85ebca6b) >>> 0) / 2 ** 32;
  };
}

function generate(seed) {
  const random = randomFrom(seed);
  if (seed <= CHOSEN.length) return { scenario: { ...PLAIN, ...CHOSEN[seed - 1] }, random };
  const pick = (...choices) => choices[Math.floor(random() * choices.length)];
  const library = LIBRARIES[seed % LIBRARIES.length];
  const isBullMq = library.startsWith('bullmq');
  const isOnRedis = library !== 'bunqueue';
  const only = (condition, ...choices) => (condition ? choices : []);
  const scenario = {
    library,
    every: pick(0.5, 1, 1, 2, 4, 20) * MINUTE,
    burst: pick(0, 0, 0, 25),
    takes: pick(30, 60, 60, 180) * SECOND,
    concurrency: pick(1, 3, 3),
    removeOnComplete: pick(false, true, ...only(isOnRedis, 5)),
    removeOnFail: pick(false, false, true),
    order: pick('fifo', 'fifo', 'fifo', 'fifo', 'some-priority', 'priorities', 'lifo', 'some-lifo'),
    delay: pick(0, 0, 0, 30 * SECOND, 20 * MINUTE),
    failures: pick(0, 0, 0.3, 0.6),
    // With bunqueue's jitter, a longer backoff could end in different steps.
    backoff: pick(0, 45 * SECOND, ...only(isOnRedis, 20 * MINUTE)),
    limit: pick(null, null, null, ...only(library !== 'bull3' && library !== 'bull4', 'rate', 'concurrency'), ...only(isBullMq, 'daily limiter', 'tight limiter')),
    maxStalledCount: pick(1, 1e6),
    identity: pick(null, null, null, 'jobId', ...only(library !== 'bull3', 'key', 'key with TTL')),
    hasFlows: pick(false, false, false, !library.startsWith('bull') || isBullMq),
    schedule: pick(null, null, null, ...only(library !== 'bullmq6', 'repeat'), ...only(isBullMq, 'scheduler')),
    scheduleLimit: pick(undefined, 3),
    registers: pick(true, false),
    mishap: pick(
      ...['none', 'none', 'none', 'restarts', 'restarts', 'crashes', 'exits', 'stops fetching', 'hangs', 'one job hangs', 'paused'],
      ...only(isOnRedis, 'loses locks', 'one job loses locks', 'job deleted', 'delayed jobs deleted'),
    ),
    before: pick(6, 25, 40) * MINUTE,
    leavesIds: pick(false, true),
    outage: pick(30, 60) * SECOND,
    trimsEvents: isBullMq && pick(false, false, false, true),
    hidesClients: isOnRedis && pick(false, false, false, true),
  };
  if (random() < 0.25) scenario.mishap = pick(...Object.keys(ENDINGS).filter(ending => ENDINGS[ending].test(library)));
  return { scenario, random };
}

/** Returns the options of one add that change the order of jobs. */
function chooseOrder(order, random) {
  const chance = random();
  if (order === 'lifo' || (order === 'some-lifo' && chance < 0.7)) return { lifo: true };
  if (order === 'some-priority' && chance < 0.25) return { priority: 1 };
  if (order === 'priorities') return { priority: chance < 0.5 ? 1 : 5 };
  return {};
}

module.exports = { ENDINGS, MINUTE, SECOND, chooseOrder, generate };

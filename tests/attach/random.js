// Random adds with all strategies, taken, ended, promoted and removed in between, and what became of each.
'use strict';

const HOUR = 3_600_000;
// No TTL expires by the clock during a test. `expire` ends the shorter two, so that a seed gives the same history on any machine.
const TTLS = [HOUR / 4, HOUR / 2, HOUR];
const KEYS = ['a', 'b', 'c:de:d'];
const IDS = ['mine', 'yours'];

/** The same numbers for the same seed, from 0 to 1 (mulberry32). */
function numbers(seed) {
  return () => {
    seed = (seed + 0x6d2b79f5) | 0;
    let t = Math.imul(seed ^ (seed >>> 15), 1 | seed);
    t = (t + Math.imul(t ^ (t >>> 7), 61 | t)) ^ t;
    return ((t ^ (t >>> 14)) >>> 0) / 4294967296;
  };
}

/** Adds `count` jobs through several versions, and returns `{decision, job, key}` of each, in order. */
async function randomAdds(redis, queues, seed, count) {
  const random = numbers(seed);
  const chance = part => random() < part;
  const pick = list => list[Math.floor(random() * list.length)];
  const truth = [];
  while (truth.length < count) {
    const queue = pick(queues);
    if (chance(0.2)) await expire(redis, queue, chance(0.8) ? TTLS[0] : TTLS[1]);
    if (chance(0.3)) await disturb(queue, random, pick);
    truth.push(await add(redis, queue, options(chance, pick, truth.length), truth.length));
  }
  return truth;
}

function options(chance, pick, order) {
  const options = {};
  if (chance(0.4)) options.delay = HOUR;
  else if (chance(0.2)) options.priority = 3;
  if (chance(0.3)) options.removeOnComplete = true;
  if (chance(0.2)) return chance(0.5) ? { ...options, jobId: pick(IDS) } : options;
  const deduplication = { id: pick(KEYS) };
  if (chance(0.5)) deduplication.ttl = pick(TTLS);
  for (const name of ['extend', 'replace', 'keepLastIfActive', 'reschedule']) {
    if (chance(0.25)) deduplication[name] = true;
  }
  // Kept for later, an id of its own could take the place of another job.
  if (chance(0.2) && !deduplication.keepLastIfActive) options.jobId = `own-${order}`;
  return { ...options, deduplication };
}

/** Simulates a pause of the program, in which keys with a TTL of at most `ttl` expire. */
async function expire(redis, queue, ttl) {
  for (const key of KEYS.map(key => queue.toKey(`de:${key}`))) {
    const left = await redis.pttl(key);
    if (left > 0 && left <= ttl) await redis.del(key);
  }
}

/** Jobs go on meanwhile. */
async function disturb(queue, random, pick) {
  const taken = await queue.worker.getNextJob('maker', { block: false });
  const active = await queue.getActive();
  if (taken && random() < 0.5) return;
  if (active.length > 0) {
    const job = pick(active);
    if (random() < 0.7) await job.moveToCompleted('done', 'maker', false);
    else await job.moveToFailed(new Error('no stock'), 'maker', false);
  }
  if (random() < 0.2) {
    const [delayed] = await queue.getDelayed(0, 0);
    if (delayed) await (random() < 0.5 ? delayed.promote() : delayed.remove());
  }
}

/** What Redis holds before and after tells what was decided, without a look at the events. */
async function add(redis, queue, options, order) {
  const { jobId, deduplication } = options;
  const key = deduplication?.id;
  const look = async () => ({
    owner: key && (await redis.get(queue.toKey(`de:${key}`))),
    kept: key && (await redis.hget(queue.toKey(`dn:${key}`), 'jid')),
  });
  const before = await look();
  const isInUse = jobId !== undefined && (await redis.exists(queue.toKey(jobId))) === 1;
  const wasDelayed = before.owner && (await redis.zscore(queue.toKey('delayed'), before.owner)) !== null;
  const { id } = await queue.add('ship', { order }, options);
  const after = await look();
  const told = decision => ({ decision, job: id, key: key ?? null });
  if (isInUse) return { ...told('existing.job_id'), key: null };
  const number = await redis.get(queue.toKey('id'));
  const isNew = id === (jobId ?? number) && (await redis.exists(queue.toKey(id))) === 1;
  const isReplaced = wasDelayed && deduplication.replace && (await redis.exists(queue.toKey(before.owner))) === 0;
  if (isNew) return told(isReplaced ? 'replaced' : 'created');
  if (after.kept !== before.kept) return told(before.kept ? 'next.updated' : 'next.held');
  if (deduplication.replace) return told('unknown');
  return told(deduplication.ttl && deduplication.extend ? 'extended' : 'existing.key');
}

module.exports = { randomAdds };

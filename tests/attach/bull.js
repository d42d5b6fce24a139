// The actions of program.js for Bull 3 and 4, under the same names as for BullMQ.
'use strict';

const HOUR = 3_600_000;
const clients = new Map();
const queues = new Map();

function connect(redis) {
  const options = { maxRetriesPerRequest: null, enableReadyCheck: false };
  return redis.isCluster ? redis.duplicate([], { redisOptions: { ...redis.options.redisOptions, ...options } }) : redis.duplicate(options);
}

/** Creates a queue. Each version has its own client, because both define scripts with the same names on it. */
function open(redis, { bullmq: version, prefix, queue }, options = {}) {
  const Bull = require(`./npm/node_modules/${version}`);
  if (!clients.has(version)) clients.set(version, connect(redis));
  const createClient = type => (type === 'client' ? clients.get(version) : connect(redis));
  clients.get(version).setMaxListeners(0);
  return new Bull(queue, { prefix, createClient, settings: { lockDuration: HOUR }, ...options });
}

async function close(queue) {
  await queue.close(true);
  if (queue.bclientInitialized) queue.bclient.disconnect();
  if (queue.subscriberInitialized) queue.eclient.disconnect();
}

/** Replaces a client's connection. Its active jobs keep their locks, as after a crash. */
exports.reconnect = client =>
  new Promise(resolve => {
    client.once('ready', resolve);
    client.disconnect(true);
  });

const ACTIONS = {
  open: async () => null,
  reconnect: queue => exports.reconnect(queue.client),
  /** Adds with a key, and returns whether that created a job. */
  add: async (queue, { key }) => {
    const job = await queue.add('ship', { order: 43 }, { debounce: { id: key } });
    return { id: job.id, created: job.id === (await queue.client.get(queue.toKey('id'))) };
  },
  /** Returns the ID of the created or existing job. A null name adds a job without a name. */
  send: async (queue, { name = 'ship', data = { order: 42 }, options = {} }) =>
    String((await (name === null ? queue.add(data, options) : queue.add(name, data, options))).id),
  attempt: (queue, { data = {}, options }) => queue.add('ship', data, options).then(job => String(job.id), () => null),
  release: (queue, { key }) => queue.client.del(queue.toKey(`de:${key}`)),
  take: async queue => (await queue.moveToActive())?.id,
  complete: async (queue, { id }) => void (await (await queue.getJob(id)).moveToCompleted('done', false, true)),
  fail: async (queue, { id }) => void (await (await queue.getJob(id)).moveToFailed(new Error('no stock'))),
  finish: async (queue, request) => {
    await ACTIONS[request.fails ? 'fail' : 'complete'](queue, request);
    return request.fails ? 'failed' : 'completed';
  },
  log: async (queue, { id, line }) => void (await (await queue.getJob(id)).log(line)),
  progress: async (queue, { id, value }) => void (await (await queue.getJob(id)).progress(value)),
  retry: async (queue, { id }) => void (await (await queue.getJob(id)).retry()),
  promote: async (queue, { id }) => void (await (await queue.getJob(id)).promote()),
  remove: async (queue, { id }) => void (await (await queue.getJob(id)).remove()),
  /** Uses BullMQ's names: the jobs of a paused queue are waiting, and a job in no list is unknown. */
  state: async (queue, { id }) => {
    const state = await (await queue.getJob(id))?.getState();
    return { paused: 'waiting', stuck: 'unknown' }[state] ?? state;
  },
  /** Deletes a job's hash, as an eviction does. */
  lose: async (queue, { id }) => void (await queue.client.del(queue.toKey(id))),
  /** Calls any method of the queue. */
  call: async (queue, { method, args = [] }) => void (await queue[method](...args)),
  pause: queue => queue.pause(),
  resume: queue => queue.resume(),
  clean: (queue, { grace = 0, state }) => queue.clean(grace, state),
  /** Deletes the waiting jobs, but neither their keys nor the records of delayed jobs. */
  empty: async queue => void (await queue.empty()),
  schedule: async (queue, { id, name = 'nightly', repeat: { pattern, ...repeat } }) =>
    (await queue.add(name, { all: true }, { jobId: id, repeat: { cron: pattern, ...repeat } })).id,
  /** Takes the next job under a limit of one job per hour, which delays all but the first. */
  takeLimited: async (_, request, redis) => {
    const limited = open(redis, request, { limiter: { max: 1, duration: HOUR } });
    return (await limited.moveToActive())?.id;
  },
  /** Starts a worker that completes every job and records its ID. */
  work: async (queue, request, redis) => {
    queue.worker = Object.assign(open(redis, request), { ran: [] });
    queue.worker.process('*', async job => queue.worker.ran.push(job.id));
  },
  ran: async queue => queue.worker.ran,
  stop: async queue => void (await close(queue.worker)),
};

/** Runs one request of program.js. */
exports.runBull = async (redis, request) => {
  const name = `${request.bullmq} ${request.prefix}:${request.queue}`;
  if (!queues.has(name)) queues.set(name, open(redis, request));
  return ACTIONS[request.do](await queues.get(name).isReady(), request, redis);
};

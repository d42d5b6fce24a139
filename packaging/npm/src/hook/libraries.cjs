// Everything that the hook assumes about the internals of BullMQ, Bull and bunqueue's client.
'use strict';
const { siteOf, sitePartsOf } = require('./callers.cjs');
const { currentCall, isForBroker, observeAdds, observeError, replaceMethod } = require('./calls.cjs');
const { settings } = require('./run.cjs');
const { ADD_METHODS } = require('./shared.cjs');

/** @import { Address, Call, Job, Library } from './calls.cjs' */
/** @typedef {(path: string) => any} Load Loads a path in the library's package. */

const ARGUMENT_PREFIX = 'onceover-call-site ';
const BUNQUEUE_FLOW_METHODS = [...ADD_METHODS, 'addChain', 'addBulkThen', 'addTree'];
const IS_OBSERVED = Symbol.for('onceover.hook');
const CALL = Symbol('onceover.call');

/** @type {(args: any[]) => Job[]} */
const singleJob = ([name, , opts]) => [{ name, opts }];
/** @type {(args: any[]) => Job[]} */
const listedJobs = ([jobs]) => [jobs].flat();

/** @type {(target: any, names: string[]) => boolean} */
const hasMethods = (target, names) => names.every((name) => typeof target?.[name] === 'function');

/**
 * Returns true only once for each object, even if several copies of the hook are loaded.
 * @param {object} target
 */
function claim(target) {
  return !Object.hasOwn(target, IS_OBSERVED) && Reflect.defineProperty(target, IS_OBSERVED, { value: true });
}

/**
 * BullMQ wraps its client in a proxy, which is slow to read.
 * @type {WeakMap<object, any>}
 */
const clientOptions = new WeakMap();

/**
 * Returns the options of a client, unless it connects to a cluster.
 * @param {any} client
 */
function optionsOf(client) {
  let options = clientOptions.get(client);
  if (!options && !client.isCluster) {
    options = client.options;
    clientOptions.set(client, options);
  }
  return options;
}

/**
 * @param {(producer: any) => any} clientOf Returns a client of ioredis or node-redis.
 * @param {(producer: any) => string | undefined} prefixOf
 * @returns {Library}
 */
function redisLibrary(clientOf, prefixOf) {
  /** @type {(producer: any) => Address | undefined} */
  const address = (producer) => {
    const options = optionsOf(clientOf(producer));
    if (!options || options.path || options.sentinels || options.Connector) return undefined;
    return options.socket ? { host: 'localhost', ...options.socket, db: options.database } : options;
  };
  return {
    address,
    queueId(producer, job) {
      const prefix = job.prefix || prefixOf(producer) || 'bull';
      return `${prefix}:${producer.name ?? job.queueName}@bullmq-${Number(address(producer)?.db ?? 0)}`;
    },
  };
}

/**
 * Returns whether an ioredis connection would only wait after sending an add. The hook then reads the stack during that wait.
 * @param {any} client
 */
function hasIdleTime(client) {
  // The one command can be the previous add's call site.
  return settings.sendsLateSites && client.commandQueue?.length <= 1 && !optionsOf(client).enableAutoPipelining;
}

/** The add has its own result, and the program must not notice a call site that is lost. */
function ignoreError() {}

/**
 * Makes a method that calls the real client. With an add script, it sends the call site as the last argument or as the next command.
 * @param {string | symbol} name
 * @returns {(this: { realClient: any, addCall: Call }, ...args: any[]) => unknown}
 */
function forward(name) {
  return function (...args) {
    const scriptArgs = args[args.length - 1];
    const isAdd = String(name === 'runCommand' ? args[0] : name).startsWith('add') && Array.isArray(scriptArgs);
    const { realClient: client, addCall: call } = this;
    if (!isAdd) return client[name](...args);
    const isLate = hasIdleTime(client);
    // The library builds this array for one command.
    if (!isLate) scriptArgs.push(ARGUMENT_PREFIX + siteOf(call.capture));
    const result = client[name](...args);
    markSent(client, call);
    if (isLate) {
      const site = siteOf(call.capture);
      client.call('onceover', 'callsite', site).catch(ignoreError);
      // ioredis reads the array again if the server has lost the script.
      scriptArgs.push(ARGUMENT_PREFIX + site);
    }
    return result;
  };
}

/** Stands in for a Redis client during one add. */
class TaggingClient {
  realClient;
  addCall;

  /**
   * @param {any} client
   * @param {Call} call
   */
  constructor(client, call) {
    this.realClient = client;
    this.addCall = call;
  }
}

// Current library versions use only these two methods. A proxy, which is slower, forwards everything else.
Object.assign(TaggingClient.prototype, { runCommand: forward('runCommand'), addJob: forward('addJob') });
Object.setPrototypeOf(
  TaggingClient.prototype,
  new Proxy(
    {},
    { get: (_, name, { realClient }) => (typeof realClient[name] === 'function' ? forward(name) : realClient[name]) },
  ),
);

/**
 * @param {any} client A connection, or a pipeline, which sends nothing if a later job throws.
 * @param {Call} call
 */
function markSent(client, call) {
  if (typeof client.duplicate === 'function') {
    call.isSent = client.status !== 'end';
  } else if (claim(client)) {
    replaceMethod(client, 'exec', (original) => {
      return function (...args) {
        call.isSent = client.redis?.status !== 'end';
        return original.apply(this, args);
      };
    });
  }
}

/**
 * Sends the call site with each add for the broker. The add scripts ignore an extra argument.
 * @param {object} target
 * @param {string} name A method that runs an add script on the client that is its first argument.
 */
function tagScripts(target, name) {
  replaceMethod(target, name, (original) => {
    return function (...args) {
      const call = currentCall();
      if (call && isForBroker(call)) args[0] = new TaggingClient(args[0], call);
      return original.apply(this, args);
    };
  });
}

/** @param {Load} load */
function observeBullMq(load) {
  const { Queue, Job, FlowProducer, RedisQueueBackend, Scripts } = load('');
  const scripts = (RedisQueueBackend ?? Scripts).prototype;
  const send = RedisQueueBackend ? 'addJobToTransaction' : 'addJob';
  if (!hasMethods(scripts, [send]) || ![Queue, FlowProducer].every((type) => hasMethods(type.prototype, ADD_METHODS)))
    return false;
  if (!claim(Queue)) return true;
  const library = redisLibrary(
    (producer) => (producer.backend ?? producer).connection._client,
    (producer) => producer.opts.prefix,
  );
  const original = {
    queue: Queue.prototype.addJob,
    create: Job.create,
    job: Job.prototype.addJob,
    backend: scripts.addJob,
  };
  observeAdds(library, Queue.prototype, 'add', {
    jobsOf: singleJob,
    soleWait(queue, args) {
      if (queue.opts.telemetry || args[2]?.repeat) return undefined;
      // A subclass or a patch may wait for anything.
      if (queue.addJob !== original.queue || queue.Job.create !== original.create) return undefined;
      if (RedisQueueBackend) return queue.backend.addJob === original.backend ? queue.backend.queue.client : undefined;
      return queue.Job.prototype.addJob === original.job && queue.client === queue.connection.client
        ? queue.client
        : undefined;
    },
  });
  observeAdds(library, Queue.prototype, 'addBulk', { jobsOf: listedJobs });
  for (const name of ADD_METHODS) observeAdds(library, FlowProducer.prototype, name, { jobsOf: listedJobs });
  tagScripts(scripts, send);
  return true;
}

/** @param {Load} load */
function observeBull(load) {
  const Queue = load('');
  const scripts = load('/lib/scripts');
  if (!hasMethods(scripts, ['addJob']) || !hasMethods(Queue.prototype, ADD_METHODS)) return false;
  if (!claim(Queue)) return true;
  const library = redisLibrary(
    (queue) => queue.clientInitialized && queue.client,
    (queue) => queue.keyPrefix,
  );
  const Job = load('/lib/job');
  const { create } = Job;
  const { isReady } = Queue.prototype;
  observeAdds(library, Queue.prototype, 'add', {
    jobsOf: (args) => singleJob(typeof args[0] === 'string' ? args : ['__default__', ...args]),
    soleWait(queue, args) {
      const repeat = args[typeof args[0] === 'string' ? 2 : 1]?.repeat ?? queue.defaultJobOptions?.repeat;
      return !repeat && queue.isReady === isReady && Job.create === create ? queue.isReady() : undefined;
    },
  });
  observeAdds(library, Queue.prototype, 'addBulk', { jobsOf: listedJobs });
  tagScripts(scripts, 'addJob');
  return true;
}

/**
 * The call behind each job of the batch that bunqueue is building from concurrent adds.
 * @type {(Call | undefined)[] | undefined}
 */
let batch;

/**
 * Links the job that is being enqueued to its call.
 * @param {any[]} pending The batcher's private entries.
 */
function linkNewest(pending) {
  const entry = pending[pending.length - 1];
  const call = entry && !entry[CALL] && currentCall();
  if (!call) return;
  const { reject } = entry;
  call.isBuffered = true;
  entry[CALL] = call;
  entry.reject = (/** @type {unknown} */ error) => {
    observeError(call, error);
    reject(error);
  };
}

/** @param {any} batcher The prototype of bunqueue's `AddBatcher`. */
function observeBatches(batcher) {
  if (!claim(batcher) || !hasMethods(batcher, ['enqueue', 'flushOnce'])) return;
  replaceMethod(batcher, 'enqueue', (original) => {
    return function (...args) {
      const result = original.apply(this, args);
      linkNewest(this.pending);
      return result;
    };
  });
  replaceMethod(batcher, 'flushOnce', (original) => {
    return function () {
      // `enqueue` may flush before it returns.
      linkNewest(this.pending);
      batch = this.pending.map((/** @type {any} */ entry) => entry[CALL]);
      try {
        return original.call(this);
      } finally {
        batch = undefined;
      }
    };
  });
}

/**
 * @param {any} job An object that the library has built for one command.
 * @param {number} index
 */
function tagJob(job, index) {
  const call = batch ? batch[index] : currentCall();
  if (call && isForBroker(call)) {
    call.isSent = true;
    job.callSite = settings.splitsSites ? sitePartsOf(call.capture) : siteOf(call.capture);
  }
  return job;
}

/** @param {any} command */
function tagCommand(command) {
  switch (command?.cmd) {
    case 'PUSH':
      return tagJob(command, 0);
    case 'PUSHB':
      command.jobs.forEach(tagJob);
      return command;
    case 'PUSHF':
      // A flow's inputs outlive the command.
      return {
        ...command,
        jobs: command.jobs.map((/** @type {any} */ job) => ({ ...job, input: tagJob({ ...job.input }, 0) })),
      };
    default:
      return command;
  }
}

/** @param {Load} load */
function observeBunqueue(load) {
  const { Queue, FlowProducer, TcpConnectionPool } = load('/client');
  const hasAdds = hasMethods(Queue.prototype, ADD_METHODS) && hasMethods(FlowProducer.prototype, BUNQUEUE_FLOW_METHODS);
  if (!hasAdds || !hasMethods(TcpConnectionPool.prototype, ['send'])) return false;
  if (!claim(Queue)) return true;
  /** @type {Library} */
  const library = {
    address: (producer) => (producer.tcpPool ?? producer.tcp)?.options,
    queueId: (producer, job) => producer.queueKey ?? producer.name ?? job.queueName,
    prepare: (queue) => queue?.addBatcher && observeBatches(Object.getPrototypeOf(queue.addBatcher)),
  };
  observeAdds(library, Queue.prototype, 'add', { jobsOf: singleJob, isImmediate: true });
  observeAdds(library, Queue.prototype, 'addBulk', { jobsOf: listedJobs });
  for (const name of BUNQUEUE_FLOW_METHODS) observeAdds(library, FlowProducer.prototype, name, { jobsOf: listedJobs });
  replaceMethod(TcpConnectionPool.prototype, 'send', (original) => {
    return function (...args) {
      args[0] = tagCommand(args[0]);
      return original.apply(this, args);
    };
  });
  return true;
}

/**
 * By package name. `observe` returns false, and changes nothing, if a method is missing.
 * @type {Map<string, { majors: number[], observe: (load: Load) => boolean }>}
 */
const LIBRARIES = new Map([
  ['bullmq', { majors: [5, 6], observe: observeBullMq }],
  ['bull', { majors: [4], observe: observeBull }],
  ['bunqueue', { majors: [2], observe: observeBunqueue }],
]);

module.exports = { LIBRARIES };

// Drives one queue with each real library, one step at a time.
'use strict';
const { Wire } = require('../verdicts/libraries');

const HOUR = 3_600_000;
const ignore = () => {};

/** The key options of each strategy. */
const STRATEGIES = {
  key: {},
  throttle: { ttl: HOUR },
  extend: { ttl: HOUR, extend: true },
  replace: { ttl: HOUR, replace: true },
  keepLast: { keepLastIfActive: true },
};

class OnRedis {
  constructor(scenario, redis) {
    Object.assign(this, { scenario, redis, library: require(scenario.library) });
  }

  async send(data, keyOption) {
    const { strategy, removes } = this.scenario;
    const identity = strategy === 'jobId' ? { jobId: data.key } : { [keyOption]: { id: data.key, ...STRATEGIES[strategy] } };
    const options = { removeOnComplete: removes, removeOnFail: removes, delay: strategy === 'replace' ? HOUR : 0, ...identity };
    return String((await this.queue.add('job', data, options)).id);
  }

  async holdsId(id) {
    return (await this.redis.exists(`bull:${this.scenario.queue}:${id}`)) === 1;
  }

  async remove(id) {
    await (await this.queue.getJob(id))?.remove();
  }

  release(key) {
    return this.redis.del(`bull:${this.scenario.queue}:de:${key}`);
  }

  /** Leaves the key stuck if its job has finished. */
  removeTtl(key) {
    return this.redis.persist(`bull:${this.scenario.queue}:de:${key}`);
  }
}

class BullMq extends OnRedis {
  constructor(scenario, redis) {
    super(scenario, redis);
    const connection = { host: '127.0.0.1', port: redis.options.port, retryStrategy: () => 100 };
    this.queue = new this.library.Queue(scenario.queue, { connection }).on('error', ignore);
    this.worker = new this.library.Worker(scenario.queue, null, { connection, lockDuration: HOUR }).on('error', ignore);
  }

  add(data) {
    return this.send(data, 'deduplication');
  }

  async take() {
    if (this.scenario.strategy === 'replace') await this.queue.promoteJobs();
    return this.worker.getNextJob('token', { block: false });
  }

  finish(job, fails) {
    return fails ? job.moveToFailed(new Error('down'), 'token', false) : job.moveToCompleted(1, 'token', false);
  }

  close() {
    return Promise.all([this.queue.close(), this.worker.close(true)]);
  }
}

class Bull extends OnRedis {
  constructor(scenario, redis) {
    super(scenario, redis);
    const options = { host: '127.0.0.1', port: redis.options.port, maxRetriesPerRequest: null, retryStrategy: () => 100 };
    this.queue = new this.library(scenario.queue, { redis: options, settings: { lockDuration: HOUR } });
    this.queue.on('error', ignore);
  }

  add(data) {
    return this.send(data, 'debounce');
  }

  async take() {
    await this.queue.isReady();
    return this.queue.moveToActive();
  }

  finish(job, fails) {
    return fails ? job.moveToFailed(new Error('down')) : job.moveToCompleted(1, false, true);
  }

  close() {
    return this.queue.close(true);
  }
}

class Bunqueue {
  constructor(scenario, redis) {
    Object.assign(this, { scenario, port: redis.options.port });
    this.reconnect();
  }

  reconnect() {
    this.wire = new Wire(this.port);
    this.wire.socket.on('error', ignore);
  }

  call(command, fields) {
    return this.wire.call(command, { queue: this.scenario.queue, ...fields });
  }

  async add(data) {
    const { strategy, removes } = this.scenario;
    const identity = strategy === 'jobId' ? { jobId: data.key } : { uniqueKey: data.key, dedup: STRATEGIES[strategy] };
    return (await this.call('PUSH', { name: 'job', data, maxAttempts: 1, removeOnComplete: removes, removeOnFail: removes, ...identity })).id;
  }

  async holdsId(id) {
    return ['waiting', 'active'].includes((await this.wire.call('GetState', { id })).state);
  }

  async remove(id) {
    if (await this.holdsId(id)) await this.wire.call('Cancel', { id });
  }

  release(deduplicationId) {
    return this.call('RemoveDeduplicationKey', { deduplicationId });
  }

  async take() {
    const { job, token } = await this.call('PULL', { owner: 'worker', lockTtl: HOUR });
    return job && { ...job, token };
  }

  finish({ id, token }, fails) {
    return this.wire.call(fails ? 'FAIL' : 'ACK', { id, token });
  }

  close() {
    return this.wire.close();
  }
}

const ALL = ['jobId', ...Object.keys(STRATEGIES)];
const LIBRARIES = {
  bullmq5: { Driver: BullMq, strategies: ALL },
  bullmq6: { Driver: BullMq, strategies: ALL },
  bull3: { Driver: Bull, strategies: ['jobId'] },
  bull4: { Driver: Bull, strategies: ['jobId', 'key', 'throttle'] },
  // bunqueue's `extend` responds with an error that names no job.
  bunqueue: { Driver: Bunqueue, strategies: ALL.filter((strategy) => strategy !== 'extend') },
};

module.exports = { LIBRARIES };

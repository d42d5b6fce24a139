// Drives one queue with each real library, one step at a time, so that its worker follows skipped time.
'use strict';
const { once } = require('node:events');
const net = require('node:net');
const { setTimeout: sleep } = require('node:timers/promises');
const Redis = require('ioredis');
const { Packr } = require('msgpackr');
const { MINUTE } = require('./scenario');

const TIGHT = { max: 3, duration: 5 * MINUTE };
const LIMITERS = { 'daily limiter': { max: 10_000, duration: 24 * 60 * MINUTE }, 'tight limiter': TIGHT };
const SCHEDULE_EVERY = 5 * MINUTE;
const KEY_TTL = 10 * MINUTE;
const ATTEMPTS = 2;

const attemptsOf = ({ mishap }) => (mishap.endsWith('retries forever') ? 1000 : ATTEMPTS);

async function until(what, test) {
  const deadline = performance.now() + 1000 * Number(process.env.WAIT_TIMEOUT_S ?? 120);
  while (!(await test())) {
    if (performance.now() > deadline) throw new Error(`Timed out waiting until ${what}.`);
    await sleep(10);
  }
}

class OnRedis {
  /** The fields of `CLIENT LIST` that identify the worker's connections. */
  workerFields = [];

  constructor(name, scenario, port) {
    Object.assign(this, { name, scenario, library: require(scenario.library), connection: { host: '127.0.0.1', port } });
    this.redis = new Redis(this.connection);
    this.seen = new Set();
  }

  key(suffix) {
    return `bull:${this.name}:${suffix}`;
  }

  options({ identity, order }, keyOption) {
    const { removeOnComplete, removeOnFail, delay, backoff } = this.scenario;
    const options = { removeOnComplete, removeOnFail, delay, backoff: backoff || undefined, attempts: attemptsOf(this.scenario), ...order };
    if (this.scenario.identity === 'debounce') return { ...options, deduplication: { id: identity, ttl: delay, extend: true, replace: true } };
    if (this.scenario.identity === 'jobId') return { ...options, jobId: identity };
    if (identity) options[keyOption] = this.scenario.identity === 'key' ? { id: identity } : { id: identity, ttl: KEY_TTL };
    return options;
  }

  /** Returns the job's ID, or null for a duplicate. */
  async add(job) {
    const isTaken = this.scenario.identity === 'jobId' && (await this.redis.exists(this.key(job.identity)));
    const id = await this.send(job);
    const isNew = this.scenario.identity === 'jobId' ? !isTaken : !this.seen.has(id);
    this.seen.add(id);
    return isNew ? id : null;
  }

  loseLock(run) {
    return this.redis.del(this.key(`${run.id}:lock`));
  }

  async deleteJob(id) {
    await this.redis.del(this.key(id));
  }

  /** Returns the IDs of the deleted jobs. */
  async deleteDelayed() {
    const ids = await this.redis.zrange(this.key('delayed'), 0, -1);
    for (const id of ids) await this.deleteJob(id);
    if (!this.scenario.leavesIds) await this.redis.del(this.key('delayed'));
    return ids;
  }

  async hasFailed(id) {
    return !(await this.redis.exists(this.key(id))) || (await this.redis.zscore(this.key('failed'), id)) !== null;
  }

  trimEvents() {
    return this.redis.xtrim(this.key('events'), 'MAXLEN', 3);
  }

  pause() {
    return this.queue.pause();
  }

  /** Waits until the broker has noticed, because a clock step renews the locks of a connected worker. */
  async stopWorker() {
    await this.worker?.close(true);
    this.worker = null;
    const isListed = clients => clients.split(/\s/).some(field => this.workerFields.includes(field));
    await until(`the worker of ${this.name} has left`, async () => !isListed(await this.redis.client('LIST')));
  }

  async close() {
    await this.worker?.close(true);
    await Promise.all([this.queue.close(), this.flows?.close(), this.workless?.close(), this.redis.quit()]);
  }
}

class BullMq extends OnRedis {
  async open() {
    const { connection, scenario } = this;
    this.queue = new this.library.Queue(this.name, { connection });
    if (scenario.hasFlows) this.flows = new this.library.FlowProducer({ connection });
    if (scenario.mishap === 'awaits children') this.workless = new this.library.Queue(`${this.name}-parts`, { connection });
    await this.queue.waitUntilReady();
    if (scenario.limit === 'rate') await this.queue.setGlobalRateLimit(TIGHT.max, TIGHT.duration);
    if (scenario.limit === 'concurrency') await this.queue.setGlobalConcurrency(1);
    this.limiter = LIMITERS[scenario.limit];
  }

  async send(job) {
    const opts = this.options(job, 'deduplication');
    if (!job.child) return (await this.queue.add('job', { label: job.label }, opts)).id;
    const child = { name: 'job', queueName: this.name, data: { label: job.child }, opts: { attempts: ATTEMPTS } };
    return (await this.flows.add({ name: 'job', queueName: this.name, data: { label: job.label }, opts: { ...opts, delay: 0 }, children: [child] })).job.id;
  }

  addSchedule() {
    const { schedule, scheduleLimit, removeOnComplete } = this.scenario;
    const repeat = { every: SCHEDULE_EVERY, limit: scheduleLimit };
    if (schedule === 'repeat') return this.queue.add('tick', {}, { repeat, removeOnComplete });
    return this.queue.upsertJobScheduler('ticks', repeat, { name: 'tick', opts: { removeOnComplete } });
  }

  async removeLimit() {
    await Promise.all([this.queue.removeGlobalRateLimit(), this.queue.removeGlobalConcurrency()]);
    this.limiter = undefined;
  }

  async startWorker() {
    const { limiter, scenario } = this;
    const connection = { ...this.connection, connectionName: `worker-${this.name}` };
    this.workerFields = [`name=${connection.connectionName}`, `name=bull:${btoa(this.name)}`];
    this.worker = new this.library.Worker(this.name, null, { connection, limiter, maxStalledCount: scenario.maxStalledCount });
    await this.worker.waitUntilReady();
  }

  async checkStalls() {
    await this.redis.del(this.key('stalled-check'));
    await this.worker.moveStalledJobsToWait();
  }

  async take() {
    const job = await this.worker.getNextJob('token', { block: false });
    return job && { id: job.id, label: job.data?.label, isTick: job.name === 'tick', isDoomed: Boolean(job.deferredFailure), job };
  }

  async putBack({ job }, ending) {
    if (ending === 'postpones') return job.moveToDelayed(Date.now() + MINUTE, 'token');
    if (ending === 'gives back') return job.moveToWait('token');
    await this.workless.add('part', {}, { parent: { id: job.id, queue: job.queueQualifiedName } });
    return job.moveToWaitingChildren('token');
  }

  async finish({ job, isDoomed }, fails) {
    if (isDoomed) await job.moveToFailed(new this.library.UnrecoverableError(job.deferredFailure ?? 'invalid'), 'token', false);
    else if (fails) await job.moveToFailed(new Error('down'), 'token', false);
    else await job.moveToCompleted(1, 'token', false);
  }
}

class Bull extends OnRedis {
  async open() {
    this.scripts = require(`${this.scenario.library}/lib/scripts`);
    this.queue = new this.library(this.name, { redis: this.connection });
    await this.queue.isReady();
  }

  async send(job) {
    return String((await this.queue.add('job', { label: job.label }, this.options(job, 'debounce'))).id);
  }

  addSchedule() {
    const { scheduleLimit, removeOnComplete } = this.scenario;
    return this.queue.add('tick', {}, { repeat: { every: SCHEDULE_EVERY, limit: scheduleLimit }, removeOnComplete });
  }

  /** Connects as `process()` does, but without its timers. */
  async startWorker() {
    this.worker = new this.library(this.name, { redis: this.connection, settings: { maxStalledCount: this.scenario.maxStalledCount } });
    this.worker.updateDelayTimer = async () => {};
    await Promise.all([this.worker._initProcess(), this.worker.setWorkerName()]);
    // Bull 3 gives a producer's connections the same name.
    this.workerFields = await Promise.all(this.worker.clients.filter(client => client !== this.worker.eclient).map(async client => `id=${await client.client('ID')}`));
  }

  async checkStalls() {
    await this.redis.del(this.key('stalled-check'));
    await this.scripts.moveUnlockedJobsToWait(this.worker);
  }

  promote() {
    return this.scripts.updateDelaySet(this.worker, Date.now());
  }

  async take() {
    const job = await this.worker.moveToActive();
    return job && { id: String(job.id), label: job.data?.label, isTick: job.name === 'tick', job };
  }

  async finish({ job, isDoomed }, fails) {
    if (isDoomed) await job.discard();
    await (fails ? job.moveToFailed(new Error('down')) : job.moveToCompleted(1, false, true));
  }
}

/** A connection that speaks bunqueue's protocol, with one request at a time. */
class Wire {
  static codec = new Packr({ useRecords: false, int64AsType: 'number' });

  constructor(port) {
    this.socket = net.connect({ port, host: '127.0.0.1', noDelay: true });
  }

  async call(cmd, fields) {
    const body = Wire.codec.pack({ cmd, ...JSON.parse(JSON.stringify(fields)) });
    const header = Buffer.alloc(4);
    header.writeUInt32BE(body.length);
    this.socket.write(Buffer.concat([header, body]));
    let frame = Buffer.alloc(0);
    while (frame.length < 4 || frame.length < 4 + frame.readUInt32BE()) frame = Buffer.concat([frame, ...(await once(this.socket, 'data'))]);
    const response = Wire.codec.unpack(frame.subarray(4));
    if (!response.ok) throw new Error(`${cmd}: ${response.error}`);
    return response;
  }

  async close() {
    await once(this.socket.end(), 'close');
  }
}

/** Runs on Onceover's own engine, because a bunqueue server cannot skip time. */
class Bunqueue {
  constructor(name, scenario, port) {
    Object.assign(this, { name, scenario, port, wire: new Wire(port) });
  }

  call(command, fields) {
    return this.wire.call(command, { queue: this.name, ...fields });
  }

  async open() {
    if (this.scenario.limit === 'rate') await this.call('RateLimit', { limit: TIGHT.max, duration: TIGHT.duration });
    if (this.scenario.limit === 'concurrency') await this.call('SetConcurrency', { limit: 1 });
  }

  async add({ label, identity, order, child }) {
    const { removeOnComplete, removeOnFail, delay, backoff } = this.scenario;
    const job = { data: { label }, removeOnComplete, removeOnFail, delay, maxAttempts: attemptsOf(this.scenario), backoff: { type: 'fixed', delay: backoff }, ...order };
    if (this.scenario.identity === 'jobId') job.jobId = identity;
    else if (identity) Object.assign(job, { uniqueKey: identity, dedup: this.scenario.identity === 'key' ? undefined : { ttl: KEY_TTL } });
    if (child) Object.assign(job, { delay: 0, dependsOn: [(await this.call('PUSH', { data: { label: child }, maxAttempts: ATTEMPTS, backoff: 0 })).id] });
    const { id } = await this.call('PUSH', job);
    const stored = await this.call('GetJob', { id }).catch(() => null);
    return stored?.job.data.label === label ? id : null;
  }

  addSchedule() {
    return this.call('Cron', { name: this.name, data: { isTick: true }, repeatEvery: SCHEDULE_EVERY, maxLimit: this.scenario.scheduleLimit });
  }

  async removeLimit() {
    await this.call('RateLimitClear');
    await this.call('ClearConcurrency');
  }

  async startWorker() {
    this.worker = new Wire(this.port);
    if (this.scenario.registers) await this.worker.call('RegisterWorker', { name: this.name, queues: [this.name] });
  }

  /** Waits until the broker has requeued the worker's jobs, so that this happens before the next clock step. */
  async stopWorker() {
    await this.worker?.close();
    this.worker = null;
    await until(`${this.name} has no active job`, async () => (await this.call('GetJobCounts')).counts.active === 0);
  }

  async take() {
    const { job, token } = await this.worker.call('PULL', { queue: this.name, owner: this.name, lockTtl: 60 * MINUTE });
    return job && { id: job.id, label: job.data.label, isTick: job.data.isTick, token };
  }

  putBack({ id, token }, ending) {
    return ending === 'postpones' ? this.worker.call('MoveToDelayed', { id, token, delay: MINUTE }) : this.worker.call('MoveToWait', { id, token });
  }

  finish({ id, token }, fails) {
    return this.worker.call(fails ? 'FAIL' : 'ACK', { id, token });
  }

  pause() {
    return this.call('Pause');
  }

  async close() {
    await this.worker?.close();
    await this.wire.close();
  }
}

async function openQueue(name, scenario, port) {
  const Driver = { bunqueue: Bunqueue, bull3: Bull, bull4: Bull }[scenario.library] ?? BullMq;
  const driver = new Driver(name, scenario, port);
  await driver.open();
  return driver;
}

module.exports = { ATTEMPTS, KEY_TTL, TIGHT, Wire, attemptsOf, openQueue };

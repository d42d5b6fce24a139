// One seeded program. Its producer and worker write down what they send and receive, and the statuses are judged by those notes alone.
'use strict';
const { createHash } = require('node:crypto');
const { LIBRARIES } = require('./libraries');

const ROTATION = ['bullmq6', 'bunqueue', 'bullmq5', 'bull4', 'bunqueue', 'bullmq6', 'bull3', 'bunqueue', 'bull4', 'bullmq6'];
const STEPS = ['add', 'add', 'add', 'add', 'add', 'add', 'take', 'take', 'finish', 'finish', 'remove', 'disturb'];

const isEqual = (one, other) => one.key === other.key && one.value === other.value;

class World {
  adds = [];
  runs = [];
  clock = 0;
  draws = 0;

  constructor(seed, redis) {
    this.seed = seed;
    const library = ROTATION[seed % ROTATION.length];
    const { Driver, strategies } = LIBRARIES[library];
    this.scenario = { queue: `q${seed}`, library, strategy: this.pick(strategies), removes: this.pick([true, false]), repeats: this.pick([true, false]) };
    this.keys = [`a${seed}`, `b${seed}`];
    this.driver = new Driver(this.scenario, redis);
  }

  pick(values) {
    return values[createHash('md5').update(`${this.seed} ${this.draws++}`).digest().readUInt32BE() % values.length];
  }

  get active() {
    return this.runs.filter((run) => !run.endedAt);
  }

  async play(steps) {
    for (let step = 0; step < steps; step++) await this[this.pick(STEPS)]();
  }

  async add() {
    const data = { key: this.pick(this.keys), value: this.scenario.repeats ? this.pick([1, 2, 3]) : this.adds.length };
    const isHeld = this.scenario.strategy === 'jobId' ? await this.driver.holdsId(data.key) : null;
    const id = await this.driver.add(data);
    const isNew = !(isHeld ?? this.adds.some((add) => add.id === id));
    this.adds.push({ ...data, id, isNew, at: ++this.clock });
  }

  async take() {
    const job = await this.driver.take();
    if (job) this.runs.push({ key: job.data.key, value: job.data.value, id: String(job.id), job, at: ++this.clock });
    return job;
  }

  async finish() {
    const run = this.pick(this.active);
    if (!run) return;
    run.fails = this.pick([true, false, false, false]);
    await this.driver.finish(run.job, run.fails);
    run.endedAt = ++this.clock;
  }

  async remove() {
    const add = this.pick(this.adds.slice(-3));
    if (add && !this.active.some((run) => run.id === add.id)) await this.driver.remove(add.id);
  }

  async disturb() {
    // After the release of its key, a deferred BullMQ add is rightly unknown.
    if (this.scenario.strategy !== 'keepLast') await this.driver[this.pick(['release', 'removeTtl'])]?.(this.pick(this.keys));
  }

  async finishActive() {
    while (this.active.length > 0) await this.finish();
  }

  async drain() {
    do await this.finishActive();
    while (await this.take());
  }

  async freeKeys() {
    for (const key of this.keys) await (this.scenario.strategy === 'jobId' ? this.driver.remove(key) : this.driver.release(key));
  }

  /** Returns the run of the job for which an add was dropped, if it had an equal payload and was running or had completed. */
  repeatedRun(add) {
    if (add.isNew || this.scenario.strategy === 'keepLast') return undefined;
    const creator = this.adds.findLast((other) => other.isNew && other.id === add.id && other.at < add.at);
    const run = this.runs.find((one) => one.id === add.id && one.at > creator.at && one.at < add.at);
    return run && isEqual(run, add) && !(run.fails && run.endedAt < add.at) ? run : undefined;
  }

  /** Returns the status that an add had at `time`. The queue must have been drained since, with no further add. */
  truth(add, time) {
    const outcome = (run) => (run.endedAt > time ? 'pending' : run.fails ? 'failed' : 'completed');
    const received = (sent) => this.runs.filter((run) => isEqual(run, sent) && run.at > sent.at).map(outcome);
    const own = ['completed', 'pending', 'failed'].find((status) => received(add).includes(status));
    if (own) return own;
    if (this.repeatedRun(add)) return 'repeated';
    const newer = this.adds.filter((other) => other.key === add.key && other.at > add.at);
    const outcomes = newer.flatMap((other) => [...received(other), ...[this.repeatedRun(other)].filter(Boolean).map(outcome)]);
    return outcomes.some((status) => status !== 'failed') ? 'superseded' : 'not-run';
  }

  describe() {
    const events = [...this.adds, ...this.runs.map((run) => ({ ...run, job: 'ran' }))].sort((one, other) => one.at - other.at);
    return [this.scenario, ...events].map((event) => JSON.stringify(event)).join('\n  ');
  }
}

module.exports = { World };

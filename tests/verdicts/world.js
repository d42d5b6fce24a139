// Plays one scenario, and records what happens to each job.
'use strict';
const { ATTEMPTS, attemptsOf, openQueue } = require('./libraries');
const { MINUTE, SECOND, chooseOrder, generate } = require('./scenario');

const STEP = 30 * SECOND;
const CHECK_AT = 45 * MINUTE;
const IDENTITIES = 3;

class World {
  /** Each job has `readyAt`, which is Infinity while it waits for a child, and then `startedAt`, `attemptEndedAt` and `finishedAt`. */
  jobs = new Map();
  /** The adds that had a key or job ID. */
  adds = [];
  tickTimes = [];
  running = [];
  /** The runs whose locks were lost, until the stall check has dealt with them. */
  interrupted = [];
  /** When any job completed, including those of the schedule. */
  completions = [];
  mishap = 'none';

  constructor(seed) {
    Object.assign(this, { seed, name: `q${seed}` }, generate(seed));
    this.concurrency = this.scenario.concurrency;
    this.mishapAt = CHECK_AT - (this.scenario.mishap === 'restarts' ? this.scenario.outage : this.scenario.before);
  }

  async open(port) {
    this.driver = await openQueue(this.name, this.scenario, port);
    await this.driver.startWorker();
    if (this.scenario.schedule) await this.driver.addSchedule();
    for (let count = 0; count < this.scenario.burst; count++) await this.add(0);
  }

  async step(now) {
    if (now % this.scenario.every === 0) await this.add(now);
    if (now === this.mishapAt) await this.startMishap(now);
    if (this.mishap === 'exits' && !this.running.length) await this.stopWorker(now);
    if (this.mishap === 'restarts' && now > CHECK_AT) await this.replaceWorker(now);
    if (this.driver.worker) await this.work(now);
  }

  async add(now) {
    const { identity: kind, hasFlows, library, delay } = this.scenario;
    const label = `${now}-${this.jobs.size}`;
    const identity = kind && `${this.name}-${Math.floor(this.random() * IDENTITIES)}`;
    // BullMQ 6 refuses a key on a parent, and a duplicate parent would still add its child.
    const canBeParent = hasFlows && !(identity && (this.adds.some(add => add.identity === identity) || library === 'bullmq6'));
    const child = canBeParent && this.random() < 0.5 ? `${label}-child` : undefined;
    const id = await this.driver.add({ label, identity, child, order: chooseOrder(this.scenario.order, this.random) });
    const job = { id, attempts: 0, readyAt: child ? Infinity : now + delay, backoff: this.scenario.backoff };
    job.dueAt = now + (child ? 0 : delay);
    if (identity) this.adds.push({ identity, at: now, job: id && job });
    if (id) this.jobs.set(label, job);
    if (id && child) this.jobs.set(child, { attempts: 0, readyAt: now, dueAt: now, backoff: 0, parent: job });
  }

  async startMishap(now) {
    this.mishap = this.scenario.mishap;
    if (['crashes', 'restarts'].includes(this.mishap)) await this.stopWorker(now);
    if (this.mishap === 'paused') await this.driver.pause();
    const deleted = this.mishap === 'delayed jobs deleted' ? await this.driver.deleteDelayed() : [];
    if (this.mishap === 'job deleted' && this.running.length) {
      const run = this.running.shift();
      await Promise.all([this.driver.deleteJob(run.id), this.driver.loseLock(run)]);
      this.interrupted.push(run);
      deleted.push(run.id);
    }
    for (const job of this.jobs.values()) {
      if (deleted.includes(job.id) && !job.outcome) Object.assign(job, { finishedAt: now, outcome: 'deleted' });
    }
  }

  async stopWorker(now) {
    if (!this.driver.worker) return;
    await this.driver.stopWorker();
    this.leftAt = now;
    // A bunqueue broker requeues the jobs of a closed connection itself.
    if (this.driver.checkStalls) this.interrupted.push(...this.running);
    this.running = [];
  }

  async replaceWorker(now) {
    await this.stopWorker(now);
    await this.driver.startWorker();
    this.mishap = 'none';
  }

  async work(now) {
    for (const run of [...this.running]) {
      if (this.scenario.reportsProgress) await run.job.updateProgress(now);
      if (now < run.endsAt || this.suffers(run, 'hangs')) continue;
      this.running.splice(this.running.indexOf(run), 1);
      if (this.suffers(run, 'loses locks')) {
        await this.driver.loseLock(run);
        this.interrupted.push(run);
      } else if (['postpones', 'gives back', 'awaits children'].includes(this.mishap)) {
        await this.driver.putBack(run, this.mishap);
      } else if (['always fails', 'gives up'].includes(this.mishap) || this.suffers(run, 'retries forever')) {
        await this.finish({ ...run, isDoomed: this.mishap === 'gives up' }, now, true);
      } else {
        await this.finish(run, now, this.random() < this.scenario.failures && this.jobs.has(run.label));
      }
    }
    if (this.interrupted.length) await this.checkStalls(now);
    if (this.scenario.delay || this.scenario.backoff || this.scenario.schedule) await this.driver.promote?.();
    while (!['stops fetching', 'exits'].includes(this.mishap) && this.running.length < this.concurrency) {
      const run = await this.driver.take();
      if (!run) break;
      await this.start(run, now);
    }
  }

  /** Returns whether the mishap affects a run. One that affects a single job picks the first that it meets. */
  suffers(run, mishap) {
    if (this.mishap !== `one job ${mishap}`) return this.mishap === mishap;
    this.victim ??= run.id;
    return run.id === this.victim;
  }

  async start(run, now) {
    const job = this.jobs.get(run.label);
    const isRestart = this.interrupted.some(other => other.id === run.id);
    this.interrupted = this.interrupted.filter(other => other.id !== run.id);
    if (job && !isRestart) job.startedAt = now;
    if (run.isTick && !isRestart) this.tickTimes.push(now);
    if (run.isDoomed) await this.finish(run, now, true);
    else this.running.push({ ...run, endsAt: now + this.scenario.takes });
  }

  async finish(run, now, fails) {
    const job = this.jobs.get(run.label);
    await this.driver.finish(run, fails);
    if (!fails) this.completions.push(now);
    if (!job) return;
    job.attemptEndedAt = now;
    // bunqueue adds up to a fifth to a backoff.
    if (fails && !run.isDoomed && ++job.attempts < (job.parent ? ATTEMPTS : attemptsOf(this.scenario))) job.readyAt = now + job.backoff * (this.driver.checkStalls ? 1 : 1.2);
    else Object.assign(job, { finishedAt: now, outcome: fails ? 'failed' : 'completed' });
    if (job.parent && !fails) job.parent.readyAt = now;
    if (job.parent && job.outcome === 'failed') job.parent.blockedAt = now;
  }

  async checkStalls(now) {
    await this.driver.checkStalls();
    for (const run of [...this.interrupted]) {
      const job = this.jobs.get(run.label);
      if (!job || job.outcome || !(await this.driver.hasFailed(run.id))) continue;
      Object.assign(job, { finishedAt: now, outcome: 'failed' });
      this.interrupted.splice(this.interrupted.indexOf(run), 1);
    }
  }
}

module.exports = { CHECK_AT, STEP, World };

// Usage: scenarios.js LIBRARY URL SCENARIO...
// Runs each scenario on its own queue, and prints what it observed as JSON. No result depends on timing.
const [library, url, ...names] = process.argv.slice(2);
const imported = require(library);
const { Queue, Worker, QueueEvents, FlowProducer } = imported;
const { hostname: host, port } = new URL(url);
const connection = { host, port: Number(port) };
const opened = [];

function open(resource) {
  opened.push(resource);
  return resource;
}

/** Resolves with what `pick` makes of the first `count` events. */
function collect(emitter, event, count, pick) {
  const seen = [];
  return new Promise((resolve) => {
    emitter.on(event, (...args) => {
      if (seen.length < count && seen.push(pick(...args)) === count) resolve(seen);
    });
  });
}

const queueOf = (name) => open(new Queue(name, { connection }));
const workerOf = (name, handler, options) => open(new Worker(name, handler, { connection, ...options }));
const bullOf = (name, options) => open(new imported(name, { redis: connection, ...options }));
const completed = (worker, count) => collect(worker, 'completed', count, (job, result) => [job.name, result]);

const scenarios = {
  async order(name) {
    const queue = queueOf(name);
    await queue.add('low', 1, { priority: 9 });
    await queue.add('high', 2, { priority: 1 });
    await queue.addBulk([
      { name: 'first', data: { text: 'é/"\n', big: 1798329600123, empty: [] } },
      { name: 'lifo', data: 4, opts: { lifo: true } },
    ]);
    const later = await queue.add('later', 5, { delay: 3_600_000 });
    const counts = await queue.getJobCounts();
    const worker = workerOf(name, async (job) => job.data);
    const results = await completed(worker, 4);
    const last = completed(worker, 1);
    await later.changeDelay(20);
    return [counts, results, await last];
  },

  async deduplication(name) {
    const queue = queueOf(name);
    const ttl = 3_600_000;
    const results = [];
    for (const options of [
      { jobId: 'custom' },
      { deduplication: { id: 'simple' } },
      { deduplication: { id: 'throttle', ttl } },
      { deduplication: { id: 'debounce', ttl, extend: true, replace: true }, delay: ttl },
    ]) {
      for (const data of [1, 2]) results.push((await queue.add('job', data, options)).id);
    }
    results.push(await queue.getDeduplicationJobId('debounce'), await queue.removeDeduplicationKey('simple'));
    return [results, (await queue.getJobs(['waiting', 'delayed'])).map((job) => [job.id, job.data])];
  },

  async retries(name) {
    const queue = queueOf(name);
    const { id } = await queue.add('job', {}, { attempts: 3, backoff: { type: 'exponential', delay: 5 } });
    const worker = workerOf(name, async (job) => {
      await job.log(`attempt ${job.attemptsMade}`);
      throw new Error('declined');
    });
    const attempts = await collect(worker, 'failed', 3, (job) => job.attemptsMade);
    await worker.close();
    const job = await queue.getJob(id);
    const failed = [await job.getState(), job.failedReason, await queue.getJobLogs(id)];
    await job.retry();
    return [attempts, failed, await job.getState()];
  },

  async flows(name) {
    const flows = open(new FlowProducer({ connection }));
    const node = (id, children, opts) => ({ name: id, queueName: name, opts: { jobId: id, ...opts }, children });
    const children = [node('middle', [node('leaf')]), node('bad', [], { ignoreDependencyOnFailure: true })];
    const { job } = await flows.add(node('root', children));
    const before = [await job.getState(), await job.getDependenciesCount()];
    const worker = workerOf(name, async (current) => {
      if (current.name === 'bad') throw new Error('ignored');
      return current.getChildrenValues();
    });
    return [before, await completed(worker, 3), await job.getDependencies({ processed: {}, ignored: {} })];
  },

  async schedulers(name) {
    const queue = queueOf(name);
    await queue.upsertJobScheduler('yearly', { pattern: '0 0 1 1 *', tz: 'UTC' }, { name: 'report', data: { a: 1 } });
    await queue.upsertJobScheduler('often', { every: 30, limit: 3 }, { name: 'tick' });
    const runs = await completed(
      workerOf(name, async () => 'done'),
      3,
    );
    const yearly = await queue.getJobScheduler('yearly');
    return [runs, yearly, await queue.removeJobScheduler('yearly'), await queue.getDelayedCount()];
  },

  async rateLimit(name) {
    const queue = queueOf(name);
    await queue.addBulk(['a', 'b', 'c'].map((job) => ({ name: job, data: {} })));
    const strict = workerOf(name, null, { limiter: { max: 1, duration: 3_600_000 } });
    const taken = [(await strict.getNextJob('token')).name, await strict.getNextJob('token', { block: false })];
    const isLimited = (await queue.getRateLimitTtl()) > 0;
    await queue.removeRateLimitKey();
    const worker = workerOf(name, async () => 'done', { limiter: { max: 1, duration: 30 } });
    return [taken, isLimited, await completed(worker, 2)];
  },

  async stalled(name) {
    await queueOf(name).add('job', {});
    const lost = await workerOf(name, null, { lockDuration: 20, skipStalledCheck: true }).getNextJob('token');
    const worker = workerOf(name, async (job) => job.attemptsStarted, { stalledInterval: 30 });
    const results = await Promise.all([collect(worker, 'stalled', 1, (id) => id), completed(worker, 1)]);
    return [results, await lost.moveToCompleted('late', 'token', false).catch((error) => error.message)];
  },

  async events(name) {
    const queue = queueOf(name);
    const events = open(new QueueEvents(name, { connection, lastEventId: '0' }));
    const seen = [];
    for (const event of ['added', 'waiting', 'deduplicated', 'active', 'progress', 'completed']) {
      events.on(event, (fields) => seen.push([event, fields]));
    }
    const finished = collect(events, 'completed', 1, () => null);
    for (const data of [1, 2]) await queue.add('job', data, { deduplication: { id: 'key' } });
    workerOf(name, (job) => job.updateProgress({ percent: 50 }).then(() => ({ sum: 1.5 })));
    await finished;
    return [seen, await (await queue.getJob('1')).waitUntilFinished(events), (await queue.getWorkers()).length];
  },

  async maintenance(name) {
    const queue = queueOf(name);
    await queue.pause();
    const opts = { removeOnComplete: 5 };
    const jobs = await queue.addBulk(Array.from({ length: 200 }, (_, data) => ({ name: 'job', data, opts })));
    await jobs[0].remove();
    await jobs[1].changePriority({ priority: 3 });
    const results = [await queue.isPaused(), await queue.getJobCounts()];
    const worker = workerOf(name, async () => null, { concurrency: 8, metrics: { maxDataPoints: 10 } });
    await Promise.all([completed(worker, 199), queue.resume()]);
    results.push(await queue.getJobCounts(), (await queue.getMetrics('completed')).meta.count);
    await worker.close();
    await queue.obliterate();
    return [results, await queue.getJobCounts()];
  },

  async everyDecision(name) {
    const queue = queueOf(name);
    const ttl = 3_600_000;
    let data = 0;
    const add = (options) => queue.add('job', ++data, options);
    const deferring = { deduplication: { id: 'last', keepLastIfActive: true } };
    await add(deferring);
    await workerOf(name, null).getNextJob('token');
    await add(deferring);
    await add(deferring);
    for (const options of [
      { jobId: 'custom' },
      { deduplication: { id: 'simple' } },
      { deduplication: { id: 'extend', ttl, extend: true } },
      { deduplication: { id: 'replace', ttl, replace: true }, delay: ttl },
      { deduplication: { id: 'silent', ttl, replace: true }, priority: 1 },
    ]) {
      await queue.addBulk([1, 2].map(() => ({ name: 'job', data: ++data, opts: options })));
    }
    const node = (jobId, children) => ({ name: 'job', queueName: name, data: ++data, opts: { jobId }, children });
    await open(new FlowProducer({ connection })).add(node('parent', [node('child')]));
    await add({ parent: { id: 'missing', queue: `bull:${name}` } }).catch(() => null);
    return Object.fromEntries((await queue.getJobs()).map((job) => [job.id, job.data]));
  },

  async addWithKey(name) {
    return (await queueOf(name).add('job', {}, { deduplication: { id: 'invoice-7' } })).id;
  },

  async bullOrder(name) {
    const queue = bullOf(name);
    for (const priority of [5, 1, 3, 3]) await queue.add({ priority }, { priority });
    for (const data of [1, 2]) await queue.add(data, { jobId: 'custom' });
    const later = await queue.add({ later: true }, { delay: 3_600_000 });
    const counts = await queue.getJobCounts();
    const results = collect(queue, 'completed', 5, (job, result) => [job.id, result]);
    queue.process(async (job) => job.data);
    await results;
    await later.promote();
    return [counts, await results, await later.finished()];
  },

  async bullDebounce(name) {
    const queue = bullOf(name);
    for (const data of [1, 2]) await queue.add(data, { debounce: { id: 'user:42' } });
  },

  async bullEvents(name) {
    const queue = bullOf(name);
    const finished = collect(queue, 'global:completed', 1, (id, result) => [id, result]);
    const failures = collect(queue, 'failed', 1, (job, error) => error.message);
    await Promise.all(Object.values(queue.registeredEvents));
    queue.process(async (job) => {
      if (job.attemptsMade === 0) throw new Error('declined');
      return { sum: 1.5 };
    });
    await queue.add({}, { attempts: 2, backoff: 10 });
    return [await failures, await finished];
  },

  async bullLimits(name) {
    const queue = bullOf(name, { limiter: { max: 1, duration: 30 } });
    const results = collect(queue, 'completed', 5, (job) => job.data.kind);
    await queue.addBulk([1, 2, 3].map(() => ({ data: { kind: 'limited' } })));
    await queue.add({ kind: 'repeated' }, { repeat: { every: 100, limit: 2 } });
    queue.process(async () => null);
    return (await results).sort();
  },
};

async function main() {
  const results = {};
  for (const name of names) {
    console.error(`running ${name}`);
    results[name] = await scenarios[name](name);
    await Promise.all(opened.splice(0).map((resource) => resource.close()));
  }
  process.stdout.write(JSON.stringify(results), () => process.exit(0));
}

main();

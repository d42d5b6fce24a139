// Tests `startBroker()` from the installed package. test_npm.py runs this file under Node and under Bun.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createRequire } from 'node:module';
import { createServer } from 'node:net';
import { after, beforeEach, test } from 'node:test';
import { startBroker } from 'onceover';

const HOUR = 3_600_000;
// These settings are meant for the program under test. The broker would refuse to start with them.
Object.assign(process.env, { HOST: 'app.invalid', TCP_PORT: 'none', HTTP_PORT: 'none' });
const broker = await startBroker();
beforeEach(() => broker.reset());
after(() => broker.stop());

const add = (deduplication, data = {}) => broker.add('q', 'job', data, { deduplication });

async function post(path, body) {
  const response = await fetch(broker.httpUrl + path, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
    body: JSON.stringify(body),
  });
  const result = await response.json();
  assert.equal(result.ok, true, result.error);
  return result;
}

test('require and import give the same function', () => {
  assert.equal(createRequire(import.meta.url)('onceover').startBroker, startBroker);
});

test('id, key and hash deduplicate until the TTL expires', async () => {
  const first = await add({ id: 'a', ttl: HOUR });
  assert.deepEqual(first, { outcome: 'created', decision: 'created', why: first.why, jobId: first.jobId });
  const second = await broker.add('q', 'job', {}, { dedup: { key: 'a' } });
  assert.deepEqual([second.outcome, second.decision, second.jobId], ['deduplicated', 'existing.key', first.jobId]);
  assert.match(second.why, /^Deduplicated/);
  await add({ hash: true }, { x: 1, y: 2 });
  assert.equal((await add({ hash: true }, { y: 2, x: 1 })).decision, 'existing.hash');
  await broker.advance('1h');
  assert.equal((await add({ id: 'a' })).outcome, 'created');
});

test('extend and replace return their decisions, including a rejection', async () => {
  const first = await add({ id: 'a', ttl: HOUR });
  assert.equal((await add({ id: 'a', ttl: 2 * HOUR, extend: true })).decision, 'extended');
  const replacing = await add({ id: 'a', ttl: HOUR, replace: true });
  assert.deepEqual([replacing.outcome, replacing.decision, replacing.replaced], ['created', 'replaced', first.jobId]);
  await post('/queues/q/jobs/pull', {});
  const rejected = await add({ id: 'a', ttl: HOUR, extend: true });
  assert.deepEqual([rejected.outcome, rejected.decision, rejected.jobId], ['rejected', 'rejected.extend', null]);
  assert.equal((await add({ id: 'a', keepLastIfActive: true })).outcome, 'deduplicated');
});

test('every job option reaches the job', async () => {
  const same = { priority: 3, timeout: HOUR, backoff: 7, lifo: true, removeOnComplete: true, removeOnFail: true };
  await broker.add('q', 'named', ['é'], { ...same, jobId: 'custom', delay: HOUR, attempts: 5 });
  const { job } = await post('/commands/GetJob', { id: 'custom' });
  assert.deepEqual(job, { ...job, ...same, name: 'named', data: ['é'], maxAttempts: 5, runAt: job.createdAt + HOUR });
});

test('advance takes milliseconds and the duration grammar', async () => {
  const before = Date.now();
  await broker.advance(HOUR);
  const now = await broker.advance('1 day 1,5h');
  assert.equal(Math.round((now.getTime() - before) / (HOUR / 2)), 53);
});

test('adds and keys return every page, and filter by queue', async () => {
  const keys = Array.from({ length: 1001 }, (_, n) => `key-${n}`);
  await post('/queues/many/jobs/bulk', { jobs: keys.map((uniqueKey) => ({ data: 1, uniqueKey })) });
  await add({ id: 'last' });
  assert.deepEqual((await broker.adds()).map((entry) => entry.deduplicationId), [...keys, 'last']);
  assert.deepEqual((await broker.keys()).map((entry) => entry.key), [...keys, 'last']);
  assert.deepEqual([(await broker.adds('q')).length, (await broker.keys('q')).length], [1, 1]);
  await broker.reset();
  assert.deepEqual([await broker.adds(), await broker.keys()], [[], []]);
});

test('idle names the queue that is busy', async () => {
  await broker.add('q', 'job');
  await broker.idle({ queue: 'other' });
  await assert.rejects(broker.idle({ timeout: '1ms' }), /q has 1 ready job/);
});

test('runFor runs each retry and each scheduled job, and jobs lists them', async () => {
  await broker.add('q', 'fails', { n: 1 }, { attempts: 3, backoff: { type: 'fixed', delay: 10 * HOUR } });
  await post('/crons', { name: 'tick', queue: 'q', repeatEvery: 7 * HOUR });
  let isDone = false;
  const worker = (async () => {
    while (!isDone) {
      const { job } = await post('/queues/q/jobs/pull', { timeout: 20 });
      if (job) await post(`/commands/${job.name === 'fails' ? 'FAIL' : 'ACK'}`, { id: job.id, ...(job.name === 'fails' ? { error: 'down' } : { result: 'ok' }) });
    }
  })();
  await broker.runFor('30h').finally(() => (isDone = true));
  await worker;
  const jobs = (await broker.jobs('q')).map(({ state, attempts, result, error }) => [state, attempts, result, error]);
  assert.deepEqual(jobs, [['failed', 3, null, 'down'], ...Array(4).fill(['completed', 1, 'ok', null])]);
});

test('faults apply the given number of times, and a dropped add is not repeated', async () => {
  await broker.fault('q', 'duplicate-add', 2);
  for (let n = 0; n < 3; n++) await broker.add('q', 'job');
  assert.equal((await broker.adds()).length, 5);
  await broker.fault('lost', 'drop-response');
  await assert.rejects(broker.add('lost', 'job'), /The request to .*\/queues\/lost\/jobs failed/);
  assert.deepEqual((await broker.adds('lost')).map((entry) => entry.fault), ['drop-response']);
});

test('bad input is rejected with its name, and adds no job', async () => {
  const cases = [
    [() => broker.advance('soon'), /Invalid duration 'soon'. Expected: a duration such as/],
    [() => broker.advance(-1), /Invalid duration -1/],
    [() => broker.advance(), /Invalid duration undefined/],
    [() => broker.advance('9999d'), /advanceMs must be/],
    [() => broker.idle(5000), /options must be an object/],
    [() => broker.idle({ timeoutMs: 1 }), /Unknown option 'timeoutMs'/],
    [() => broker.fault('q', 'explode'), /duplicate-add/],
    [() => broker.fault('q', 'redeliver', NaN), /count must be an integer/],
    [() => broker.add('q', { user: 1 }), /name must be a non-empty string/],
    [() => broker.add('', 'job'), /queue must be a non-empty string/],
    [() => broker.add('my queue', 'job'), /queue must be a name with only A-Z/],
    [() => broker.add('.', 'job'), /Cannot add to the queue '\.'/],
    [() => broker.add('..', 'job'), /Cannot add to the queue '\.\.'/],
    [() => broker.add('q', 'job', {}, { key: 'a' }), /'key' is a deduplication option/],
    [() => broker.add('q', 'job', {}, { dedup: { id: 'a' }, deduplication: { id: 'b' } }), /Set only one/],
    [() => add({ id: 'a', key: 'b' }), /Set only one/],
    [() => add({ id: 'a', tll: 1 }), /Unknown option 'tll' in deduplication/],
    [() => add({ id: 'a', ttl: NaN }), /deduplication.ttl must be a finite number/],
    [() => add({ id: 'a', ttl: '1h' }), /ttl must be a number/],
    [() => add({ ttl: HOUR }), /requires either hash: true or a custom key/],
    [() => broker.keys({ queue: 'q' }), /queue must be a non-empty string/],
    [() => broker.add('q', 'job', {}, { backoff: { type: 'fixed', dealy: 5 } }), /Unknown option 'dealy' in backoff/],
    [() => broker.add('q', 'job', {}, { backoff: { type: 'linear', delay: 5 } }), /backoff.type must be/],
    [() => broker.runFor('1h', { timeoutMs: 1 }), /Unknown option 'timeoutMs'/],
    [async () => broker.workerEnv(), /shiftDate: true/],
    [() => startBroker({ shiftDate: 'yes' }), /shiftDate must be true or false/],
    [() => startBroker({ prot: 1 }), /Unknown option 'prot'/],
    [() => startBroker({ port: 70_000 }), /port must be an integer from 0 to 65535/],
  ];
  for (const [call, expected] of cases) await assert.rejects(call, expected);
  assert.equal((await post('/commands/Count', { queue: 'q' })).count, 0);
});

test('a broker that cannot start says why', async () => {
  const taken = createServer();
  await new Promise((resolve) => taken.listen(0, '127.0.0.1', resolve));
  await assert.rejects(startBroker({ port: taken.address().port }), /exited with code 3:\n.*in use/s);
  taken.close();
  await assert.rejects(startBroker({ binary: './missing' }), /Cannot run .\/missing: the file does not exist/);
  await assert.rejects(startBroker({ binary: './never-ready', startTimeoutMs: 1 }), /not ready after 1ms/);
  await assert.rejects(startBroker({ args: ['--no-ui'] }), /needs the HTTP API/);
});

test('a second broker has its own data and token, and stop ends its process', async () => {
  const second = await startBroker({ env: { AUTH_TOKENS: 'secret' } });
  assert.equal(second.connection.token, 'secret');
  await second.add('q', 'job');
  assert.deepEqual(await broker.adds(), []);
  await Promise.all([second.stop(), second.stop()]);
  assert.throws(() => process.kill(second.pid, 0), { code: 'ESRCH' });
  await assert.rejects(second.adds(), /has been stopped/);
});

test('stop restores Date and the environment', async () => {
  const RealDate = Date;
  const [first, second] = [await startBroker({ shiftDate: true }), await startBroker({ shiftDate: true })];
  await assert.rejects(first.advance('1h'), /A newer broker has taken over Date/);
  await first.stop();
  Object.assign(process.env, second.workerEnv());
  const childTime = () => Number(execFileSync('node', ['-p', 'String(Date.now())'], { env: process.env }));
  const skipped = await second.advance('1d');
  assert.ok(childTime() >= skipped - HOUR);
  await second.stop();
  assert.ok(Date === RealDate && childTime() < skipped - HOUR);
});

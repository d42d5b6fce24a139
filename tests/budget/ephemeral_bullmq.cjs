// Usage: ephemeral_bullmq.cjs ONCEOVERD REDIS_SERVER STARTS RESETS JOBS. Prints lists of milliseconds as JSON, for ephemeral.py.
const assert = require('node:assert/strict');
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const { createServer } = require('node:net');
const { createInterface } = require('node:readline');
const { Queue } = require('../attach/npm/node_modules/bullmq6');

const [onceoverd, redisServer, ...counts] = process.argv.slice(2);
const [starts, resets, jobs] = counts.map(Number);

async function start(program, args, isReady) {
  const child = spawn(program, args, { env: { PATH: process.env.PATH, RUST_LOG: 'warn' } });
  for await (const line of createInterface(child.stdout)) if (isReady(line)) return { line, stop: () => (child.kill('SIGKILL'), once(child, 'exit')) };
  throw new Error(`${program} did not start`);
}

async function startOnceover() {
  const { line, stop } = await start(onceoverd, ['--ephemeral', '--json', '--exit-on-stdin-close', '--redis-port', '0'], () => true);
  const { redisUrl, httpUrl } = JSON.parse(line);
  return { port: Number(new URL(redisUrl).port), httpUrl, stop };
}

async function startRedis(port) {
  return { port, ...(await start(redisServer, ['--bind', '127.0.0.1', '--port', port, '--save', ''], (line) => line.includes('Ready to accept'))) };
}

async function freePort() {
  const probe = createServer().listen(0, '127.0.0.1');
  await once(probe, 'listening');
  const { port } = probe.address();
  await once(probe.close(), 'close');
  return port;
}

/** Returns the time until the server is ready, and until the add has returned. */
async function firstAdd(startServer) {
  const began = performance.now();
  const { port, stop } = await startServer();
  const ready = performance.now() - began;
  const queue = new Queue('bench', { connection: { host: '127.0.0.1', port } });
  await queue.add('job', {});
  const added = performance.now() - began;
  await queue.close();
  await stop();
  return { ready, added };
}

async function main() {
  const times = { onceover: [], redis: [], start: [], reset: [] };
  for (let round = 0; round < starts; round++) {
    const [{ ready, added }, port] = [await firstAdd(startOnceover), await freePort()];
    times.start.push(ready);
    times.onceover.push(added);
    times.redis.push((await firstAdd(() => startRedis(port))).added);
  }
  const { port, httpUrl, stop } = await startOnceover();
  const queue = new Queue('bench', { connection: { host: '127.0.0.1', port } });
  for (let round = 0; round < resets; round++) {
    await queue.addBulk(Array.from({ length: jobs }, (_, n) => ({ name: 'job', data: { n }, opts: { deduplication: { id: `key-${n}` } } })));
    assert.equal(await queue.count(), jobs);
    const began = performance.now();
    await (await fetch(`${httpUrl}/testing/reset`, { method: 'POST', headers: { 'Content-Type': 'application/json' }, body: '{}' })).json();
    times.reset.push(performance.now() - began);
    assert.equal(await queue.count(), 0);
  }
  await queue.close();
  await stop();
  console.log(JSON.stringify(times));
}

main();

// Plays scenarios side by side on an ephemeral broker, checks them after 45 minutes, lets another hour pass, and then follows the fixes.
// Prints each verdict with what really happened.
//
//   node play.js ONCEOVERD PORT HTTP_URL FIRST_SEED COUNT
'use strict';
const { execFile } = require('node:child_process');
const { once } = require('node:events');
const net = require('node:net');
const { judgeKeys, judgeQueue, judgeWork, snapshot } = require('./judge');
const { ENDINGS, MINUTE } = require('./scenario');
const { CHECK_AT, STEP, World } = require('./world');

const END_AT = CHECK_AT + 60 * MINUTE;
const DAY = 24 * 60 * MINUTE;
const FIX_ROUNDS = 4;
const FIX_TIME = 25 * MINUTE;
const [program, port, url, firstSeed, count] = process.argv.slice(2);
const environment = { ...process.env, NO_COLOR: '1' };

/** What a user does on reading each piece of advice. */
const ADVICE = [
  [/Start a worker|Check that|restart the worker|busy or hanging|raise the lock duration/, (world, now) => world.replaceWorker(now)],
  [/Add workers/, world => (world.concurrency = 30)],
  [/raise the limit/, (world, now) => world.driver.removeLimit().then(() => world.replaceWorker(now))],
  [/add the schedule again/, world => world.driver.addSchedule()],
];

let now = 0;

function run(file, args) {
  return new Promise(resolve => {
    execFile(file, args, { env: environment }, (error, out, said) => resolve({ code: error?.code ?? 0, out, said }));
  });
}

/** Uses a new connection each time, because the broker may close an idle one just as it is reused. */
async function post(route, body) {
  const headers = { 'content-type': 'application/json', connection: 'close' };
  const response = await fetch(`${url}/testing/${route}`, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

/** Forwards to the broker, but makes `CLIENT LIST` fail, as it does without the permission. */
async function startProxy() {
  const proxy = net.createServer(client => {
    const server = net.connect(port, '127.0.0.1').on('error', () => client.destroy());
    client.on('data', data => server.write(data.toString('latin1').replaceAll('CLIENT\r\n$4\r\nLIST', 'CLIENT\r\n$4\r\nHIDE'), 'latin1'));
    client.on('error', () => {}).on('close', () => server.destroy());
    server.pipe(client);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  return proxy;
}

async function playUntil(end, worlds, isDone = () => false) {
  for (let playing = worlds; now < end && playing.length; playing = playing.filter(world => !isDone(world))) {
    await post('clock', { advanceMs: STEP });
    now += STEP;
    await Promise.all(playing.map(world => world.step(now)));
  }
}

async function check(world, command) {
  if (world.scenario.trimsEvents) await world.driver.trimEvents();
  return run(program, [command, world.address, '--queue', world.name, '--check', '--json']);
}

/** Uses the broker's own address if it can, as a user does. */
function checkWork({ name, address, scenario }) {
  return run(program, ['check', scenario.hidesClients ? address : `127.0.0.1:${port}`, '--queue', name, '--json']);
}

function workResult(world) {
  const verdict = judgeWork(world);
  const rows = world.workCheck.out.split('\n').filter(Boolean).map(line => JSON.parse(line));
  const found = rows.map(row => row.code);
  const { isRight, said, ...rest } = result(world, 'check', verdict, world.workCheck);
  return { ...rest, found, isRight: isRight || found.includes(verdict.warning), said: said + rows.map(row => `${row.code}: ${row.problem}\n`).join('') };
}

async function runPrinted(command) {
  return run('sh', ['-c', `${command.replace('onceoverd', '"$0"')} --yes`, program]);
}

async function fixQueue(world) {
  const { out, said } = await check(world, 'queues');
  const { reason } = JSON.parse(out);
  world.result.said += `Later: ${reason}\n`;
  for (const command of said.match(/onceoverd remove .*/g) ?? []) await runPrinted(command);
  for (const [pattern, follow] of ADVICE) {
    if (pattern.test(reason)) await follow(world, now);
  }
}

/** Returns whether an add creates a job after the first fix of `why`. */
async function fixKey(world, identity) {
  const { fixes } = JSON.parse((await run(program, ['why', world.address, '--queue', world.name, identity, '--json'])).out);
  const fix = fixes.find(({ unblocks }) => unblocks);
  if (fix) {
    await runPrinted(fix.command);
    return Boolean(await world.driver.add({ label: 'after the fix', identity }));
  }
  // A job ID that a parent holds is freed by letting the parent run, which takes its turn like any other job.
  return fixes.length > 0 && (await runPrinted(fixes.at(-1).command)).code === 0;
}

function result(world, command, { truth, codes }, { code, out, said }) {
  const { seed, scenario } = world;
  const status = command === 'queues' ? JSON.parse(out || '{}').status : undefined;
  return { seed, command, truth, code, status, isRight: codes.includes(code), said, scenario };
}

async function main() {
  const startedAt = Math.floor(Date.now() / DAY) * DAY;
  await post('reset', { now: startedAt, frozen: true });
  Date.now = () => startedAt + now;
  const proxy = await startProxy();
  const worlds = Array.from({ length: Number(count) }, (_, index) => new World(Number(firstSeed) + index));
  for (const world of worlds) {
    const { library, hidesClients } = world.scenario;
    world.address = `${library === 'bunqueue' ? 'bunqueue' : 'redis'}://127.0.0.1:${hidesClients ? proxy.address().port : port}`;
    await world.open(Number(port));
    await world.step(0);
  }
  await playUntil(CHECK_AT, worlds);
  for (const world of worlds) {
    world.before = snapshot(world);
    if (world.scenario.trimsEvents) await world.driver.trimEvents();
    world.workCheck = await checkWork(world);
    // The other checks ask only whether jobs start.
    if (world.scenario.mishap in ENDINGS || world.scenario.identity === 'debounce') continue;
    [world.queueCheck, world.keyCheck] = await Promise.all([check(world, 'queues'), world.scenario.identity && check(world, 'keys')]);
  }
  const isDecided = world => !world.scenario.identity && !world.scenario.schedule && world.before.open.every(({ job }) => job.outcome);
  await playUntil(END_AT, worlds, isDecided);
  const results = [];
  let unfixed = [];
  for (const world of worlds) {
    results.push(workResult(world));
    if (!world.queueCheck) continue;
    world.verdict = judgeQueue(world, world.before);
    world.result = result(world, 'queues', world.verdict, world.queueCheck);
    results.push(world.result);
    if (world.verdict.isFixed) unfixed.push(world);
    if (!world.keyCheck) continue;
    const verdict = judgeKeys(world);
    results.push({ ...result(world, 'keys', verdict, world.keyCheck), isFixed: verdict.identity && (await fixKey(world, verdict.identity)) });
  }
  for (let round = 0; round < FIX_ROUNDS; round++) {
    for (const world of unfixed) await fixQueue(world);
    await playUntil(now + FIX_TIME, unfixed, world => world.verdict.isFixed());
    for (const world of unfixed) world.result.isFixed = world.verdict.isFixed();
    unfixed = unfixed.filter(world => !world.result.isFixed);
  }
  await Promise.all(worlds.map(world => world.driver.close()));
  proxy.close();
  process.stdout.write(JSON.stringify(results), () => process.exit(0));
}

main().catch(error => {
  console.error(error);
  process.exit(1);
});

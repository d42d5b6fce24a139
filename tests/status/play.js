// Usage: play.js ONCEOVERD FOLDER PORT FIRST COUNT. Plays the seeds in rounds on one broker, which is killed in every third round.
'use strict';
const { spawn } = require('node:child_process');
const { once } = require('node:events');
const Redis = require('ioredis');
const { World } = require('./world');

const [program, folder, port, first, count] = process.argv.slice(2);
const ROUND_SEEDS = 10;
const result = { wrong: [], statuses: {}, recovered: 0 };
let broker;

async function start() {
  const child = spawn(program, ['--data', folder, '--port', port, '--ui-port', '0']);
  broker = { child };
  let output = '';
  await new Promise((resolve, reject) => {
    const read = (text) => {
      output += text;
      [, broker.url, broker.token] = /(http:\/\/\S+?)\/#token=(\S+)\s/.exec(output) ?? [];
      if (broker.url && output.includes('listening on')) resolve();
    };
    child.stdout.on('data', read);
    child.stderr.on('data', read);
    child.on('exit', () => reject(new Error(output)));
  });
}

async function ask(request) {
  const headers = { 'Content-Type': 'application/json', Authorization: `Bearer ${broker.token}` };
  const response = await fetch(`${broker.url}/rpc`, { method: 'POST', headers, body: JSON.stringify(request) });
  if (!response.ok) throw new Error(await response.text());
  return response.json();
}

const filterOf = (worlds) => `queue:${worlds.map((world) => world.scenario.queue).join(',')}`;

/** Returns each logged add of the producer with its status. A crash loses the last of the adds before it. */
async function readStatuses(world) {
  const page = await ask({ type: 'adds', filter: `${filterOf([world])} status:* -client:scheduler`, limit: 100 });
  const rows = page.rows.reverse();
  const lost = world.adds.length - rows.length;
  if (lost < 0 || lost > (world.addsBeforeCrash ?? 0)) throw new Error(`seed ${world.seed}: ${rows.length} of ${world.adds.length} adds`);
  const adds = world.adds.toSpliced((world.addsBeforeCrash ?? 0) - lost, lost);
  return adds.map((add, index) => ({ add, status: rows[index].status, time: world.clock }));
}

async function judge(world) {
  const early = await readStatuses(world);
  await world.drain();
  const late = await readStatuses(world);
  const hasCrashed = world.addsBeforeCrash !== undefined;
  for (const { add, status, time } of [...early, ...late]) {
    result.statuses[status] = (result.statuses[status] ?? 0) + 1;
    const truth = world.truth(add, time);
    if (status !== truth && !(hasCrashed && status === 'unknown')) {
      world.fault ??= `the add at ${add.at} was ${truth} at ${time}, not ${status}`;
    }
  }
  const isKnown = (add) => late.some((row) => row.add === add && row.status !== 'unknown');
  const newestMissing = (key) => world.adds.findLast((add) => add.key === key && world.truth(add, world.clock) === 'not-run');
  world.missing = world.keys.map(newestMissing).filter(isKnown);
}

/** Confirms two previews of the same work, with its keys freed in between, so that only the add log can prevent a second run. */
async function recover(worlds) {
  const each = (step) => Promise.all(worlds.map(step));
  const runsBefore = worlds.map((world) => world.runs.length);
  const adds = { filter: filterOf(worlds), chip: 'notRun' };
  await each((world) => world.freeKeys());
  const previews = [await ask({ type: 'replayAddsPreview', adds }), await ask({ type: 'replayAddsPreview', adds })];
  for (const { plan } of previews) {
    await ask({ type: 'replayAdds', adds, plan });
    await each((world) => world.drain());
    await each((world) => world.freeKeys());
  }
  const payloads = (list) => String(list.map(({ key, value }) => `${key}=${value}`).sort());
  worlds.forEach((world, index) => {
    const received = payloads(world.runs.slice(runsBefore[index]));
    if (received !== payloads(world.missing)) world.fault ??= `recovered [${received}] instead of [${payloads(world.missing)}]`;
    result.recovered += world.missing.length;
  });
}

async function playRound(seeds, redis) {
  const worlds = seeds.map((seed) => new World(seed, redis));
  const each = (step) => Promise.all(worlds.map(step));
  await each((world) => world.play(12));
  if (Math.floor(seeds[0] / ROUND_SEEDS) % 3 === 1) {
    // A pause lets the broker save the log, so that the gap falls within each program.
    await new Promise((resolve) => setTimeout(resolve, 1000));
    await each((world) => world.play(4));
    // A bunqueue worker loses its jobs with its connection.
    await each((world) => world.driver.reconnect && world.finishActive());
    broker.child.kill('SIGKILL');
    await once(broker.child, 'exit');
    await start();
    for (const world of worlds) {
      world.addsBeforeCrash = world.adds.length;
      world.driver.reconnect?.();
    }
  }
  await each((world) => world.play(12));
  await each(judge);
  await recover(worlds);
  await each((world) => world.driver.close());
  result.wrong.push(...worlds.filter((world) => world.fault).map((world) => `seed ${world.seed}: ${world.fault}\n  ${world.describe()}`));
}

async function main() {
  process.on('exit', () => broker.child.kill('SIGKILL'));
  await start();
  const redis = new Redis({ host: '127.0.0.1', port: Number(port), maxRetriesPerRequest: null, retryStrategy: () => 100 });
  redis.on('error', () => {});
  const seeds = Array.from({ length: Number(count) }, (_, index) => Number(first) + index);
  while (seeds.length > 0) await playRound(seeds.splice(0, ROUND_SEEDS), redis);
  process.stdout.write(JSON.stringify(result), () => process.exit());
}

void main();

// Times awaited adds in rounds. Each line on stdin starts a round, which prints its wall and CPU time per add, in microseconds.
const { createInterface } = require('node:readline');
const { queue } = require('../frameworks/run/open.cjs');

async function main() {
  for await (const line of createInterface({ input: process.stdin })) {
    const adds = Number(line);
    const cpu = process.cpuUsage();
    const start = performance.now();
    for (let user = 0; user < adds; user++) await queue.add('welcome', { user });
    const { user, system } = process.cpuUsage(cpu);
    console.log(`${((performance.now() - start) * 1000) / adds} ${(user + system) / adds}`);
  }
  process.exit(0);
}

main();

// The official npm client, as published, under Bun, against a running broker: ids and keys, and every method it offers.
//
//     bun test_npm.ts PORT
//
// test_npm.py starts this program. It prints the names of its checks, then reads one name per line, runs that check, and prints
// null or the error. All output is JSON. The last check fails when a method of `Queue`, `Worker`, `QueueEvents` or `Job` is not
// used by any other, so that a new version of the client cannot bring one unnoticed.
import './keys';
import './job_options';
import './queue_methods';
import './job_methods';
import './worker_methods';
import './schedulers';
import './limits';
import './flows';
import { checks, holders, same, unused } from './client';

// The source of each check that this process has not run.
const pending = new Map(Object.entries(checks).map(([name, check]) => [name, String(check)]));

async function run(name: string): Promise<void> {
  pending.delete(name);
  try {
    await checks[name]!();
  } finally {
    await Promise.all(holders.splice(0).map((worker) => worker.close(true)));
  }
}

// Other processes may have run some checks, so this one runs what it needs.
checks['every public method, getter and field was used'] = async () => {
  // The members of a job are known only from the jobs that checks have seen.
  for (const [name, source] of pending) if (source.includes('spiedJob')) await run(name);
  for (let names = unused(); names.length > 0 && pending.size > 0; names = unused()) {
    const mentions = (source: string) => names.filter((name) => source.includes(name.slice(name.indexOf('.')))).length;
    const [best] = [...pending].sort(([, one], [, other]) => mentions(other) - mentions(one));
    await run(best![0]);
  }
  same(unused(), []);
};

const print = (value: unknown) => process.stdout.write(`${JSON.stringify(value)}\n`);
console.log = console.error;
print(Object.keys(checks));
for await (const name of console) {
  if (name) print(await run(name).then(() => null, (error: Error) => `${error}\n${error?.stack}`));
}
process.exit(0);

// Mixes plain adds with adds that wait more than once, before the connection is ready.
const { executionAsyncId } = require('node:async_hooks');
const { setImmediate } = require('node:timers/promises');
const { queue } = require('./open.cjs');

async function main() {
  const adds = [queue.add('early', {})];
  adds.push(queue.addBulk([{ name: 'bulk', data: {} }]));
  if (process.env.LIBRARY !== 'bullmq6') adds.push(queue.add('repeated', {}, { repeat: { every: 60_000 } }));
  const method = queue.addJob ? 'addJob' : 'isReady';
  queue[method] = (...args) => setImmediate().then(() => queue[method](...args));
  adds.push(queue.add('patched', {}));
  delete queue[method];
  adds.push(queue.add('late', {}));
  await Promise.all(adds);
  await queue.add('alone', {});
  // A promise has an async ID only while promise hooks are on.
  await setImmediate();
  console.log(`async ID ${executionAsyncId()}`);
  process.exit(0);
}

main();

// The search that every runner runs: a job starts before its row is saved.
const assert = require('node:assert/strict');

/** `add` is in the test's own file, whose line numbers the runner may have changed. */
module.exports = async function race(broker, bullmq, add, site) {
  const search = (isFixed) =>
    broker.explore(bullmq, async (run) => {
      let [isSaved, seen] = [isFixed];
      const queue = new bullmq.Queue('rows', { connection: broker.redis });
      const worker = new bullmq.Worker('rows', async () => (seen = isSaved), { connection: broker.redis });
      run.after(() => Promise.all([worker.close(), queue.close()]));
      await add(queue);
      isSaved = true;
      await run.settle();
      assert.ok(seen);
    });
  await assert.rejects(search(false), { message: new RegExp(`only: '${site}#1=active'`) });
  assert.equal((await search(true)).orders, 3);
};

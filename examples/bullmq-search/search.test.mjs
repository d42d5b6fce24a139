// With BUG=1, this test runs the program as it was before the fix, and explore() finds the order in which it loses an edit.
import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import * as bullmq from 'bullmq';
import { startBroker } from 'onceover';
import { startSearch } from './search.mjs';

const broker = await startBroker();
after(() => broker.stop());

test('the index has the last edit', async () => {
  await broker.explore(bullmq, async (run) => {
    const search = startSearch(broker.redis, { keepLastIfActive: !process.env.BUG });
    run.after(() => search.close());

    await search.save(7, 'draft');
    await search.save(7, 'final');
    await run.settle();

    assert.equal(search.index.get(7), 'final');
  });
});

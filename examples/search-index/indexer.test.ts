import { afterAll, beforeEach, expect, test } from 'bun:test';
import { Queue } from 'bunqueue/client';
import { startBroker } from 'onceover';
import { documentEdited, QUEUE, startIndexer, type Document } from './indexer';

const broker = await startBroker();
const queue = new Queue<Document>(QUEUE, { connection: broker.connection });

let updates: string[] = [];
const indexer = startIndexer({ update: (document) => updates.push(document.text) }, broker.connection);

beforeEach(async () => {
  await broker.reset();
  updates = [];
});

afterAll(async () => {
  await indexer.close();
  queue.close();
  await broker.stop();
});

/** Skips ahead, and lets the indexer run the jobs that became due. */
async function wait(duration: string): Promise<void> {
  await broker.advance(duration);
  await broker.idle();
}

test('a burst of edits causes one update with the last text', async () => {
  for (const text of ['H', 'Hel', 'Hello']) {
    await documentEdited(queue, { id: 'doc-1', text });
    await wait('2m');
  }
  // The first edit is six minutes old, but the last one is only two.
  expect(updates).toEqual([]);

  await wait('3m');
  expect(updates).toEqual(['Hello']);
  expect((await broker.adds()).map((add) => add.decision)).toEqual(['created', 'replaced', 'replaced']);
});

test('an edit after the update causes another one', async () => {
  await documentEdited(queue, { id: 'doc-1', text: 'Draft' });
  await wait('5m');
  await documentEdited(queue, { id: 'doc-1', text: 'Final' });
  await wait('5m');

  expect(updates).toEqual(['Draft', 'Final']);
});

test('editing one document does not postpone another', async () => {
  await documentEdited(queue, { id: 'doc-1', text: 'First' });
  await wait('3m');
  await documentEdited(queue, { id: 'doc-2', text: 'Second' });
  await wait('3m');

  expect(updates).toEqual(['First']);
});

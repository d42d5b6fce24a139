// Keeps a search index up to date. Edits of one document share a job, which reads the latest text when it starts.
import { Queue, Worker } from 'bullmq';

/**
 * @param {import('bullmq').ConnectionOptions} connection
 * @param {{ keepLastIfActive: boolean }} options Without this option, an edit is lost if its document is being indexed.
 */
export function startSearch(connection, { keepLastIfActive }) {
  /** @type {Map<number, string>} */
  const documents = new Map();
  /** @type {Map<number, string | undefined>} */
  const index = new Map();
  const queue = new Queue('search', { connection });
  const worker = new Worker('search', async ({ data }) => void index.set(data.id, documents.get(data.id)), { connection });

  return {
    index,
    /** @type {(id: number, text: string) => Promise<void>} */
    async save(id, text) {
      documents.set(id, text);
      await queue.add('index', { id }, { deduplication: { id: `doc-${id}`, keepLastIfActive } });
    },
    async close() {
      await worker.close();
      await queue.close();
    },
  };
}

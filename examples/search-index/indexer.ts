// A debounced search index. Each edit replaces the document's delayed job, so a burst of edits causes one update with the last text.
import { Worker, type ConnectionOptions, type Queue } from 'bunqueue/client';

export interface Document {
  id: string;
  text: string;
}

export interface SearchIndex {
  update(document: Document): void;
}

export const QUEUE = 'search-index';
const QUIET_PERIOD_MS = 5 * 60 * 1000;

/** Schedules an update for when the document has not been edited for five minutes. */
export async function documentEdited(queue: Queue<Document>, document: Document): Promise<void> {
  const deduplication = { id: document.id, ttl: QUIET_PERIOD_MS, replace: true };
  await queue.add('reindex', document, { delay: QUIET_PERIOD_MS, deduplication });
}

export function startIndexer(index: SearchIndex, connection: ConnectionOptions): Worker<Document> {
  return new Worker<Document>(QUEUE, async (job) => index.update(job.data), { connection });
}

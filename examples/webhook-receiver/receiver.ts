// A webhook receiver that is safe against retries. A sender repeats an event until it gets a 2xx response, so the same event can
// arrive many times. The event's ID is the deduplication key, and the key is held for longer than the sender keeps retrying.
import type { Queue } from 'bunqueue/client';

export interface WebhookEvent {
  id: string;
  type: string;
}

/** The sender retries for three days. Without a TTL, the key would be released as soon as the job finishes. */
const KEY_TTL_MS = 4 * 24 * 60 * 60 * 1000;

/** Returns a request handler for `Bun.serve`. A real receiver must also verify the sender's signature. */
export function createReceiver(queue: Queue<WebhookEvent>): (request: Request) => Promise<Response> {
  return async (request) => {
    const event: unknown = await request.json().catch(() => null);
    if (!isEvent(event)) return new Response('The body must be a JSON object with an id and a type.', { status: 400 });
    try {
      await queue.add(event.type, event, { deduplication: { id: event.id, ttl: KEY_TTL_MS } });
    } catch {
      // The job may or may not exist. Either way, the key makes the sender's next attempt safe.
      return new Response('The queue is unavailable. Try again later.', { status: 503 });
    }
    return new Response(null, { status: 202 });
  };
}

function isEvent(value: unknown): value is WebhookEvent {
  const { id, type } = (value ?? {}) as Partial<WebhookEvent>;
  return typeof id === 'string' && id !== '' && typeof type === 'string' && type !== '';
}

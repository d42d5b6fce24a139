// Calls the broker's HTTP API. Uses `node:http`, because the tests that use this package often replace `fetch` with a mock.
import { request } from 'node:http';

/** The fields that every response has. */
export interface Response {
  ok: boolean;
  error?: string;
}

/** Sends a GET request, or a POST request if there is a JSON body. Returns the response's body whatever its status. */
export function send<T>(url: string, token: string | undefined, body?: string): Promise<Response & T> {
  const headers = { 'Content-Type': 'application/json', ...(token && { Authorization: `Bearer ${token}` }) };
  return new Promise((resolve, reject) => {
    // Each request has its own connection. On a reused one, a runtime may silently repeat an add whose response was dropped.
    const outgoing = request(url, { method: body === undefined ? 'GET' : 'POST', headers, agent: false }, (incoming) => {
      let text = '';
      incoming.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
      incoming.on('error', reject);
      incoming.on('end', () => {
        try {
          resolve(JSON.parse(text) as Response & T);
        } catch {
          reject(new Error(`status ${incoming.statusCode} ${text.slice(0, 200)}`.trim()));
        }
      });
    });
    outgoing.on('error', reject);
    outgoing.end(body);
  });
}

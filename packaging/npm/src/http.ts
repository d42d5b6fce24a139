// Calls the broker's HTTP API over a plain socket, because tests often replace `fetch` and `node:http` with mocks that block the network.
import { connect } from 'node:net';

/** The fields that every response has. */
export interface Response {
  ok: boolean;
  error?: string;
}

/** Sends a GET request, or a POST request if there is a JSON body. Returns the response's body whatever its status. */
export function send<T>(url: string, token: string | undefined, body?: string): Promise<Response & T> {
  const { host, hostname, port, pathname, search } = new URL(url);
  const head = [
    // HTTP servers skip an empty line here. Mocks that inspect sockets take it for another protocol, and leave the connection alone.
    '',
    // With HTTP/1.0, the response is not chunked, and ends when the connection closes.
    `${body === undefined ? 'GET' : 'POST'} ${pathname}${search} HTTP/1.0`,
    `Host: ${host}`,
    'Content-Type: application/json',
    `Content-Length: ${Buffer.byteLength(body ?? '')}`,
    ...(token ? [`Authorization: Bearer ${token}`] : []),
  ];
  return new Promise((resolve, reject) => {
    let text = '';
    const socket = connect({ host: hostname.replace(/^\[|\]$/g, ''), port: Number(port) });
    socket.write(`${head.join('\r\n')}\r\n\r\n${body ?? ''}`);
    socket.setEncoding('utf8').on('data', (chunk: string) => (text += chunk));
    // A server that refuses a body may reset the connection after its response.
    socket.on('error', (error) => text || reject(error));
    socket.on('close', () => {
      const content = text.slice(text.indexOf('\r\n\r\n') + 4);
      try {
        resolve(JSON.parse(content) as Response & T);
      } catch {
        reject(new Error(text ? `status ${text.split(' ', 2)[1]} ${content.slice(0, 200)}`.trim() : 'socket hang up'));
      }
    });
  });
}

import { send, type Response } from './http.js';
import type { BrokerProcess } from './process.js';

/** The HTTP API of one broker. */
export class Api {
  constructor(
    private readonly child: BrokerProcess,
    private readonly url: string,
    private readonly token: string | undefined,
  ) {}

  assertRunning(): void {
    this.child.assertRunning();
  }

  /** Returns the response, even if it reports an error. */
  async send<T>(path: string, body?: object): Promise<Response & T> {
    this.child.assertRunning();
    const json = body && JSON.stringify(body);
    try {
      return await send<T>(this.url + path, this.token, json);
    } catch (cause) {
      this.child.assertRunning();
      throw new Error(`The request to ${this.url}${path} failed: ${(cause as Error).message}`, { cause });
    }
  }

  /** Returns a successful response, or throws the broker's error. */
  async call<T>(path: string, body?: object): Promise<T> {
    const response = await this.send<T>(path, body);
    if (!response.ok) throw new Error(response.error);
    return response;
  }
}

// Starts and stops the `onceoverd` process behind `startBroker()`.
import { spawn, type ChildProcessWithoutNullStreams } from 'node:child_process';
import { packagedBinary, spawnError } from './binary.js';
import type { BrokerOptions } from './types.js';

/** The variables that the broker inherits. Others, such as `HOST` and `HTTP_PORT`, are meant for the program under test. */
const INHERITED = ['PATH', 'TZ', 'TZDIR', 'LD_LIBRARY_PATH', 'SystemRoot'];
const START_TIMEOUT_MS = 30_000;
const STOP_TIMEOUT_MS = 10_000;
const LOG_TAIL_LENGTH = 4_000;

/** The line that `onceoverd --json` prints when it is ready. */
export interface Ready {
  host: string;
  port: number;
  httpUrl: string;
  uiUrl: string;
  redisUrl: string;
}

export class BrokerProcess {
  readonly #child: ChildProcessWithoutNullStreams;
  /** Resolves when the process has ended, with an error that says how. */
  readonly #ended: Promise<Error>;
  #endError: Error | undefined;
  #isStopping = false;
  #log = '';

  constructor({ port, uiPort, args = [], env, binary = process.env.ONCEOVERD || packagedBinary() }: BrokerOptions) {
    // The operating system closes the stdin pipe however this process ends, so the broker cannot outlive it.
    const flags = ['--ephemeral', '--json', '--exit-on-stdin-close', '--redis-port', '0'];
    if (port !== undefined) flags.push('--port', String(port));
    if (uiPort !== undefined) flags.push('--ui-port', String(uiPort));
    const inherited = Object.fromEntries(INHERITED.filter((name) => process.env[name]).map((name) => [name, process.env[name]]));
    const child = spawn(binary, [...flags, ...args], { env: { RUST_LOG: 'warn', ...inherited, ...env }, windowsHide: true });
    this.#child = child;
    this.#ended = new Promise<Error>((resolve) => {
      child.on('error', (error) => resolve(spawnError(binary, error)));
      child.on('close', (code, signal) => {
        const how = signal ? `was killed by ${signal}` : `exited with code ${code}`;
        resolve(new Error(this.#withLog(`onceoverd ${how}`)));
      });
    }).then((error) => (this.#endError = error));
    child.stdin?.on('error', () => {});
    child.stderr?.setEncoding('utf8').on('data', (text: string) => (this.#log = (this.#log + text).slice(-LOG_TAIL_LENGTH)));
  }

  get pid(): number {
    return this.#child.pid as number;
  }

  /** Waits until the broker accepts connections. If it does not, ends the process and throws. */
  async ready(timeoutMs: number = START_TIMEOUT_MS): Promise<Ready> {
    let timer: NodeJS.Timeout | undefined;
    const timeout = new Promise<Error>((resolve) => {
      timer = setTimeout(() => resolve(new Error(this.#withLog(`onceoverd was not ready after ${timeoutMs}ms`))), timeoutMs);
    });
    const result = await Promise.race([this.#firstLine().then(parseReady), this.#ended, timeout]);
    clearTimeout(timer);
    if (result instanceof Error) {
      if (this.#child.pid !== undefined) this.#child.kill('SIGKILL');
      throw new Error(`Cannot start the broker. ${result.message}`, { cause: result.cause });
    }
    this.#keepParentAlive(false);
    return result;
  }

  /** Throws if the broker was stopped or has crashed. */
  assertRunning(): void {
    if (this.#isStopping) throw new Error('The broker has been stopped. Call startBroker() to start a new one.');
    if (this.#endError) throw new Error(`The broker is not running. ${this.#endError.message}`);
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    if (this.#endError) return;
    this.#keepParentAlive(true);
    // Unlike a signal, this also gives a clean shutdown on Windows.
    this.#child.stdin.destroy();
    const timer = setTimeout(() => this.#child.kill('SIGKILL'), STOP_TIMEOUT_MS);
    await this.#ended;
    clearTimeout(timer);
  }

  #firstLine(): Promise<string> {
    return new Promise((resolve) => {
      let output = '';
      this.#child.stdout?.setEncoding('utf8').on('data', (text: string) => {
        output += text;
        if (output.includes('\n')) resolve(output.slice(0, output.indexOf('\n')));
      });
    });
  }

  /** Sets whether the broker keeps this process from exiting. It normally does not, so a missing `stop()` cannot hang a test run. */
  #keepParentAlive(isKept: boolean): void {
    const { stdin, stdout, stderr } = this.#child;
    for (const handle of [this.#child, stdin, stdout, stderr] as { ref?(): void; unref?(): void }[]) {
      handle[isKept ? 'ref' : 'unref']?.();
    }
  }

  #withLog(message: string): string {
    const log = this.#log.trim();
    return log ? `${message}:\n${log}` : `${message}.`;
  }
}

function parseReady(line: string): Ready | Error {
  try {
    const ready = JSON.parse(line) as Ready;
    return ready.httpUrl ? ready : new Error('startBroker() needs the HTTP API. Remove --no-ui from args.');
  } catch {
    return new Error(`onceoverd printed ${JSON.stringify(line)} instead of its address.`);
  }
}

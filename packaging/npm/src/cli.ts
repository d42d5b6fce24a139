#!/usr/bin/env node
// The `onceover` command. Runs `onceoverd` with the same arguments and streams, and passes on signals and the exit code.
import { spawn, type ChildProcess } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { constants } from 'node:os';
import { packagedBinary, spawnError } from './binary.js';

const IS_WINDOWS = process.platform === 'win32';
const SIGNALS: NodeJS.Signals[] = IS_WINDOWS ? ['SIGINT', 'SIGBREAK'] : ['SIGINT', 'SIGTERM', 'SIGHUP', 'SIGQUIT'];
const NPX_CHECK_INTERVAL_MS = 250;

/**
 * Stops the child if this process is killed with SIGKILL, which cannot be forwarded. A shell waits for the end of a pipe from this
 * process. `--exit-on-stdin-close` would not do, because commands such as `mcp` read stdin. On Windows, Node ends its children itself.
 */
function stopWithThisProcess(child: ChildProcess): void {
  const watchdog = spawn('/bin/sh', ['-c', `read -r line; kill ${child.pid}`], { stdio: ['pipe', 'ignore', 'ignore'] });
  // A system without a shell can still run the broker.
  watchdog.on('error', () => {});
  child.prependListener('exit', () => watchdog.kill('SIGKILL'));
}

/** Returns the process's parent. On Linux, looks past `sh -c`, which npx uses and which does not forward signals. */
function launcher(): number {
  try {
    const [, name, grandparent] = /\((.*)\) \S (\d+)/s.exec(readFileSync(`/proc/${process.ppid}/stat`, 'utf8')) ?? [];
    return name === 'sh' ? Number(grandparent) : process.ppid;
  } catch {
    return process.ppid;
  }
}

/** Stops the child when npx has exited, which leaves this process with another parent. */
function stopWithNpx(child: ChildProcess, npx: number): void {
  const timer = setInterval(() => {
    if (launcher() === npx) return;
    clearInterval(timer);
    child.kill();
  }, NPX_CHECK_INTERVAL_MS);
}

function exitLikeChild(code: number | null, signal: NodeJS.Signals | null): never {
  if (signal) {
    process.removeAllListeners(signal);
    process.kill(process.pid, signal);
  }
  // Node ignores some signals, such as SIGPIPE. Shells report those as 128 plus the number.
  process.exit(signal ? 128 + constants.signals[signal] : code);
}

function fail(error: unknown): never {
  console.error(`onceover: ${error instanceof Error ? error.message : String(error)}`);
  process.exit(1);
}

function main(): void {
  const npx = process.env.npm_command === 'exec' ? launcher() : undefined;
  const binary = packagedBinary();
  // A Windows console signals the child itself, and `kill` there would end it without a clean shutdown.
  for (const signal of SIGNALS) process.on(signal, () => IS_WINDOWS || child.kill(signal));
  const child = spawn(binary, process.argv.slice(2), { stdio: 'inherit' });
  child.on('error', (error) => fail(spawnError(binary, error)));
  child.on('exit', exitLikeChild);
  if (IS_WINDOWS || child.pid === undefined) return;
  stopWithThisProcess(child);
  if (npx !== undefined) stopWithNpx(child, npx);
}

try {
  main();
} catch (error) {
  fail(error);
}

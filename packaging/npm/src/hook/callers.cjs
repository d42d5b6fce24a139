// Finds the lines of the program that are calling, with source maps applied.
'use strict';
const { readFileSync } = require('node:fs');
const { SourceMap } = require('node:module');
const { isAbsolute, relative, resolve, sep } = require('node:path');
const { fileURLToPath, pathToFileURL } = require('node:url');
const { attempt, settings } = require('./run.cjs');
const { isDependency, userFrames } = require('./shared.cjs');

const NativeError = Error;
const IS_BUN = 'bun' in process.versions;
const CALLERS_MAX = 5;
const STACK_FRAMES_MAX = 30;
const STACKS_BYTES_MAX = 20_000_000;
const STACK_NODE_BYTES = 200;
const PATH_LENGTH_MAX = 500;

/** @typedef {Map<unknown, StackNode> & { site?: string }} StackNode */

/**
 * The known stacks, as a tree with a level for each frame's file and position, or one level for a stack's text.
 * @type {StackNode}
 */
const stacks = new Map();
let stacksBytes = 0;
/**
 * In Bun, a capture is fastest into an object that already has a stack. In Node, a new error is faster.
 * @type {{ stack?: any }}
 */
const holder = {};
/** @type {Map<string, { map: import('node:module').SourceMap, base: URL } | undefined>} */
const sourceMaps = new Map();

/**
 * @param {StackNode} node
 * @param {unknown} key
 */
function childOf(node, key) {
  let child = node.get(key);
  if (!child) {
    child = new Map();
    node.set(key, child);
    stacksBytes += STACK_NODE_BYTES + (typeof key === 'string' ? key.length : 0);
  }
  return child;
}

/**
 * Identifies a stack, which costs far less than formatting it.
 * @param {Error} _error
 * @param {NodeJS.CallSite[]} frames
 */
function findStack(_error, frames) {
  let node = stacks;
  // The first frame is the hook's own.
  for (let index = 1; index < frames.length; index++) {
    const frame = /** @type {NodeJS.CallSite} */ (frames[index]);
    const file = frame.getFileName();
    // The position is cheaper than the line.
    if (!file?.startsWith('node:')) node = childOf(childOf(node, file), frame.getPosition());
  }
  return node;
}

/**
 * Uses the program's formatter, in which tools such as tsx and Jest apply their source maps. If its output is not a stack trace, uses the
 * runtime's own.
 * @param {Function} callee
 */
function readFrames(callee) {
  const read = () => {
    const error = new Error();
    Error.captureStackTrace(error, callee);
    return userFrames(String(error.stack));
  };
  const frames = attempt(read);
  if (frames?.length) return frames;
  const formatter = Error.prepareStackTrace;
  try {
    setFormatter(undefined);
    return read();
  } finally {
    setFormatter(formatter);
  }
}

/** @param {number} limit */
function setStackLimit(limit) {
  try {
    Error.stackTraceLimit = limit;
  } catch {
    // The program has frozen `Error`. `Reflect.set` would not throw, but is much slower.
  }
}

/** @param {any} formatter */
function setFormatter(formatter) {
  try {
    Error.prepareStackTrace = formatter;
  } catch {
    // The program has frozen `Error`.
  }
}

/** @param {string} path */
function readSourceMap(path) {
  try {
    const link = [...readFileSync(path, 'utf8').matchAll(/^\/\/# sourceMappingURL=(.+)$/gm)].at(-1)?.[1];
    if (!link) return undefined;
    const isInline = link.startsWith('data:');
    const url = new URL(isInline ? '' : link, pathToFileURL(path));
    const payload = JSON.parse(
      String(isInline ? Buffer.from(link.slice(link.indexOf(',') + 1), 'base64') : readFileSync(url)),
    );
    return {
      map: new SourceMap(payload),
      base: new URL(payload.sourceRoot ? payload.sourceRoot.replace(/\/?$/, '/') : '', url),
    };
  } catch {
    return undefined;
  }
}

/**
 * Maps a frame of compiled code. `--enable-source-maps` would do that too, but it changes the program's own stack traces.
 * @param {{ path: string, line: number, column: number }} frame
 * @returns {{ path: string, line: number }}
 */
function toSource(frame) {
  if (!sourceMaps.has(frame.path)) sourceMaps.set(frame.path, readSourceMap(frame.path));
  const { map, base } = sourceMaps.get(frame.path) ?? {};
  const entry = map?.findEntry(frame.line - 1, frame.column - 1);
  if (!entry || !('originalSource' in entry) || !entry.originalSource || entry.generatedLine !== frame.line - 1)
    return frame;
  const url = new URL(entry.originalSource, base);
  // Bundlers use URLs such as webpack://app/src/main.ts.
  const path = url.protocol === 'file:' ? fileURLToPath(url) : resolve(settings.root, `./${decodeURI(url.pathname)}`);
  return { path, line: entry.originalLine + 1 };
}

/** @param {string} path */
function displayPath(path) {
  const inside = relative(settings.root, path);
  const shown = inside.startsWith(`..${sep}`) || isAbsolute(inside) ? path : inside;
  return shown.replaceAll(sep, '/').slice(-PATH_LENGTH_MAX);
}

/** @param {Function} callee */
function describe(callee) {
  const frames = readFrames(callee).map(toSource);
  const distinct = new Map(frames.map((frame) => [`${frame.path}:${frame.line}`, frame]));
  const own = [...distinct.values()].filter(({ path }) => !isDependency(path)).slice(0, CALLERS_MAX);
  const callers = own.map(({ path, line }) => ({ file: displayPath(path), line }));
  return JSON.stringify({ run: settings.run, callers });
}

/**
 * @param {StackNode | string} stack Node also returns text if the program prevents changes to its formatter.
 * @param {Function} callee The running function whose stack this is.
 */
function siteOf(stack, callee) {
  const node = typeof stack === 'string' ? childOf(stacks, stack) : stack;
  if (stacksBytes > STACKS_BYTES_MAX) {
    stacks.clear();
    stacksBytes = 0;
  }
  node.site ??= describe(callee);
  return node.site;
}

/** Sets up `Error` for a capture, and returns the program's settings. */
function beginCapture() {
  const program = { limit: Error.stackTraceLimit, formatter: Error.prepareStackTrace };
  setStackLimit(STACK_FRAMES_MAX);
  // Bun formats every stack, so there the text is the cheapest key.
  setFormatter(IS_BUN ? undefined : findStack);
  return program;
}

/**
 * Restores the program's formatter, and describes the captured stack.
 * @param {ReturnType<typeof beginCapture>} program
 * @param {Function} callee
 * @param {typeof holder} captured
 */
function endCapture({ limit, formatter }, callee, captured) {
  try {
    let stack;
    try {
      stack = captured.stack;
    } finally {
      setFormatter(formatter);
    }
    return siteOf(stack, callee);
  } catch {
    return JSON.stringify({ run: settings.run });
  } finally {
    // Makes room for the frames of the method and of its handler.
    setStackLimit(limit > 0 ? limit + 2 : limit);
  }
}

/**
 * Makes a method that describes its callers, as the JSON that the broker reads. It captures the stack itself and does little else,
 * because a capture takes longer with each frame and with each variable in a frame.
 * @param {(target: any, args: any[], site: string) => unknown} handle
 * @returns {(this: any, ...args: any[]) => unknown}
 */
function withCallSite(handle) {
  return function method(...args) {
    const program = beginCapture();
    try {
      const captured = IS_BUN ? holder : new NativeError();
      if (IS_BUN) NativeError.captureStackTrace(holder, method);
      return handle(this, args, endCapture(program, method, captured));
    } finally {
      // The formatter is still ours if the stack overflowed during the capture.
      setFormatter(program.formatter);
      setStackLimit(program.limit);
    }
  };
}

module.exports = { IS_BUN, setStackLimit, withCallSite };

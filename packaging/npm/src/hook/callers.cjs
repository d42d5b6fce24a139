// Finds the lines of the program that are calling, with source maps applied.
'use strict';
const { readFileSync } = require('node:fs');
const { SourceMap, findSourceMap } = require('node:module');
const { isAbsolute, relative, resolve, sep } = require('node:path');
const { fileURLToPath, pathToFileURL } = require('node:url');
const { runInNewContext, runInThisContext } = require('node:vm');
const { attempt, settings } = require('./run.cjs');
const { isDependency, userFrames } = require('./shared.cjs');

const IS_BUN = 'bun' in process.versions;
const CALLERS_MAX = 5;
const STACK_FRAMES_MAX = 30;
const STACKS_BYTES_MAX = 20_000_000;
const STACK_NODE_BYTES = 200;
const PATH_LENGTH_MAX = 500;
/** msgpackr encodes a string of 64 or more characters with a native call, which is slow in Bun. */
const SITE_PART = /.{1,60}/gsu;

/**
 * @typedef {Map<unknown, StackNode> & { site?: string, parts?: string[], frames?: NodeJS.CallSite[] }} StackNode
 * @typedef {{ stack?: any }} Capture Its stack is text or a `StackNode`, which Node computes when it is first read.
 */

/**
 * The known stacks, as a tree with a level for each frame's file and position, or one level for a stack's text.
 * @type {StackNode}
 */
const stacks = new Map();
let stacksBytes = 0;
/**
 * In Bun, a capture is fastest into an object that already has a stack.
 * @type {Capture}
 */
const holder = {};
/**
 * The `Error` of a private context, whose settings are independent of the program's. Created by the first add.
 * @type {ErrorConstructor | undefined}
 */
let PrivateError;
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
  if (!node.site) node.frames = frames;
  return node;
}

/**
 * Returns the formatter that Node would use. In a sandbox such as Jest's, it can be that of the main context.
 * @returns {Function | undefined}
 */
function findFormatter() {
  const formatters = [Error.prepareStackTrace, runInThisContext('Error').prepareStackTrace];
  return formatters.find((formatter) => typeof formatter === 'function');
}

/**
 * Uses the program's formatter, in which tools such as tsx and Jest apply their source maps, unless its output is not a stack trace.
 * @param {NodeJS.CallSite[]} frames
 */
function readFrames(frames) {
  const formatted = attempt(() => userFrames(String(findFormatter()?.call(Error, new Error(), [...frames]))));
  return formatted?.length ? formatted : userFrames(frames.map((frame) => `at ${frame}`).join('\n'));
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

/**
 * Returns the map that a loader such as tsx has registered, if Node has no formatter that applies it. That is so before Node 20.12.
 * @param {string} path
 */
function loadedSourceMap(path) {
  const map = IS_BUN || findFormatter() ? undefined : findSourceMap(path);
  return map && { map, base: pathToFileURL(path) };
}

/** @param {string} path */
function readSourceMap(path) {
  try {
    const link = [...readFileSync(path, 'utf8').matchAll(/^\/\/# sourceMappingURL=(.+)$/gm)].at(-1)?.[1];
    if (!link) return loadedSourceMap(path);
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

/** @param {ReturnType<typeof userFrames>} frames */
function describe(frames) {
  const distinct = new Map(frames.map(toSource).map((frame) => [`${frame.path}:${frame.line}`, frame]));
  const own = [...distinct.values()].filter(({ path }) => !isDependency(path)).slice(0, CALLERS_MAX);
  const callers = own.map(({ path, line }) => ({ file: displayPath(path), line }));
  return JSON.stringify({ run: settings.run, callers });
}

/** @param {Capture} capture */
function describedNode({ stack }) {
  if (stacksBytes > STACKS_BYTES_MAX) {
    stacks.clear();
    stacksBytes = 0;
  }
  /** @type {StackNode} */
  const node = typeof stack === 'string' ? childOf(stacks, stack) : stack;
  if (!node.site) {
    node.site = describe(node.frames ? readFrames(node.frames) : userFrames(stack));
    node.parts = node.site.match(SITE_PART) ?? [];
    node.frames = undefined;
  }
  return node;
}

/**
 * Describes the callers, as the JSON that the broker reads. In Node, this takes about as long as the capture.
 * @param {Capture} capture
 */
function siteOf(capture) {
  return attempt(describedNode, capture)?.site ?? JSON.stringify({ run: settings.run });
}

/**
 * Returns the same JSON as a list of short strings, which the broker joins.
 * @param {Capture} capture
 */
function sitePartsOf(capture) {
  return attempt(describedNode, capture)?.parts ?? [siteOf(capture)];
}

function createPrivateError() {
  PrivateError = /** @type {ErrorConstructor} */ (runInNewContext('Error'));
  return Object.assign(PrivateError, { stackTraceLimit: STACK_FRAMES_MAX, prepareStackTrace: findStack });
}

/**
 * Makes a method that captures its stack. It does little else, because a capture takes longer with each frame and with each variable
 * in a frame.
 * @param {(target: any, args: any[], capture: Capture) => unknown} handle
 * @returns {(this: any, ...args: any[]) => unknown}
 */
function withCapture(handle) {
  if (!IS_BUN) {
    return function (...args) {
      return handle(this, args, new (PrivateError ?? createPrivateError())());
    };
  }
  // Bun formats every stack, so there the text is the cheapest key.
  return function method(...args) {
    const { stackTraceLimit, prepareStackTrace } = Error;
    let stack;
    try {
      setStackLimit(STACK_FRAMES_MAX);
      setFormatter(undefined);
      Error.captureStackTrace(holder, method);
      stack = holder.stack;
    } finally {
      setFormatter(prepareStackTrace);
      setStackLimit(stackTraceLimit);
    }
    return handle(this, args, { stack });
  };
}

module.exports = { IS_BUN, setStackLimit, siteOf, sitePartsOf, withCapture };

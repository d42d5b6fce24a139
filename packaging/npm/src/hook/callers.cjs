// Finds the lines of the program that are calling, with source maps applied.
'use strict';
const { readFileSync } = require('node:fs');
const { SourceMap } = require('node:module');
const { isAbsolute, relative, resolve, sep } = require('node:path');
const { fileURLToPath, pathToFileURL } = require('node:url');
const { settings } = require('./run.cjs');
const { isDependency, userFrames } = require('./shared.cjs');

const IS_BUN = 'bun' in process.versions;
const CALLERS_MAX = 5;
const STACK_FRAMES_MAX = 30;
const STACK_NODES_MAX = 100_000;
const PATH_LENGTH_MAX = 500;

/** @typedef {Map<unknown, StackNode> & { site?: string }} StackNode */

/**
 * The known stacks, as a tree with a level for each frame's file and position.
 * @type {StackNode}
 */
const stacks = new Map();
let stackNodes = 0;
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
    stackNodes++;
  }
  return child;
}

/**
 * Identifies a stack, which costs far less than formatting it.
 * @param {Error} _error
 * @param {NodeJS.CallSite[]} frames
 */
function findStack(_error, frames) {
  if (stackNodes > STACK_NODES_MAX) {
    stacks.clear();
    stackNodes = 0;
  }
  let node = stacks;
  for (const frame of frames) {
    node = childOf(node, frame.getFileName());
    // Only V8 has the position, which is cheaper than the line.
    node = IS_BUN
      ? childOf(childOf(node, frame.getLineNumber()), frame.getColumnNumber())
      : childOf(node, frame.getPosition());
  }
  return node;
}

/**
 * @param {Function} callee
 * @param {typeof Error.prepareStackTrace} format
 */
function stackAbove(callee, format) {
  const { stackTraceLimit, prepareStackTrace } = Error;
  try {
    Error.stackTraceLimit = STACK_FRAMES_MAX;
    Error.prepareStackTrace = format;
    // Other formatters expect a real error.
    /** @type {{ stack?: any }} */
    const holder = format === findStack ? {} : new Error();
    Error.captureStackTrace(holder, callee);
    return holder.stack;
  } finally {
    Error.stackTraceLimit = stackTraceLimit;
    Error.prepareStackTrace = prepareStackTrace;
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

/** @param {string} stack */
function describe(stack) {
  const frames = userFrames(stack).map(toSource);
  const distinct = new Map(frames.map((frame) => [`${frame.path}:${frame.line}`, frame]));
  const own = [...distinct.values()].filter(({ path }) => !isDependency(path)).slice(0, CALLERS_MAX);
  const callers = own.map(({ path, line }) => ({ file: displayPath(path), line }));
  return JSON.stringify({ run: settings.run, callers });
}

/**
 * Describes the callers of a function that is running, as the JSON that the broker reads.
 * @param {Function} callee
 * @returns {string}
 */
function callSite(callee) {
  try {
    const stack = stackAbove(callee, findStack);
    // The program may prevent changes to its formatter.
    if (typeof stack === 'string') return describe(stack);
    // Tools such as tsx and Jest apply their source maps only to the formatted stack.
    stack.site ??= describe(String(stackAbove(callee, Error.prepareStackTrace)));
    return stack.site;
  } catch {
    // For example, the program has frozen `Error`.
    return JSON.stringify({ run: settings.run });
  }
}

module.exports = { IS_BUN, callSite };

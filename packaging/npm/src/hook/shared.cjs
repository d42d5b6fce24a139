// What both `explore()` and the hook of `onceoverd run` know about BullMQ's adds and about stack traces.
'use strict';
const { isAbsolute, sep } = require('node:path');
const { fileURLToPath } = require('node:url');

/** The methods of `Queue` and `FlowProducer` that add jobs. */
const ADD_METHODS = ['add', 'addBulk'];

/**
 * @param {{ deduplication?: { id: string }, debounce?: { id: string } }} options
 * @returns {string | undefined}
 */
function deduplicationKey(options) {
  return (options.deduplication ?? options.debounce)?.id;
}

/**
 * Parses a stack trace, and returns its frames outside `node_modules`.
 * @param {string} stack
 * @returns {{ path: string, line: number, column: number }[]}
 */
function userFrames(stack) {
  const frames = [];
  for (const text of stack.split('\n')) {
    const [, location, line, column] =
      /^\s*at .*? \((.+?):(\d+)(?::(\d+))?\)$/.exec(text) ??
      /^\s*at (?:async )?(.+?):(\d+)(?::(\d+))?$/.exec(text) ??
      [];
    const path = location?.startsWith('file:') ? fileURLToPath(location) : location;
    if (path && isAbsolute(path) && !isDependency(path))
      frames.push({ path, line: Number(line), column: Number(column ?? 1) });
  }
  return frames;
}

/** @param {string} path */
function isDependency(path) {
  return path.replaceAll(sep, '/').includes('/node_modules/');
}

module.exports = { ADD_METHODS, deduplicationKey, isDependency, userFrames };

// The hook's link to `onceoverd run`.
'use strict';
const { appendFileSync, constants, existsSync } = require('node:fs');
const { kill } = require('node:process');

const CHECK_INTERVAL_MS = 100;
/** Taken before the program can install fake timers. Node's monotonic clocks are slower to read. */
const readClock = Date.now;

/**
 * @type {{ run: string, pid: number, port: number, root: string, reports: string, sendsLateSites: boolean,
 *   splitsSites: boolean }}
 */
const settings = attempt(() => JSON.parse(String(process.env.ONCEOVER_RUN))) ?? {};
/** @type {Set<string>} */
const reported = new Set();
let checkedAt = -Infinity;
let wasRunning = true;

/**
 * Runs code whose failure the program must not notice.
 * @template T
 * @param {(first?: any, second?: any) => T} action
 * @param {unknown} [first] Arguments are cheaper than a new closure for each add.
 * @param {unknown} [second]
 */
function attempt(action, first, second) {
  try {
    return action(first, second);
  } catch {
    return undefined;
  }
}

/** Returns false in a daemon that has outlived the command, because another server may have the broker's port by then. */
function isRunning() {
  const now = readClock();
  if (wasRunning && Math.abs(now - checkedAt) > CHECK_INTERVAL_MS) {
    checkedAt = now;
    // Signal 0 only tests whether the process exists.
    wasRunning = Boolean(attempt(() => settings.pid && existsSync(settings.reports) && kill(settings.pid, 0)));
  }
  return wasRunning;
}

/** @param {object} message */
function report(message) {
  // These flags do not create the file again after the command has ended.
  const flag = /** @type {any} */ (constants.O_WRONLY | constants.O_APPEND);
  attempt(() => appendFileSync(settings.reports, `${JSON.stringify(message)}\n`, { flag }));
}

/**
 * @param {'unknownLibrary' | 'otherServer'} kind
 * @param {string} name
 */
function reportOnce(kind, name) {
  if (!reported.has(name)) report({ [kind]: name });
  reported.add(name);
}

module.exports = { attempt, isRunning, report, reportOnce, settings };

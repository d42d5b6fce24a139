// Follows each call of an add method, and reports the calls that fail before anything is sent.
'use strict';
const { AsyncLocalStorage } = require('node:async_hooks');
const { IS_BUN, setStackLimit, siteOf, withCapture } = require('./callers.cjs');
const { attempt, isRunning, report, reportOnce, settings } = require('./run.cjs');
const { deduplicationKey } = require('./shared.cjs');

/**
 * @typedef {{ host?: string, port?: number | string, db?: number | string }} Address
 * @typedef {{ name?: string, queueName?: string, prefix?: string, opts?: any, children?: Job[] }} Job
 *
 * @typedef {object} Call
 * @property {import('./callers.cjs').Capture} capture
 * @property {Library} library
 * @property {any} producer
 * @property {any[]} args
 * @property {AddMethod['jobsOf']} jobsOf
 * @property {boolean} isSent
 * @property {boolean} isBuffered Whether the job is in a buffer that reports its error, so its promise needs no handler.
 * @property {boolean} isInStorage
 *
 * @typedef {object} Library
 * @property {(producer: any) => Address | undefined} address Must not open a connection.
 * @property {(producer: any, job: Job) => string} queueId Returns the broker's name for the job's queue.
 * @property {(producer: any) => void} [prepare] Runs before each add.
 *
 * @typedef {object} AddMethod
 * @property {(args: any[]) => Job[]} jobsOf Returns a new array.
 * @property {boolean} [isImmediate] Whether the call sends or buffers its job before it returns.
 * @property {(producer: any, args: any[]) => Promise<unknown> | undefined} [soleWait] Returns the promise that the call
 *   will wait for before it sends its job, or nothing if it may wait for others too.
 */

const LOOPBACK_HOSTS = ['127.0.0.1', 'localhost', '::1'];
const TEXT_LENGTH_MAX = 500;
const THROWN_JOBS_MAX = 1000;
/** Errors with which a connection refuses a command that the library has already passed to it. */
const NOT_SENT = /^Stream isn't writeable|^Connection pool is closed/;

/**
 * Follows the calls that may wait more than once. While it is enabled, every promise in a Node process is slower.
 * @type {AsyncLocalStorage<Call>}
 */
const storage = new AsyncLocalStorage();
let callsInStorage = 0;
/** @type {Call | undefined} */
let resumedCall;

/**
 * Returns whether a call goes to the broker that `onceoverd run` has identified.
 * @param {Call} call
 */
function isForBroker({ library, producer }) {
  const { host, port } = attempt(library.address, producer) ?? {};
  if (!host || !port) return false;
  if (Number(port) === settings.port && LOOPBACK_HOSTS.includes(host)) return isRunning();
  reportOnce('otherServer', `${host}:${port}`);
  return false;
}

/** Returns the call on whose behalf the library is running. */
function currentCall() {
  if (resumedCall) return resumedCall;
  const call = storage.getStore();
  return call?.isInStorage ? call : undefined;
}

function suspend() {
  resumedCall = undefined;
}

/**
 * Sets the current call when a promise settles. Handlers run in order, so this and `suspend` enclose the library's own handler.
 * @param {Promise<unknown>} promise
 * @param {Call} call
 */
function resumeAfter(promise, call) {
  const resume = () => {
    resumedCall = call;
  };
  promise.then(resume, resume);
}

/**
 * Shortens a value, and replaces unpaired surrogates.
 * @param {unknown} value
 */
function toText(value) {
  return value === undefined || value === null
    ? undefined
    : Buffer.from(String(value).slice(0, TEXT_LENGTH_MAX)).toString();
}

/**
 * @param {Call} call
 * @param {Job[]} jobs
 * @param {any} error
 */
function reportThrown(call, jobs, error) {
  const message = toText(error?.message ?? error)?.replace(/\s+/g, ' ') ?? '';
  // The broker logs its own rejections, and an add whose response was lost may have succeeded.
  if ((call.isSent && !NOT_SENT.test(message)) || !isForBroker(call)) return;
  const site = { ...JSON.parse(siteOf(call.capture)), error: message };
  for (let index = 0; index < Math.min(jobs.length, THROWN_JOBS_MAX); index++) {
    const job = jobs[index] ?? {};
    const options = job.opts ?? {};
    const queue = toText(call.library.queueId(call.producer, job));
    const add = {
      queue,
      name: toText(job.name),
      jobId: toText(options.jobId),
      uniqueKey: toText(deduplicationKey(options)),
    };
    report({ thrown: { add, site } });
    if (Array.isArray(job.children)) jobs.push(...job.children.slice(0, THROWN_JOBS_MAX));
  }
}

/**
 * Gives an error the stack trace that it would have had without the hook.
 * @param {Error} error
 */
function hideHookFrames(error) {
  const lines = String(error.stack).split('\n');
  const isOwn = (line = '') => line.includes(__dirname);
  const kept = lines.filter((line, index) => !isOwn(line) && !(line.includes('async_') && isOwn(lines[index + 1])));
  if (kept.length < lines.length) error.stack = kept.join('\n');
}

/**
 * @param {Call} call
 * @param {any} error
 */
function observeError(call, error) {
  attempt(() => reportThrown(call, call.jobsOf(call.args), error));
  attempt(() => hideHookFrames(error));
}

/**
 * @param {Call} call
 * @param {unknown} [result]
 */
function finish(call, result) {
  if (call.isInStorage) callsInStorage--;
  call.isInStorage = false;
  return result;
}

/**
 * @param {Call} call
 * @param {unknown} error
 */
function fail(call, error) {
  finish(call);
  observeError(call, error);
  throw error;
}

/**
 * Ends a call when its promise settles. In Bun, a stack trace would end at `then`.
 * @type {(call: Call, promise: Promise<unknown>) => Promise<unknown>}
 */
const follow = IS_BUN
  ? async (call, promise) => {
      try {
        return finish(call, await promise);
      } catch (error) {
        return fail(call, error);
      }
    }
  : (call, promise) =>
      promise.then(call.isInStorage ? (result) => finish(call, result) : undefined, (error) => fail(call, error));

/**
 * Replaces a method, which may be inherited, and keeps its name and attributes.
 * @param {any} target
 * @param {string} name
 * @param {(original: Function) => (this: any, ...args: any[]) => unknown} wrap
 */
function replaceMethod(target, name, wrap) {
  const original = target[name];
  const value = Object.defineProperties(wrap(original), {
    name: { value: original.name },
    length: { value: original.length },
  });
  Object.defineProperty(target, name, { value, writable: true, configurable: true });
}

/**
 * @param {Library} library
 * @param {object} prototype
 * @param {string} name
 * @param {AddMethod} method
 */
function observeAdds(library, prototype, name, { jobsOf, isImmediate, soleWait }) {
  /** @type {NonNullable<AddMethod['soleWait']>} */
  const findWait = (producer, args) => {
    const wait = soleWait && attempt(soleWait, producer, args);
    return wait instanceof Promise ? wait : undefined;
  };
  replaceMethod(prototype, name, (original) => {
    return withCapture((producer, args, capture) => {
      const wait = findWait(producer, args);
      const isInStorage = !wait && !isImmediate;
      const call = { capture, library, producer, args, jobsOf, isSent: false, isBuffered: false, isInStorage };
      library.prepare?.(producer);
      if (isInStorage) callsInStorage++;
      if (callsInStorage === 0 && !IS_BUN) storage.disable();
      const outerCall = resumedCall;
      const limit = Error.stackTraceLimit;
      try {
        // Makes room for the frames of the method, of this function and of `storage.run`.
        if (limit > 0) setStackLimit(limit + (isInStorage ? 3 : 2));
        if (wait) resumeAfter(wait, call);
        resumedCall = isImmediate ? call : undefined;
        const result = isInStorage
          ? storage.run(call, Reflect.apply, original, producer, args)
          : original.apply(producer, args);
        if (call.isBuffered) return result;
        // The program gets the derived promise, so a rejection that it ignores is still unhandled.
        return typeof result?.then === 'function' ? follow(call, result) : finish(call, result);
      } catch (error) {
        return fail(call, error);
      } finally {
        setStackLimit(limit);
        resumedCall = outerCall;
        // Bull makes a new promise for each wait.
        if (wait) (findWait(producer, args) ?? wait).then(suspend, suspend);
      }
    });
  });
}

module.exports = { currentCall, isForBroker, observeAdds, observeError, replaceMethod };

// Follows each call of an add method, and reports the calls that fail before anything is sent.
'use strict';
const { AsyncLocalStorage } = require('node:async_hooks');
const { IS_BUN, callSite } = require('./callers.cjs');
const { attempt, isRunning, report, reportOnce, settings } = require('./run.cjs');
const { deduplicationKey } = require('./shared.cjs');

/**
 * @typedef {{ host?: string, port?: number | string, db?: number | string }} Address
 * @typedef {{ name?: string, queueName?: string, prefix?: string, opts?: any, children?: Job[] }} Job
 * @typedef {{ site: string, library: Library, producer: any, isSent: boolean, isDone: boolean }} Call
 *
 * @typedef {object} Library
 * @property {(producer: any) => Address | undefined} address Must not open a connection.
 * @property {(producer: any, job: Job) => string} queueId Returns the broker's name for the job's queue.
 * @property {(producer: any) => void} [prepare] Runs before each add.
 */

const LOOPBACK_HOSTS = ['127.0.0.1', 'localhost', '::1'];
const TEXT_LENGTH_MAX = 500;
const THROWN_JOBS_MAX = 1000;
/** The frames that the hook puts between the program and the library. */
const HOOK_FRAMES = 2;
/** Errors with which a connection refuses a command that the library has already passed to it. */
const NOT_SENT = /^Stream isn't writeable|^Connection pool is closed/;

/** @type {AsyncLocalStorage<Call>} */
const calls = new AsyncLocalStorage();

/**
 * Returns whether a call goes to the broker that `onceoverd run` has identified.
 * @param {Call} call
 */
function isForBroker({ library, producer }) {
  const { host, port } = attempt(() => library.address(producer)) ?? {};
  if (!host || !port) return false;
  if (Number(port) === settings.port && LOOPBACK_HOSTS.includes(host)) return isRunning();
  reportOnce('otherServer', `${host}:${port}`);
  return false;
}

/** Returns the call on whose behalf the library is running. */
function currentCall() {
  const call = calls.getStore();
  return call?.isDone ? undefined : call;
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
  const site = { ...JSON.parse(call.site), error: message };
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
 * Chains two handlers. In Bun, a stack trace would end at `then`.
 * @type {(promise: Promise<unknown>, succeed: (result: unknown) => unknown, fail: (error: unknown) => never) => Promise<unknown>}
 */
const follow = IS_BUN
  ? async (promise, succeed, fail) => {
      try {
        return succeed(await promise);
      } catch (error) {
        return fail(error);
      }
    }
  : (promise, succeed, fail) => promise.then(succeed, fail);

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
 * @param {(args: any[]) => Job[]} jobsOf Returns a new array.
 */
function observeAdds(library, prototype, name, jobsOf) {
  replaceMethod(prototype, name, (original) => {
    return function add(...args) {
      const call = { site: callSite(add), library, producer: this, isSent: false, isDone: false };
      /** @param {any} error */
      const fail = (error) => {
        call.isDone = true;
        attempt(() => reportThrown(call, jobsOf(args), error));
        attempt(() => hideHookFrames(error));
        throw error;
      };
      /** @param {unknown} result */
      const succeed = (result) => {
        call.isDone = true;
        return result;
      };
      library.prepare?.(this);
      const limit = Error.stackTraceLimit;
      try {
        if (limit > 0) Reflect.set(Error, 'stackTraceLimit', limit + HOOK_FRAMES);
        const result = calls.run(call, Reflect.apply, original, this, args);
        // The program gets the derived promise, so a rejection that it ignores is still unhandled.
        return typeof result?.then === 'function' ? follow(result, succeed, fail) : result;
      } catch (error) {
        return fail(error);
      } finally {
        Reflect.set(Error, 'stackTraceLimit', limit);
      }
    };
  });
}

module.exports = { currentCall, isForBroker, observeAdds, replaceMethod };

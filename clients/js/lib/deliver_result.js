"use strict";
// Delivers the result of a session store's method to its callback, or as a promise if there is no callback.

const { setImmediate } = require("node:timers");

/** @typedef {(error?: unknown, result?: any) => unknown} Callback */

/**
 * A promise that records whether it is awaited. This works because `await` calls `then` on a subclass of Promise.
 * @extends {Promise<any>}
 */
class AwaitTrackingPromise extends Promise {
  isAwaited = false;

  static get [Symbol.species]() {
    return Promise;
  }

  /** @type {Promise<any>["then"]} */
  then(onResult, onError) {
    this.isAwaited = true;
    return super.then(onResult, onError);
  }
}

/**
 * Wraps `work` so that a rejection that is not awaited causes only a warning. Otherwise `req.session.destroy()` would
 * crash the process in an outage.
 * @param {Promise<unknown>} work
 */
function warnIfNotAwaited(work) {
  const promise = new AwaitTrackingPromise((resolve) => resolve(work.then((result) => result ?? null)));
  Promise.prototype.then.call(promise, undefined, (error) => setImmediate(() => {
    if (!promise.isAwaited) process.emitWarning(String(error), "TidemarkWarning");
  }));
  return promise;
}

/**
 * Calls `done` outside of the promise, so that what the callback throws is an ordinary exception.
 * @param {Promise<unknown>} work @param {Callback} done @returns {Promise<unknown>} what the callback returns
 */
function deliverToCallback(work, done) {
  return new Promise((resolve) => work.then(
    (result) => process.nextTick(() => resolve(done(null, result ?? null))),
    (error) => process.nextTick(() => resolve(done(error)))));
}

/**
 * Passes the result of `work` to `done`, if given. As with connect-redis, the caller may also await the call.
 * @param {Promise<unknown>} work @param {Callback} [done] @returns {Promise<any>}
 */
function deliverResult(work, done) {
  if (!done) return warnIfNotAwaited(work);
  // Return a thenable, because util.promisify warns at each call of a function that returns a real promise.
  const callbackResult = deliverToCallback(work, done);
  return Object.create(Promise.prototype, { then: { value: callbackResult.then.bind(callbackResult) } });
}

module.exports = { deliverResult };

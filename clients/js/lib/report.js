"use strict";
// How the methods of a session store report their results: to a callback, or else by a promise.

const { setImmediate } = require("node:timers");

/** @typedef {(error?: unknown, result?: any) => unknown} Callback */

/**
 * A promise that knows whether somebody waits for it. `await` calls `then` only if the promise is of a subclass.
 * @extends {Promise<any>}
 */
class Outcome extends Promise {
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
 * A failure that nobody awaits is a warning. Otherwise `req.session.destroy()` would end the process in an outage.
 * @param {Promise<unknown>} work
 */
function promiseOf(work) {
  const outcome = new Outcome((resolve) => resolve(work.then((result) => result ?? null)));
  Promise.prototype.then.call(outcome, undefined, (error) => setImmediate(() => {
    if (!outcome.isAwaited) process.emitWarning(String(error), "TidemarkWarning");
  }));
  return outcome;
}

/**
 * Calls `done` outside of the promise, so that what the callback throws is an ordinary exception.
 * @param {Promise<unknown>} work @param {Callback} done @returns {Promise<unknown>} what the callback returns
 */
function callBack(work, done) {
  return new Promise((resolve) => work.then(
    (result) => process.nextTick(() => resolve(done(null, result ?? null))),
    (error) => process.nextTick(() => resolve(done(error)))));
}

/**
 * Reports as connect-redis does, whose callers may await a call even if they give it a callback.
 * @param {Promise<unknown>} work @param {Callback} [done] @returns {Promise<any>}
 */
function report(work, done) {
  if (!done) return promiseOf(work);
  // Not a real promise, of which util.promisify would warn at each call.
  const called = callBack(work, done);
  return Object.create(Promise.prototype, { then: { value: called.then.bind(called) } });
}

module.exports = { report };

"use strict";
// Calls the express-session store that a site is migrating from, and carries over that store's options.

const { rejectUnknownOptions } = require("./reads.js");
const { DEFAULT_TTL_MS } = require("./session_keys.js");

/** @typedef {import("../express.js").ExpressStoreOptions} Options */

/** @param {any} move */
function checkMoveOption(move) {
  const { from, step, ...rest } = move ?? {};
  rejectUnknownOptions(rest);
  // Check for `createSession` too, in case the user passes a Redis client instead of a session store. A Redis client
  // also has `get`, `set` and `destroy`, but its `destroy` closes the connection.
  if (!["get", "set", "destroy", "createSession"].every((name) => typeof from?.[name] === "function")) {
    throw new TypeError("move.from must be a store of express-session");
  }
  if (step !== 1 && step !== 2) throw new TypeError("move.step must be the number 1 or 2");
}

/** @param {string} text */
const warnOfOldOption = (text) => process.emitWarning(`the store in move.from has ${text}`, "TidemarkWarning");

/**
 * Copies options from the old connect-redis store unless they are already set, and warns of unsupported ones.
 * @param {Options} options @returns {Options}
 */
function inheritOldStoreOptions(options) {
  if (options.move === undefined) return options;
  checkMoveOption(options.move);
  const { disableTouch, disableTTL, ttl, serializer = JSON } = /** @type {any} */ (options.move.from);
  const expiryRule = "a session in Tidemark expires with its cookie, or else after ttlMs";
  if (disableTTL) warnOfOldOption(`disableTTL, which does not carry over: ${expiryRule}`);
  else if (typeof ttl === "function") warnOfOldOption(`a function as ttl, which does not carry over: ${expiryRule}`);
  if (serializer !== JSON) {
    warnOfOldOption("a serializer, which does not carry over: sessions are plain JSON from now on");
  }
  if (disableTTL) return options;

  const merged = { ...options };
  const advice = "to sessionStore too, or the setting ends when you remove the option move";
  if (disableTouch && merged.disableTouch === undefined) {
    merged.disableTouch = true;
    warnOfOldOption(`disableTouch: give disableTouch: true ${advice}`);
  }
  if (ttl > 0 && ttl * 1000 !== DEFAULT_TTL_MS && merged.ttlMs === undefined) {
    merged.ttlMs = ttl * 1000;
    warnOfOldOption(`a ttl: give ttlMs: ${merged.ttlMs} ${advice}`);
  }
  return merged;
}

/**
 * Calls a store method and returns a promise. util.promisify would warn at each call, because connect-redis's methods
 * accept a callback and also return a promise.
 * @param {any} store @param {string} method @param {unknown[]} args @returns {Promise<any>}
 */
function callStore(store, method, ...args) {
  return new Promise((resolve, reject) => {
    if (!store[method]) throw new TypeError(`the store in move.from has no ${method}()`);
    /** @type {import("./deliver_result.js").Callback} */
    const done = (error, result) => (error ? reject(error) : resolve(result));
    const returned = store[method](...args, done);
    if (returned instanceof Promise) returned.catch(reject);
  });
}

module.exports = { callStore, inheritOldStoreOptions };

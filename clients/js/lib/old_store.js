"use strict";
// Calls the express-session store that a site is migrating from, and carries over that store's options.

const { noOthers } = require("./reads.js");
const { DEFAULT_TTL_MS } = require("./session_keys.js");

/** @typedef {import("../express.js").ExpressStoreOptions} Options */

/** @param {any} move */
function checkMove(move) {
  const { from, step, ...rest } = move ?? {};
  noOthers(rest);
  // Check for `createSession` too, in case the user passes a Redis client instead of a session store. A Redis client
  // also has `get`, `set` and `destroy`, but its `destroy` closes the connection.
  if (!["get", "set", "destroy", "createSession"].every((name) => typeof from?.[name] === "function")) {
    throw new TypeError("move.from must be a store of express-session");
  }
  if (step !== 1 && step !== 2) throw new TypeError("move.step must be the number 1 or 2");
}

/** @param {string} text */
const warn = (text) => process.emitWarning(`the store in move.from has ${text}`, "TidemarkWarning");

/**
 * Copies options from the old connect-redis store unless they are already set, and warns of unsupported ones.
 * @param {Options} options @returns {Options}
 */
function withOldOptions(options) {
  if (options.move === undefined) return options;
  checkMove(options.move);
  const { disableTouch, disableTTL, ttl, serializer = JSON } = /** @type {any} */ (options.move.from);
  const lifetime = "a session in Tidemark expires with its cookie, or else after ttlMs";
  if (disableTTL) warn(`disableTTL, which does not carry over: ${lifetime}`);
  else if (typeof ttl === "function") warn(`a function as ttl, which does not carry over: ${lifetime}`);
  if (serializer !== JSON) warn("a serializer, which does not carry over: sessions are plain JSON from now on");
  if (disableTTL) return options;

  const all = { ...options };
  const advice = "to sessionStore too, or the setting ends when you remove the option move";
  if (disableTouch && all.disableTouch === undefined) {
    all.disableTouch = true;
    warn(`disableTouch: give disableTouch: true ${advice}`);
  }
  if (ttl > 0 && ttl * 1000 !== DEFAULT_TTL_MS && all.ttlMs === undefined) {
    all.ttlMs = ttl * 1000;
    warn(`a ttl: give ttlMs: ${all.ttlMs} ${advice}`);
  }
  return all;
}

/**
 * Calls a store method and returns a promise. util.promisify would warn at each call, because connect-redis's methods
 * accept a callback and also return a promise.
 * @param {any} store @param {string} method @param {unknown[]} all @returns {Promise<any>}
 */
function callStore(store, method, ...all) {
  return new Promise((resolve, reject) => {
    if (!store[method]) throw new TypeError(`the store in move.from has no ${method}()`);
    /** @type {import("./report.js").Callback} */
    const done = (error, result) => (error ? reject(error) : resolve(result));
    const returned = store[method](...all, done);
    if (returned instanceof Promise) returned.catch(reject);
  });
}

module.exports = { callStore, withOldOptions };

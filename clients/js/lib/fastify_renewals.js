"use strict";
// Tracks whether a cookie's expiry date was set by @fastify/session or by the application. An application ends a
// session by setting a past date. But in a long WebSocket, the plugin's own date may pass too, which must not end the
// session.

/** @typedef {import("./session_keys.js").Data} Data */

/** Each session's cookie as JSON, without the application's changes. @type {WeakMap<Data, string>} */
const cookies = new WeakMap();

/** Whether the application is known not to have changed the cookie. @param {Data} object */
const hasSameCookie = (object) => cookies.has(object) && cookies.get(object) === JSON.stringify(object.cookie);

/** @param {Data} object */
function watch(object) {
  const [original, remember] = [object.touch, () => cookies.set(object, JSON.stringify(object.cookie))];
  function touch() {
    const wasSame = hasSameCookie(object);
    original.call(object);
    if (wasSame) remember();
  }
  /** Lets the application store its own session value under the name `touch`. @param {unknown} value */
  const set = (value) => Object.defineProperty(object, "touch", { value, enumerable: true, writable: true });
  Object.defineProperty(object, "touch", { get: () => touch, set, configurable: true });
  remember();
}

/**
 * Tracks cookie renewals, but only for WebSockets and event streams, which last long enough to need it.
 * @param {any} request
 */
function watchRenewals(request) {
  if (!request.headers.upgrade && !request.headers.accept?.includes("text/event-stream")) return;
  let { session } = request;
  /** @param {Data | null} object */
  function set(object) {
    session = object;
    if (object?.touch && !Object.hasOwn(object, "touch")) watch(object);
  }
  Object.defineProperty(request, "session", { get: () => session, set, enumerable: true, configurable: true });
}

module.exports = { hasSameCookie, watchRenewals };

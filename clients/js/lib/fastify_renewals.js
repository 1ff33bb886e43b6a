"use strict";
// Records how @fastify/session renews a cookie, at a load and in `touch`. In a WebSocket, the date of a renewal may
// pass before the next save. The store alone could not tell that date from one with which the site ends the session.

/** @typedef {import("./session_keys.js").Data} Data */

/** Each session object's cookie, without the site's changes. @type {WeakMap<Data, string>} */
const cookies = new WeakMap();

/** Whether the site is known to have left the cookie alone. @param {Data} object */
const hasSameCookie = (object) => cookies.has(object) && cookies.get(object) === JSON.stringify(object.cookie);

/** @param {Data} object */
function watch(object) {
  const [original, remember] = [object.touch, () => cookies.set(object, JSON.stringify(object.cookie))];
  function touch() {
    const wasSame = hasSameCookie(object);
    original.call(object);
    if (wasSame) remember();
  }
  /** The site may store a value under this name. @param {unknown} value */
  const set = (value) => Object.defineProperty(object, "touch", { value, enumerable: true, writable: true });
  Object.defineProperty(object, "touch", { get: () => touch, set, configurable: true });
  remember();
}

/** Only WebSockets and event streams last long enough, so page views are spared the cost. @param {any} request */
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

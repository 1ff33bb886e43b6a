"use strict";
// Tracks whether a cookie's expiry date was set by @fastify/session or by the application. An application ends a
// session by setting a past date. But in a long WebSocket, the plugin's own date may pass too, which must not end the
// session.

/** @typedef {import("./session_keys.js").SessionData} SessionData */

/** Each session's cookie as JSON, without the application's changes. @type {WeakMap<SessionData, string>} */
const unchangedCookies = new WeakMap();

/** Whether the application is known not to have changed the cookie. @param {SessionData} webSession */
const isCookieUnchanged = (webSession) =>
  unchangedCookies.has(webSession) && unchangedCookies.get(webSession) === JSON.stringify(webSession.cookie);

/** @param {SessionData} webSession */
function watchTouch(webSession) {
  const [originalTouch, rememberCookie] =
    [webSession.touch, () => unchangedCookies.set(webSession, JSON.stringify(webSession.cookie))];
  function touch() {
    const wasUnchanged = isCookieUnchanged(webSession);
    originalTouch.call(webSession);
    if (wasUnchanged) rememberCookie();
  }
  /** Lets the application store its own session value under the name `touch`. @param {unknown} value */
  const set = (value) => Object.defineProperty(webSession, "touch", { value, enumerable: true, writable: true });
  Object.defineProperty(webSession, "touch", { get: () => touch, set, configurable: true });
  rememberCookie();
}

/**
 * Tracks cookie renewals, but only for WebSockets and event streams, which last long enough to need it.
 * @param {any} request
 */
function watchRenewals(request) {
  if (!request.headers.upgrade && !request.headers.accept?.includes("text/event-stream")) return;
  let { session } = request;
  /** @param {SessionData | null} webSession */
  function set(webSession) {
    session = webSession;
    if (webSession?.touch && !Object.hasOwn(webSession, "touch")) watchTouch(webSession);
  }
  Object.defineProperty(request, "session", { get: () => session, set, enumerable: true, configurable: true });
}

module.exports = { isCookieUnchanged, watchRenewals };

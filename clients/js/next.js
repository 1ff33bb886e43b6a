"use strict";
// Sessions for the App Router of Next.js.

const { SessionCookie } = require("./lib/cookie.js");
const { makeExchange, isForwardedHttps, runHandler } = require("./lib/web.js");

/** @param {import("./next.js").NextHeaders} next @param {import("./web.js").CookieOptions} options */
function nextSessions(next, options) {
  if (!next?.cookies || !next.headers) throw new TypeError("call nextSessions({ cookies, headers }, { secret })");
  const cookie = new SessionCookie(options);

  /** @param {string} [method] */
  async function beginExchange(method) {
    const [headers, jar] = [await next.headers(), await next.cookies()];
    // Check `jar` too, because the Cookie header lacks a cookie that a server action set during this request.
    const latestCookie = jar.get(cookie.name);
    const cookies =
      `${headers.get("cookie") ?? ""}${latestCookie ? `; ${cookie.name}=${latestCookie.value || "none"}` : ""}`;
    return { headers, jar, exchange: makeExchange(cookie, headers, { cookies, method }) };
  }

  /** @param {(...args: any) => unknown} handler @returns {(request: any, ...extraArgs: any) => Promise<Response>} */
  const route = (handler) => async (request, ...extraArgs) =>
    runHandler((await beginExchange(request?.method)).exchange, handler, request, extraArgs);

  /** @param {Function} body @returns {(...args: any) => Promise<any>} */
  const action = (body) => async (...args) => {
    const { headers, jar, exchange } = await beginExchange();
    exchange.isBodyOpen = () => false;
    try {
      return await exchange.run(() => body(...args));
    } finally {
      // Set the cookies even after redirect(), which throws.
      const cookies = exchange.send(() => isForwardedHttps(headers), true);
      try {
        for (const fields of cookies) jar.set(fields);
      } catch {
        // Cookies are read-only here, because a component called the action. Warn only if this action itself wrote.
        if (exchange.hasWritten && !exchange.outerSetsCookie) cookie.warnOfLateWrite();
      }
    }
  };

  /** @param {Function} component @returns {(...args: any) => Promise<any>} */
  const page = (component) => async (...args) => {
    const { exchange } = await beginExchange();
    exchange.coveredUntil = -Infinity;
    return exchange.run(() => component(...args));
  };

  return { route, action, page };
}

module.exports = { nextSessions };

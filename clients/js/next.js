"use strict";
// Sessions for the App Router of Next.js.

const { Cookie } = require("./lib/cookie.js");
const { exchangeOf, isForwardedHttps, respond } = require("./lib/web.js");

/** @param {import("./next.js").NextHeaders} next @param {import("./web.js").CookieOptions} options */
function nextSessions(next, options) {
  if (!next?.cookies || !next.headers) throw new TypeError("call nextSessions({ cookies, headers }, { secret })");
  const cookie = new Cookie(options);

  /** @param {string} [method] */
  async function begin(method) {
    const [headers, jar] = [await next.headers(), await next.cookies()];
    // Check `jar` too, because the Cookie header lacks a cookie that a server action set during this request.
    const latest = jar.get(cookie.name);
    const cookies = `${headers.get("cookie") ?? ""}${latest ? `; ${cookie.name}=${latest.value || "none"}` : ""}`;
    return { headers, jar, exchange: exchangeOf(cookie, headers, { cookies, method }) };
  }

  /** @param {(...all: any) => unknown} handler @returns {(request: any, ...more: any) => Promise<Response>} */
  const route = (handler) => async (request, ...more) =>
    respond((await begin(request?.method)).exchange, handler, request, more);

  /** @param {Function} body @returns {(...all: any) => Promise<any>} */
  const action = (body) => async (...all) => {
    const { headers, jar, exchange } = await begin();
    exchange.isBodyOpen = () => false;
    try {
      return await exchange.run(() => body(...all));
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

  /** @param {Function} component @returns {(...all: any) => Promise<any>} */
  const page = (component) => async (...all) => {
    const { exchange } = await begin();
    exchange.coveredUntil = -Infinity;
    return exchange.run(() => component(...all));
  };

  return { route, action, page };
}

module.exports = { nextSessions };

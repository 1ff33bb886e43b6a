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
    // The header has all cookies of one name, but only the jar has what an action of this request has set.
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
      // Also after redirect(), which throws.
      const cookies = exchange.send(() => isForwardedHttps(headers), true);
      try {
        for (const fields of cookies) jar.set(fields);
      } catch {
        // A component has called the action. The session's writes may all be those of an earlier action.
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

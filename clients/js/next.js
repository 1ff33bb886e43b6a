"use strict";
// Sessions for the App Router of Next.js.

const { AsyncLocalStorage } = require("node:async_hooks");
const { subscribe } = require("node:diagnostics_channel");
const { finished } = require("node:stream/promises");
const { SessionCookie } = require("./lib/cookie.js");
const { sessionlessOrigins } = require("./lib/sessionless_writes.js");
const { processWideValue } = require("./lib/shared.js");
const { makeExchange, isForwardedHttps, runHandler } = require("./lib/web.js");

/** Makes each request's response available in its async context, which lasts longer than that of Next.js. */
const trackResponses = () => processWideValue("serverResponses", () => {
  /** @type {AsyncLocalStorage<import("node:http").ServerResponse>} */
  const responses = new AsyncLocalStorage();
  subscribe("http.server.request.start", (/** @type {any} */ { response }) => responses.enterWith(response));
  return responses;
});

/**
 * Resolves when the response to the current request has ended, and at once outside of a request.
 * @param {import("./next.js").NextHeaders} next @param {import("node:http").ServerResponse} [response]
 */
async function awaitResponseEnd(next, response) {
  try {
    // Prefer `after`, because `headers` makes a static page dynamic, and fails a cached function.
    // @ts-ignore Next.js is no dependency of this package
    await new Promise((resolve) => require("next/server").after(resolve));
  } catch {
    // Next.js pulls a stream outside of its own context. A response that breaks off has ended too.
    if (response) return finished(response).catch(() => {});
    // There is no request, or Next.js is older than 15.1. `headers` works only within a request.
    if (await (async () => next.headers())().catch(() => undefined)) await new Promise(() => {});
  }
}

/** @param {import("./next.js").NextHeaders} next @param {import("./web.js").CookieOptions} options */
function nextSessions(next, options) {
  if (!next?.cookies || !next.headers) throw new TypeError("call nextSessions({ cookies, headers }, { secret })");
  const cookie = new SessionCookie(options);
  const responses = trackResponses();
  const responseEnd = () => awaitResponseEnd(next, responses.getStore());
  // A write without a session may come from a handler that lacks its wrapper. A job's wait ends at once.
  sessionlessOrigins.framework = { cookie, responseEnd, isTooLateForCookie: () => true, mustWriteWait: () => true };

  /** While a page renders, its writes can set no cookie. @param {import("./lib/exchange.js").Exchange} exchange */
  const markAsRendering = (exchange) =>
    Object.assign(exchange, { coveredUntil: -Infinity, isConnectionOpen: () => true, responseEnd });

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
        // Cookies are read-only here, because a component called the action.
        markAsRendering(exchange);
        if (!exchange.outerSetsCookie) await exchange.waitForLastWrite?.();
      }
    }
  };

  /** @param {Function} component @returns {(...args: any) => Promise<any>} */
  const page = (component) => async (...args) => {
    const { exchange } = await beginExchange();
    markAsRendering(exchange);
    return exchange.run(() => component(...args));
  };

  return { route, action, page };
}

module.exports = { nextSessions };

"use strict";
// Sessions for Fetch API handlers, which take a Request and return a Response. A wrapper runs the handler in the user's
// session, and adds the cookie with the session token to whatever the handler returns or throws.

const { SessionCookie, formatSetCookie } = require("./cookie.js");
const { Exchange } = require("./exchange.js");
const { bodyEnd, copyResponse, isBeingSent, mayBeStream, peekBody } = require("./peek.js");
const { makeCacheHeaderPrivate } = require("./response_headers.js");
const { bindWebSocket, sessionlessOrigins } = require("./sessionless_writes.js");
const { processWideValue } = require("./shared.js");
const { isSvelteKitRedirect, responseFromThrown } = require("./thrown_responses.js");

/** @import { Session } from "./session.js" */
/** @typedef {(request: any, ...extraArgs: any) => unknown} Handler */

/**
 * Each request's sessions by cookie name. Nested wrappers share one session, so that the last to finish does not set an
 * older token.
 * @type {WeakMap<object, Map<string, Session>>}
 */
const sessionsByRequest = processWideValue("requestSessions", () => new WeakMap());

/** @param {{get(name: string): string | null}} headers */
const isForwardedHttps = (headers) => /^https/i.test(headers.get("x-forwarded-proto") ?? "");

/** @param {Request} request */
const isHttps = (request) => request.url.startsWith("https:") || isForwardedHttps(request.headers);

/**
 * Returns the request and the response of node:http, which @hono/node-server passes after the Request.
 * @param {any[]} extraArgs
 * @returns {{incoming?: import("node:http").IncomingMessage, outgoing?: import("node:http").ServerResponse}}
 */
const nodeHttpObjects = (extraArgs) => extraArgs[0] ?? {};

/** @param {Handler} handler @param {import("../web.js").CookieOptions} options */
function withSession(handler, options) {
  if (typeof handler !== "function") throw new TypeError("call withSession(handler, { secret })");
  const cookie = new SessionCookie(options);
  /** @param {Request} request @param {unknown[]} extraArgs */
  return async (request, ...extraArgs) => {
    if (typeof request?.headers?.get !== "function") throw new TypeError("the first argument must be a Request");
    const { headers, method } = request;
    const head = { cookies: headers.get("cookie"), method, upgrade: headers.get("upgrade") };
    const exchange = makeExchange(cookie, request, head);
    const socket = nodeHttpObjects(extraArgs).incoming?.socket;
    if (exchange.isWebSocket && socket) bindWebSocket(socket, exchange);
    else if (exchange.isSafe) bindServer(exchange);
    return runHandler(exchange, handler, request, extraArgs);
  };
}

/**
 * Tells the writes in a stream's `pull` that they are made for this request. A stream that looks like a page reaches
 * the server untouched, so `pull` runs in the server's async context. Call this before any `await`, to reach it.
 * @param {Exchange} exchange
 */
function bindServer(exchange) {
  sessionlessOrigins.server.enterWith({
    cookie: exchange.cookie,
    isTooLateForCookie: () => false, // the server's other writes are not the user's, and need no warning
    mustWriteWait: () => !mayBeStream(/** @type {string} */ (exchange.contentType())) && exchange.mustWriteWait(),
    responseEnd: async () => exchange.responseEnd?.(),
  });
}

/** @param {SessionCookie} cookie @param {object} request @param {ConstructorParameters<typeof Exchange>[2]} head */
function makeExchange(cookie, request, head) {
  const sessionsByName = sessionsByRequest.get(request) ?? new Map();
  const exchange = new Exchange(cookie, request, head, sessionsByName.get(cookie.name));
  sessionsByName.set(cookie.name, exchange.session);
  sessionsByRequest.set(request, sessionsByName);
  return exchange;
}

/** @param {Exchange} exchange @param {Handler} handler @param {Request} request @param {unknown[]} extraArgs */
async function runHandler(exchange, handler, request, extraArgs) {
  let response;
  try {
    response = await exchange.run(() => handler(request, ...extraArgs));
  } catch (thrown) {
    if (thrown instanceof Response) throw await finishResponse(exchange, request, extraArgs, thrown);
    const mayHaveWritten = exchange.session.wrote || exchange.writesInFlight().length > 0;
    if (!mayHaveWritten || exchange.outerSetsCookie) {
      exchange.coveredUntil = -Infinity; // no cookie of this wrapper will cover a later write
      throw thrown;
    }
    // SvelteKit should handle its redirect itself, because it then keeps the application's cookies.
    if (isSvelteKitRedirect(thrown)) {
      const areCookiesSet = setCookiesThroughEvent(exchange, request, extraArgs);
      if (areCookiesSet) throw thrown;
    }
    response = responseFromThrown(thrown); // the server's own response would lack the token cookie
  }
  return finishResponse(exchange, request, extraArgs, response);
}

/**
 * Sets the cookies through the framework's event object among the handler's arguments. Returns false if it cannot.
 * @param {Exchange} exchange @param {Request} request @param {any[]} extraArgs
 */
function setCookiesThroughEvent(exchange, request, extraArgs) {
  const events = extraArgs.map((arg) => arg?.event ?? arg);
  const jar = events.find((event) => typeof event?.cookies?.set === "function")?.cookies;
  if (!jar) return false;
  try {
    const cookies = exchange.send(() => isHttps(request), true);
    for (const { name, value, ...options } of cookies) jar.set(name, value, options);
    return true;
  } catch {
    return false; // the framework has made its response already
  }
}

/**
 * Returns the response with the session cookies added, and tells the exchange how long its body stays open.
 * @param {Exchange} exchange @param {Request} request @param {unknown[]} extraArgs
 * @param {any} response whatever the handler has returned
 */
async function finishResponse(exchange, request, extraArgs, response) {
  const head = {
    contentType: response?.headers?.get?.("content-type"),
    hasLength: Boolean(response?.headers?.has?.("content-length")),
    isCopyable: response?.status >= 200, // false for a WebSocket upgrade, which in Bun has no response
  };
  exchange.contentType = () => head.contentType;

  const peeked = needsPeek(exchange, head) ? await peekInSession(exchange, response) : undefined;
  const isBodyOpen = peeked ? !peeked.isFinished : exchange.isSafe && !head.hasLength;
  exchange.isBodyOpen = () => isBodyOpen;

  const isFinished = peeked?.isFinished ?? true;
  const cookies = exchange.send(() => isHttps(request), isFinished, () => response?.headers?.getSetCookie?.() ?? []);
  let result = response;
  if (peeked) result = peeked.copy;
  else if (cookies.length > 0 && head.isCopyable) result = copyResponse(response, response.body);

  try {
    for (const fields of cookies) result.headers.append("Set-Cookie", formatSetCookie(fields));
    if (exchange.session.wrote) makePrivate(result.headers);
  } catch {
    await exchange.waitForLastWrite?.(); // the headers of a WebSocket upgrade may be immutable
  }

  if (!exchange.outlivesResponse) {
    const sent = peeked ? { body: peeked.body, headers: result.headers } : result;
    const { outgoing } = nodeHttpObjects(extraArgs);
    const hasEnded = () => Boolean(outgoing?.writableEnded || outgoing?.destroyed);
    exchange.isConnectionOpen = () => isBodyOpen && !hasEnded() && isBeingSent(sent);
    exchange.responseEnd = () => bodyEnd(sent);
  }
  return result;
}

/**
 * Whether it matters if the body is still streaming. A plain page view is left alone, because a server sends a string
 * faster if its stream is untouched.
 * @param {Exchange} exchange @param {{contentType?: string, hasLength: boolean, isCopyable: boolean}} head
 */
function needsPeek(exchange, { contentType, hasLength, isCopyable }) {
  if (!isCopyable) return false;
  if (!exchange.isSafe || exchange.session.wrote) return true;
  return !hasLength && mayBeStream(contentType);
}

/** @param {Exchange} exchange @param {Response} response */
function peekInSession(exchange, response) {
  // The server pulls later chunks outside of the session. Their writes are still made for this request.
  /** @type {import("./peek.js").ReadWrapper} */
  const readForRequest = (read) => sessionlessOrigins.connection.run(exchange, read);
  return exchange.session.run(() => peekBody(response, readForRequest));
}

/** Keeps shared caches from giving the token cookie to other users. @param {Headers} headers */
function makePrivate(headers) {
  for (const name of new Set(["cache-control", ...headers.keys()])) {
    const value = headers.get(name);
    const privateValue = makeCacheHeaderPrivate(name, value ?? "");
    if (privateValue !== value) headers.set(name, String(privateValue));
  }
}

module.exports = { makeExchange, isForwardedHttps, runHandler, withSession };

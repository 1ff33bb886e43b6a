"use strict";
// Sessions for handlers from Request to Response.

const { Cookie } = require("./cookie.js");
const { forOneUser } = require("./response.js");
const { currentSession } = require("./session.js");
const { shared } = require("./shared.js");

/** @typedef {import("./session.js").Session} Session */

/** Wrappers share a request's session. Otherwise the last to end might set the older token. */
const sessions = shared("requestSessions", () => /** @type {WeakMap<object, Map<string, Session>>} */ (new WeakMap()));

/** From which cookies each was made. An application that is mounted in another gets a copy of the request. */
const origins = shared("sessionOrigins", () => /** @type {WeakMap<Session, string>} */ (new WeakMap()));

/** @param {Cookie} cookie @param {object} request @param {string | null} header its cookies @returns {Session} */
function sessionOf(cookie, request, header) {
  const byName = sessions.get(request) ?? new Map();
  if (!byName.has(cookie.name)) {
    const [outer, origin] = [currentSession(), `${cookie.name} ${header}`];
    const session = outer && origins.get(outer) === origin ? outer : cookie.sessionOf(header, request);
    origins.set(session, origin);
    sessions.set(request, byName.set(cookie.name, session));
  }
  return byName.get(cookie.name);
}

/** Also waits for the writes that `body` has not awaited. @template T @param {Session} session @param {() => T} body */
async function runToEnd(session, body) {
  try {
    return await session.run(body);
  } finally {
    await Promise.all(session._writes);
  }
}

/** @param {{get(name: string): string | null}} headers */
const isForwardedHttps = (headers) => /^https/i.test(headers.get("x-forwarded-proto") ?? "");

/**
 * Returns a copy, because a response may be immutable, or serve many users.
 * @param {Response} response @param {string} line
 */
function withCookie(response, line) {
  if (!(response?.status >= 200)) return response; // an upgrade to WebSocket cannot be copied
  const headers = new Headers(response.headers);
  headers.append("Set-Cookie", line);
  for (const name of new Set(["cache-control", ...headers.keys()])) {
    const [value, own] = [headers.get(name), forOneUser(name, headers.get(name) ?? "")];
    if (own !== value) headers.set(name, String(own));
  }
  return new Response(response.body, { status: response.status, statusText: response.statusText, headers });
}

/** The server's own response to an error would lack the cookie. @param {any} error */
function responseTo(error) {
  // What redirect() and notFound() of Next.js throw.
  const redirect = /^NEXT_REDIRECT;\w+;(.*);(3\d\d);$/s.exec(error?.digest);
  if (redirect) return new Response(null, { status: Number(redirect[2]), headers: { Location: redirect[1] } });
  const refusal = /^NEXT_HTTP_ERROR_FALLBACK;(4\d\d)$/.exec(error?.digest);
  if (refusal) return new Response(null, { status: Number(refusal[1]) });
  console.error(error);
  return new Response("Internal Server Error", { status: 500 });
}

/** @param {Cookie} cookie @param {Session} session @param {Request} request @param {() => any} handle */
async function respond(cookie, session, request, handle) {
  /** @param {Response} response */
  const finish = (response) => {
    // Ours would replace the cookie of a service whose response the handler passes on.
    for (const theirs of (session.wrote && response?.headers?.getSetCookie?.()) || []) {
      if (theirs.startsWith(`${cookie.name}=`)) session.include(cookie.sessionOf(theirs, request));
    }
    const line = cookie.lineOf(session, request.url.startsWith("https:") || isForwardedHttps(request.headers));
    return line ? withCookie(response, line) : response;
  };
  return runToEnd(session, handle).then(finish, (error) => {
    if (error instanceof Response) throw finish(error);
    if (!session.wrote) throw error;
    return finish(responseTo(error));
  });
}

/** @param {(request: any, ...more: any) => unknown} handler @param {import("../web.js").CookieOptions} options */
function withSession(handler, options) {
  if (typeof handler !== "function") throw new TypeError("call withSession(handler, { secret })");
  const cookie = new Cookie(options);
  /** @param {Request} request @param {unknown[]} more */
  return async (request, ...more) => {
    if (typeof request?.headers?.get !== "function") throw new TypeError("the first argument must be a Request");
    const session = sessionOf(cookie, request, request.headers.get("cookie"));
    return respond(cookie, session, request, () => handler(request, ...more));
  };
}

module.exports = { isForwardedHttps, respond, runToEnd, sessionOf, withSession };

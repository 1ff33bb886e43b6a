"use strict";
// Delays a response until the request's writes have finished, and then adds the cookie with the session token.

const { setImmediate: nextTurn } = require("node:timers/promises");
const { lineOf } = require("./cookie.js");
const { HeldResponse, headersSentError } = require("./held_response.js");
const { shared } = require("./shared.js");

/**
 * @typedef {import("./session.js").Session} Session
 *
 * Returns whether a Set-Cookie line may still be sent, or undefined if the check does not apply to that line.
 * @typedef {(line: string) => Promise<boolean> | undefined} CookieCheck
 */

/** @type {WeakMap<Session, CookieCheck[]>} */
const cookieChecks = shared("cookieChecks", () => new WeakMap());

/** @param {Session} session @param {CookieCheck} check */
function addCookieCheck(session, check) {
  cookieChecks.get(session)?.push(check);
}

/** @param {any} res @returns {string[]} */
const cookiesOf = (res) => [].concat(res.getHeader("Set-Cookie") ?? []);

/**
 * Rewrites a caching header's value so that shared caches do not store the response. Other headers are unchanged.
 * @param {string} name @param {unknown} value
 */
function forOneUser(name, value) {
  if (/^x-accel-expires$/i.test(name)) return "0";
  const isSurrogate = /^surrogate-control$/i.test(name);
  if (!isSurrogate && !/(^|cdn-)cache-control$/i.test(name)) return value;
  const directives = (String(value).match(/(?:"[^"]*"|[^,])+/g) ?? []).map((one) => one.trim());
  const forAll = isSurrogate ? /^(max-age|no-store)\b/i : /^(public|private|s-maxage)\b/i;
  return [isSurrogate ? "no-store" : "private", ...directives.filter((one) => one && !forAll.test(one))].join(", ");
}

/** Returns the names and values of the headers among the arguments of writeHead. @param {any[]} all @returns {any[]} */
function headersIn(all) {
  const given = all.find((one) => one && typeof one === "object") ?? {};
  if (!Array.isArray(given)) return Object.entries(given);
  return Array.isArray(given[0]) ? given : given.flatMap((name, i) => (i % 2 ? [] : [[name, given[i + 1]]]));
}

/** Returns the values of Set-Cookie once writeHead has got these arguments. @param {any} res @param {any[]} all */
function cookiesAfter(res, all) {
  const given = headersIn(all).filter(([name]) => /^set-cookie$/i.test(name));
  return given.length ? given.flatMap(([, value]) => value) : cookiesOf(res);
}

/**
 * Applies the headers in writeHead's arguments now, so that they cannot overwrite the token cookie later. Returns the
 * remaining arguments.
 * @param {any} res @param {any[]} all
 */
function withoutHeaders(res, all) {
  const pairs = headersIn(all);
  for (const [name] of pairs) res.removeHeader(name);
  for (const [name, value] of pairs) {
    res.setHeader(name, res.hasHeader(name) ? [res.getHeader(name), value].flat() : value);
  }
  return all.slice(0, typeof all[1] === "string" ? 2 : 1);
}

/**
 * Whether Node.js would throw for this response call. Such a call is not deferred, so that the caller gets the error.
 * @param {any} res @param {string} name @param {any[]} all
 */
function isRefused(res, name, [first, second]) {
  const isChunk = typeof first === "string" || ArrayBuffer.isView(first);
  if (name === "write" && !isChunk) return true;
  if (name === "end" && first && !isChunk && typeof first !== "function") return true;
  const status = (name === "writeHead" ? first : res.statusCode) | 0;
  const isBadMessage = name === "writeHead" && typeof second === "string" && /[^\t\x20-\x7e\x80-\xff]/.test(second);
  return !res.headersSent && (status < 100 || status > 999 || isBadMessage);
}

/**
 * Calls `ended` as soon as the application calls res.end. Later middleware, such as compression() or express-session,
 * replaces res.end, and forwards the call only after sending the headers.
 * @param {any} res @param {() => void} ended
 */
function watchEnd(res, ended) {
  /** @param {Function} end */
  const watched = (end) => (/** @type {unknown[]} */ ...all) => (ended(), end.apply(res, all));
  let end = watched(res.end);
  Object.defineProperty(res, "end", {
    get: () => end,
    set(next) {
      end = watched(next);
    },
    configurable: true,
    enumerable: true,
  });
}

/**
 * Delays the headers while a write of the session is in flight. Otherwise express-session would send them before its
 * save ends, and the browser would follow a redirect with a token from before the login.
 *
 * For methods other than GET and HEAD, the headers also wait until the body begins, and then for one turn of the event
 * loop. That delay shows whether the handler has finished.
 * @param {any} res @param {import("./exchange.js").Exchange} exchange @param {() => boolean} isHttps
 */
function holdResponse(res, exchange, isHttps) {
  const { session } = exchange;
  const held = new HeldResponse(res, session);
  let hasBegun = false;
  let isWaiting = false;
  let isFinished = false;
  let awaitsEnd = false;
  let hasCookie = false;
  /** The Content-Type passed to writeHead, which getHeader does not return. @type {unknown} */
  let givenType;
  exchange.contentType = () => givenType ?? res.getHeader("Content-Type");
  exchange.isBodyOpen = () => !res.writableEnded;
  exchange.failHeldResponse = () => held.fail();
  exchange.holdUntilEnd = () => watchEnd(res, () => {
    if (held.isHeld && !awaitsEnd) held.keepConnection(() => isWaiting || beginBody()); // writeHead was called earlier
    awaitsEnd = isFinished = true;
  });
  /** @type {CookieCheck[]} */
  const checks = [];
  cookieChecks.set(session, checks);
  const { writeHead, write, end, flushHeaders, flush } = res;
  /** @type {Record<string, (...all: any[]) => unknown>} */
  const originals = { writeHead, write, end, flushHeaders, ...(flush && { flush }) }; // compression() adds `flush`
  /** @type {typeof originals} */
  const inner = {
    ...originals,
    writeHead(...all) {
      if (res.headersSent) return writeHead.apply(res, all);
      givenType = headersIn(all).find(([name]) => /^content-type$/i.test(name))?.[1];
      const lines = exchange.send(isHttps, isFinished, () => cookiesAfter(res, all)).map(lineOf);
      if (!lines.length) return writeHead.apply(res, all);
      const rest = withoutHeaders(res, all);
      res.setHeader("Set-Cookie", [...cookiesOf(res), ...lines]);
      // Mark a response that sets the token cookie as private. A shared cache could otherwise give it to other users,
      // and overwrite their newer tokens.
      hasCookie = session.wrote;
      for (const name of hasCookie ? new Set(["Cache-Control", ...res.getHeaderNames()]) : []) {
        if (/-control$|^x-accel-expires$/i.test(name)) res.setHeader(name, res.getHeader(name) ?? "");
      }
      return writeHead.apply(res, rest);
    },
  };
  const mustWait = () => exchange.writesInFlight().length > 0 || !(exchange.isSafe || isFinished);

  function beginBody() {
    isWaiting = true;
    const verdicts = (checks.length ? cookiesOf(res) : []).flatMap((line) =>
      checks.flatMap((check) => check(line)?.then((isValid) => (isValid ? undefined : line)) ?? []));
    if (!mustWait() && !verdicts.length) return void held.release(inner);
    held.keepConnection();
    return releaseLater(verdicts).catch((error) => res.destroy(error)); // no caller is left to get the error
  }

  /** @param {Promise<string | undefined>[]} verdicts each resolves to a Set-Cookie line to drop, or to undefined */
  async function releaseLater(verdicts) {
    const [obsolete] = await Promise.all([Promise.all(verdicts), exchange.awaitWrites(), nextTurn()]);
    await Promise.all(session._saves); // express-session saves only in res.end, which may follow the headers
    isFinished ||= held.bytes >= Number(res.getHeader("Content-Length") ?? Infinity);
    held.release(inner, () => {
      if (obsolete.some(Boolean)) res.setHeader("Set-Cookie", cookiesOf(res).filter((one) => !obsolete.includes(one)));
    });
  }

  for (const method of ["setHeader", "appendHeader", "removeHeader"].filter((one) => res[one])) {
    const change = res[method];
    res[method] = (/** @type {string} */ name, /** @type {unknown} */ value) => {
      if (held.isHeld) throw headersSentError(method.replace("Header", ""));
      // Earlier middleware may set caching headers after the token cookie is added, so make those private too.
      return change.call(res, name, hasCookie ? forOneUser(name, value) : value);
    };
  }

  for (const name of Object.keys(inner)) {
    res[name] = (/** @type {any[]} */ ...all) => {
      if (hasBegun ? !held.isHeld : name === "flush") return inner[name].apply(res, all);
      if (isRefused(res, name, all)) return originals[name].apply(res, all);
      // Call writeHead implicitly, as Node.js does, so that other middleware adds its headers in time.
      if (!res.headersSent && ["write", "flushHeaders"].includes(name)) res.writeHead(res.statusCode);
      if (!hasBegun && !res.headersSent && (mustWait() || checks.length || awaitsEnd)) {
        if (name === "writeHead") all = withoutHeaders(res, all);
        held.begin();
        // If the connection is closed, stop waiting for res.end, which never comes if a session store's wrapper hangs.
        if (awaitsEnd) held.keepConnection(() => isWaiting || beginBody());
      }
      hasBegun = true;
      if (!held.isHeld) return (held.forgetListeners(), inner[name].apply(res, all));
      const result = held.add(name, all);
      // Report no backpressure while waiting for res.end, because the body is already in memory. A writer that waits
      // for "drain" or for its callback would never call res.end.
      if (awaitsEnd && name !== "end" && typeof all.at(-1) !== "function") return name === "write" || result;
      // Start sending once the body begins. In HTTP/2, start at writeHead, which itself sends the headers.
      if (!isWaiting && name !== "flush" && (name !== "writeHead" || res.stream)) beginBody();
      return result;
    };
  }
  if (!exchange.isSafe) watchEnd(res, () => (isFinished = true));
}

module.exports = { addCookieCheck, forOneUser, holdResponse };

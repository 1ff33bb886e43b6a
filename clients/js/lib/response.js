"use strict";
// Holds a response back until the token's cookie covers the request's writes, and then adds that cookie.

const { shared } = require("./shared.js");

/**
 * @typedef {import("./session.js").Session} Session
 *
 * Says whether a Set-Cookie line may still be sent. Returns nothing for a line that is not its business.
 * @typedef {(line: string) => Promise<boolean> | undefined} CookieCheck
 */

/** @type {WeakMap<Session, CookieCheck[]>} */
const cookieChecks = shared("cookieChecks", () => new WeakMap());

/** @param {Session} session @param {CookieCheck} check */
function addCookieCheck(session, check) {
  cookieChecks.get(session)?.push(check);
}

/** @param {any} res @returns {string[]} */
const cookiesOf = (res) => [res.getHeader("Set-Cookie") ?? []].flat();

/**
 * Returns a header's value without what lets a shared cache store the response.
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

/**
 * Sets the headers among the arguments of writeHead, which would replace ours. Returns the other arguments.
 * @param {any} res @param {any[]} all
 */
function withoutHeaders(res, all) {
  const given = all.length > 1 && typeof all.at(-1) === "object" ? all.at(-1) : null;
  /** @type {any[]} */
  let pairs = Object.entries(given ?? {});
  if (Array.isArray(given)) {
    pairs = Array.isArray(given[0]) ? given : given.flatMap((name, i) => (i % 2 ? [] : [[name, given[i + 1]]]));
  }
  for (const [name] of pairs) res.removeHeader(name);
  for (const [name, value] of pairs) {
    res.setHeader(name, res.hasHeader(name) ? [res.getHeader(name), value].flat() : value);
  }
  return given ? all.slice(0, -1) : all;
}

/**
 * Returns a function that emits "drain". res.emit alone is not enough: compression() takes those listeners for its own
 * stream, which has never been full.
 * @param {any} res
 */
function drainerOf(res) {
  /** @type {Function[] | undefined} */
  let listeners = [];
  const { on } = res;
  const isTaken = (/** @type {Function} */ listener) => !res.rawListeners("drain").includes(listener);
  res.on = (/** @type {string} */ event, /** @type {Function} */ listener) => {
    const result = on.call(res, event, listener);
    if (event === "drain" && !res.writableEnded && listeners && isTaken(listener)) listeners.push(listener);
    return result;
  };
  return (/** @type {boolean} */ isDue) => {
    const taken = listeners?.filter(isTaken) ?? [];
    listeners = undefined;
    if (!isDue) return;
    res.emit("drain");
    for (const listener of taken) listener.call(res);
  };
}

/**
 * Holds the headers back while a write of the session is in flight. Otherwise: express-session sends them before its
 * save has ended, and the browser follows the redirect with a token from before the login.
 * @param {any} res @param {Session} session @param {() => string | undefined} cookie
 */
function holdResponse(res, session, cookie) {
  /** @type {[string, any[]][] | undefined} */
  let held;
  let hasBegun = false;
  let hasCookie = false;
  /** @type {CookieCheck[]} */
  const checks = [];
  cookieChecks.set(session, checks);
  const drain = drainerOf(res);
  const { writeHead, write, end, flushHeaders, flush } = res;
  /** @type {Record<string, (...all: any[]) => unknown>} */
  const inner = {
    write, end, flushHeaders,
    ...(flush && { flush }), // of compression()
    writeHead(...all) {
      const value = res.headersSent ? undefined : cookie();
      if (!value) return writeHead.apply(res, all);
      const rest = withoutHeaders(res, all);
      res.setHeader("Set-Cookie", [...cookiesOf(res), value]);
      // Otherwise a cache gives this token to other users, in place of their newer ones.
      hasCookie = true;
      for (const name of new Set(["Cache-Control", ...res.getHeaderNames()])) {
        if (/-control$|^x-accel-expires$/i.test(name)) res.setHeader(name, res.getHeader(name) ?? "");
      }
      return writeHead.apply(res, rest);
    },
  };

  function begin() {
    hasBegun = true;
    const verdicts = (checks.length ? cookiesOf(res) : []).flatMap((line) =>
      checks.flatMap((check) => check(line)?.then((isValid) => (isValid ? undefined : line)) ?? []));
    if (!session._writes.size && !verdicts.length) return drain(false);
    held = [];
    Object.defineProperty(res, "headersSent", { value: true, configurable: true });
    return release(verdicts).catch((error) => res.destroy(error)); // its caller has long returned
  }

  /** @param {Promise<string | undefined>[]} verdicts the cookies that must not be sent */
  async function release(verdicts) {
    const { statusCode } = res;
    // Not for writes that begin later, which a job in the background may add for ever. But express-session saves only
    // in res.end, which may follow the headers.
    const [obsolete] = await Promise.all([Promise.all(verdicts), ...session._writes]);
    await Promise.all(session._saves);
    const calls = held ?? [];
    held = undefined;
    delete res.headersSent;
    res.statusCode = statusCode;
    if (obsolete.some(Boolean)) res.setHeader("Set-Cookie", cookiesOf(res).filter((line) => !obsolete.includes(line)));
    let hasRoom = false;
    for (const [name, all] of calls) {
      // Others ask for the headers again as long as none are stored.
      if (name === "writeHead" && res.headersSent) continue;
      const result = inner[name].apply(res, all);
      if (name === "write") hasRoom = Boolean(result);
    }
    drain(hasRoom && !res.writableEnded);
  }

  for (const method of ["setHeader", "appendHeader", "removeHeader"].filter((one) => res[one])) {
    const change = res[method];
    res[method] = (/** @type {string} */ name, /** @type {unknown} */ value) => {
      // Middleware that stands before ours sets its headers after ours.
      if (!held) return change.call(res, name, hasCookie ? forOneUser(name, value) : value);
      // To the application, the headers that are held have been sent.
      const error = new Error(`Cannot ${method.replace("Header", "")} headers after they are sent to the client`);
      throw Object.assign(error, { code: "ERR_HTTP_HEADERS_SENT" });
    };
  }

  for (const name of Object.keys(inner)) {
    res[name] = (/** @type {any[]} */ ...all) => {
      // As Node.js would do, so that other middleware adds its headers in time.
      if (!hasBegun && !res.headersSent && ["write", "flushHeaders"].includes(name)) res.writeHead(res.statusCode);
      if (!hasBegun && name !== "flush") begin();
      if (!held) return inner[name].apply(res, all);
      held.push([name, all]);
      return name === "write" ? false : res;
    };
  }
}

module.exports = { addCookieCheck, forOneUser, holdResponse };

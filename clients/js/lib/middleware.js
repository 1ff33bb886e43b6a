"use strict";
// Carries each user's session token in a cookie. It is signed, because a forged token can read uncommitted data.

const { createHmac, timingSafeEqual } = require("node:crypto");
const { noOthers } = require("./reads.js");
const { Session } = require("./session.js");

/** The mark of our session store. */
const IS_STORE = Symbol("tidemark.store");

/** The Python package has the same format. @param {string | Uint8Array} secret @param {string} token */
function signatureOf(secret, token) {
  return createHmac("sha256", secret).update(`tidemark-session:${token}`).digest("base64url");
}

/**
 * Returns the session of a request. Without a valid cookie it has no token.
 * @param {string} header @param {string} name @param {(string | Uint8Array)[]} secrets
 * @param {(error: any) => unknown} onLost
 */
function sessionOf(header, name, secrets, onLost) {
  const tokens = new Set();
  for (const pair of header.split(";")) {
    const [, found, token, signature] = /^([^=]+)=([\w:+-]+)\.([\w-]{43})$/.exec(pair.trim()) ?? [];
    if (found !== name) continue;
    const given = Buffer.from(signature);
    if (secrets.some((one) => timingSafeEqual(given, Buffer.from(signatureOf(one, token))))) tokens.add(token);
  }
  try {
    // Of one for the host and one for its domain, either may be the older.
    return new Session(tokens.size === 1 ? [...tokens][0] : undefined, { onLost });
  } catch {
    return new Session(undefined, { onLost });
  }
}

/**
 * The listeners of a request run in the context of its socket, or of whoever ends it. That may be another user.
 * @param {any} emitter @param {Session} session
 */
function bindEvents(emitter, session) {
  const emit = emitter.emit;
  emitter.emit = (/** @type {unknown[]} */ ...all) => session.run(() => emit.apply(emitter, all));
}

/**
 * Adds a cookie to the arguments of writeHead, whose headers would replace those that were set before.
 * @param {any} res @param {any[]} all @param {string} cookie
 */
function withCookie(res, all, cookie) {
  const given = all.length > 1 && typeof all.at(-1) === "object" ? all.at(-1) : null;
  /** @type {any[]} */
  let pairs = Object.entries(given ?? {});
  if (Array.isArray(given)) {
    pairs = Array.isArray(given[0]) ? given : given.flatMap((name, i) => (i % 2 ? [] : [[name, given[i + 1]]]));
  }
  for (const [name] of pairs) res.removeHeader(name);
  for (const [name, value] of [...pairs, ["Set-Cookie", cookie]]) {
    res.setHeader(name, res.hasHeader(name) ? [res.getHeader(name), value].flat() : value);
  }
  return given ? all.slice(0, -1) : all;
}

/**
 * Holds the headers back while a write of the session is under way. Otherwise: express-session sends them before its
 * save has ended, and the browser follows the redirect with a token from before the login.
 * @param {any} res @param {Session} session @param {() => string | undefined} cookie
 */
function holdResponse(res, session, cookie) {
  /** @type {[string, any[]][] | undefined} */
  let held;
  let hasBegun = false;
  const { writeHead, write, end, flushHeaders } = res;
  /** @type {Record<string, (...all: any[]) => unknown>} */
  const inner = {
    write, end, flushHeaders,
    writeHead(...all) {
      const value = res.headersSent ? undefined : cookie();
      return writeHead.apply(res, value ? withCookie(res, all, value) : all);
    },
  };

  async function release() {
    const { statusCode } = res;
    while (session._writes.size) await Promise.all(session._writes);
    const calls = held ?? [];
    held = undefined;
    delete res.headersSent;
    res.statusCode = statusCode;
    try {
      let hasRoom = true;
      for (const [name, all] of calls) {
        // Others ask for the headers again as long as none are stored.
        if (name === "writeHead" && res.headersSent) continue;
        const result = inner[name].apply(res, all);
        if (name === "write") hasRoom = Boolean(result);
      }
      if (hasRoom && !res.writableEnded && calls.some(([name]) => name === "write")) res.emit("drain");
    } catch (error) {
      res.destroy(error); // its caller has long returned
    }
  }

  // To the application, the headers that are held have been sent.
  for (const name of ["setHeader", "appendHeader", "removeHeader"].filter((one) => res[one])) {
    const change = res[name];
    res[name] = (/** @type {any[]} */ ...all) => {
      if (!held) return change.apply(res, all);
      const error = new Error("Cannot change headers after they are sent to the client");
      throw Object.assign(error, { code: "ERR_HTTP_HEADERS_SENT" });
    };
  }

  for (const name of Object.keys(inner)) {
    res[name] = (/** @type {any[]} */ ...all) => {
      // As Node.js would do, so that other middleware adds its headers in time.
      if (!hasBegun && session._writes.size && ["write", "flushHeaders"].includes(name)) res.writeHead(res.statusCode);
      if (!hasBegun && session._writes.size) {
        held = [];
        Object.defineProperty(res, "headersSent", { value: true, configurable: true });
        release();
      }
      hasBegun = true;
      if (!held) return inner[name].apply(res, all);
      held.push([name, all]);
      return name === "write" ? false : res;
    };
  }
}

/** @param {import("../express.js").MiddlewareOptions} options */
function middleware({
  secret, cookieName = "tidemark", domain, secure, sameSite = "Lax", maxAgeMs = 365 * 86_400_000, onLost, ...rest
} = /** @type {any} */ ({})) {
  noOthers(rest);
  const secrets = /** @type {(string | Uint8Array)[]} */ ([secret].flat());
  if (!secrets.length || !secrets.every((one) => one?.length)) {
    throw new TypeError("the cookie needs a secret, which is the same for all web servers");
  }
  if (!cookieName || !/^[\w.-]+$/.test(cookieName + (domain ?? ""))) {
    throw new TypeError("cookieName and domain may have letters, digits, '.', '-' and '_'");
  }
  if (!/^(lax|strict|none)$/i.test(sameSite)) throw new TypeError('sameSite must be "Lax", "Strict" or "None"');

  /** @param {any} req @param {Session} session */
  function cookieOf(req, { wrote, token }) {
    // Only after writes. Otherwise the late response to a read would replace the token of a write.
    if (!wrote) return undefined;
    const value = token ? `${token}.${signatureOf(secrets[0], token)}` : "";
    const maxAge = token ? Math.floor(maxAgeMs / 1000) : 0;
    const isSecure = secure ?? (req.secure || req.socket?.encrypted || /none/i.test(sameSite));
    return `${cookieName}=${value}; Path=/; Max-Age=${maxAge}; HttpOnly; SameSite=${sameSite}` +
      (domain ? `; Domain=${domain}` : "") + (isSecure ? "; Secure" : "");
  }

  /** @param {any} req @param {any} res @param {(error?: unknown) => void} next */
  return function tidemark(req, res, next) {
    if (req.tidemark instanceof Session) return req.tidemark.run(next);
    if (req.sessionStore?.[IS_STORE]) return next(new Error("Tidemark's middleware must stand before express-session"));
    const session = sessionOf(req.headers.cookie ?? "", cookieName, secrets, (error) => {
      if (onLost) return onLost(req, error);
      const what = "a user's session begins anew, because the cluster lacks what it has seen";
      return process.emitWarning(`${what}: ${error.message}`, "TidemarkWarning");
    });
    req.tidemark = session;
    bindEvents(req, session);
    bindEvents(res, session);
    holdResponse(res, session, () => cookieOf(req, session));
    return session.run(next);
  };
}

module.exports = { IS_STORE, middleware };

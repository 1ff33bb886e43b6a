"use strict";
// Carries each user's session token in a signed cookie.

const { noOthers } = require("./reads.js");
const { holdResponse } = require("./response.js");
const { Session } = require("./session.js");
const { secretsOf, signToken, verifyToken } = require("./signing.js");

/** The mark of our session store. */
const IS_STORE = Symbol("tidemark.store");

/** express-session gives a store only an id, for which the store finds the request here. @type {Map<Session, any>} */
const openRequests = new Map();

// With `assumeNew`, the cookie of a user who has written and has no token. Without one, that user would count as new.
const NO_TOKEN = "none";

/**
 * The listeners of a request run in the context of its socket, or of whoever ends it. That may be another user.
 * @param {any} emitter @param {Session} session
 */
function bindEvents(emitter, session) {
  const emit = emitter.emit;
  emitter.emit = (/** @type {unknown[]} */ ...all) => session.run(() => emit.apply(emitter, all));
}

/** @param {any} req @param {any} res */
function noteOpen(req, res) {
  if (!res.socket || res.socket.destroyed) return; // no event would remove it
  openRequests.set(req.tidemark, req);
  for (const event of ["finish", "close"]) res.once(event, () => openRequests.delete(req.tidemark));
}

/** @param {import("../express.js").MiddlewareOptions} options */
function middleware({
  secret, cookieName = "tidemark", domain, secure, sameSite = "Lax", maxAgeMs = 365 * 86_400_000, onLost,
  assumeNew = false, ...rest
} = /** @type {any} */ ({})) {
  noOthers(rest);
  const secrets = secretsOf(secret);
  if (!cookieName || !/^[\w.-]+$/.test(cookieName + (domain ?? ""))) {
    throw new TypeError("cookieName and domain may have letters, digits, '.', '-' and '_'");
  }
  if (!/^(lax|strict|none)$/i.test(sameSite)) throw new TypeError('sameSite must be "Lax", "Strict" or "None"');
  if (typeof assumeNew !== "boolean") throw new TypeError("assumeNew must be true or false");
  let hasWarned = false;

  /** Returns the session token in a Cookie header. @param {string} header */
  function tokenIn(header) {
    const values = header.split(";").map((pair) => pair.trim()).filter((pair) => pair.startsWith(`${cookieName}=`))
      .map((pair) => pair.slice(cookieName.length + 1));
    if (assumeNew && !values.length) return "new";
    const tokens = new Set(values.map((value) => verifyToken(value, secrets).token).filter(Boolean));
    if (!tokens.size && !hasWarned && values.some((value) => !["", '""', NO_TOKEN].includes(value))) {
      hasWarned = true;
      const what = `the cookie ${cookieName} has a wrong signature, so its user's reads go to the leader`;
      process.emitWarning(`${what}: check that all web servers have the same secret`, "TidemarkWarning");
    }
    // Of one for the host and one for its domain, either may be the older.
    return tokens.size === 1 && !values.includes(NO_TOKEN) ? [...tokens][0] : undefined;
  }

  /** @param {any} req @param {Session} session */
  function cookieOf(req, session) {
    // Only after writes. Otherwise the late response to a read would replace the token of a write.
    if (!session.wrote) return undefined;
    const value = signToken(session, secrets) || (assumeNew ? NO_TOKEN : "");
    const maxAge = value ? Math.floor(maxAgeMs / 1000) : 0;
    const isSecure = secure ?? (req.secure || req.socket?.encrypted || /none/i.test(sameSite));
    return `${cookieName}=${value}; Path=/; Max-Age=${maxAge}; HttpOnly; SameSite=${sameSite}` +
      (domain ? `; Domain=${domain}` : "") + (isSecure ? "; Secure" : "");
  }

  /** @param {any} req @param {any} res @param {(error?: unknown) => void} next */
  return function tidemark(req, res, next) {
    if (req.tidemark instanceof Session) return req.tidemark.run(next);
    if (req.sessionStore?.[IS_STORE]) return next(new Error("Tidemark's middleware must stand before express-session"));
    /** @param {any} error */
    const reportLoss = (error) => {
      if (onLost) return onLost(req, error);
      const what = "a user's session begins anew, because the cluster lacks what it has seen";
      return process.emitWarning(`${what}: ${error.message}`, "TidemarkWarning");
    };
    const session = new Session(tokenIn(req.headers.cookie ?? ""), { onLost: reportLoss });
    req.tidemark = session;
    noteOpen(req, res);
    bindEvents(req, session);
    bindEvents(res, session);
    holdResponse(res, session, () => cookieOf(req, session));
    return session.run(next);
  };
}

module.exports = { IS_STORE, middleware, openRequests };

"use strict";
// The signed cookie that carries a user's session token. The Python package has the same format.

const { unescape } = require("node:querystring");
const { noOthers } = require("./reads.js");
const { Session } = require("./session.js");
const { secretsOf, signToken, verifyToken } = require("./signing.js");

// With `assumeNew`, the cookie of a user who has written and has no token. Without one, that user would count as new.
const NO_TOKEN = "none";
// The defaults of express-session, Fastify, Django, and Flask and Starlette.
const LOGIN_COOKIES = ["connect.sid", "sessionId", "sessionid", "session"];

class Cookie {
  #secrets;
  #options;
  #hasWarned = false;

  /** @param {import("../web.js").CookieOptions} options */
  constructor({
    secret, cookieName = "tidemark", domain, secure, sameSite = "Lax", maxAgeMs = 365 * 86_400_000, onLost,
    assumeNew = false, loginCookies = LOGIN_COOKIES, ...rest
  } = /** @type {any} */ ({})) {
    noOthers(rest);
    this.#secrets = secretsOf(secret);
    if (!cookieName || !/^[\w.-]+$/.test(cookieName + (domain ?? ""))) {
      throw new TypeError("cookieName and domain may have letters, digits, '.', '-' and '_'");
    }
    if (!/^(lax|strict|none)$/i.test(sameSite)) throw new TypeError('sameSite must be "Lax", "Strict" or "None"');
    if (typeof assumeNew !== "boolean") throw new TypeError("assumeNew must be true or false");
    if (!Array.isArray(loginCookies)) throw new TypeError("loginCookies must be an array of names");
    this.name = cookieName;
    this.#options = { domain, secure, sameSite, maxAgeMs, onLost, assumeNew, loginCookies };
  }

  /** @param {string | null | undefined} header the request's cookies @param {unknown} request for `onLost` */
  sessionOf(header, request) {
    const { onLost } = this.#options;
    /** @param {any} error */
    const reportLoss = (error) => {
      if (onLost) return onLost(request, error);
      const what = "a user's session begins anew, because the cluster lacks what it has seen";
      return process.emitWarning(`${what}: ${error.message}`, "TidemarkWarning");
    };
    return new Session(this.#tokenIn(header ?? ""), { onLost: reportLoss });
  }

  /** @param {Session} session @param {boolean} isHttps */
  fieldsOf(session, isHttps) {
    const { domain, sameSite, maxAgeMs, assumeNew, secure } = this.#options;
    const value = signToken(session, this.#secrets) || (assumeNew ? NO_TOKEN : "");
    return {
      name: this.name, value, path: "/", maxAge: value ? Math.floor(maxAgeMs / 1000) : 0, httpOnly: true, sameSite,
      domain, secure: secure ?? (isHttps || /none/i.test(sameSite)),
    };
  }

  /** Returns the value for Set-Cookie, if the cookie is to be set. @param {Session} session @param {boolean} isHttps */
  lineOf(session, isHttps) {
    // Only after writes. Otherwise the late response to a read would replace the token of a write.
    if (!session.wrote) return undefined;
    const { name, value, maxAge, sameSite, domain, secure } = this.fieldsOf(session, isHttps);
    return `${name}=${value}; Path=/; Max-Age=${maxAge}; HttpOnly; SameSite=${sameSite}` +
      (domain ? `; Domain=${domain}` : "") + (secure ? "; Secure" : "");
  }

  /** @param {string} header */
  #tokenIn(header) {
    const pairs = header.split(";").map((pair) => pair.trim());
    /** Next.js percent-encodes the values that it sets. @param {string} name */
    const valuesOf = (name) =>
      pairs.filter((pair) => pair.startsWith(`${name}=`)).map((pair) => unescape(pair.slice(name.length + 1)));
    const [values, { assumeNew, loginCookies }] = [valuesOf(this.name), this.#options];
    if (assumeNew && !values.length && !loginCookies.flatMap(valuesOf).length) return "new";
    const tokens = new Set(values.map((value) => verifyToken(value, this.#secrets).token).filter(Boolean));
    if (!tokens.size && !this.#hasWarned && values.some((value) => !["", '""', NO_TOKEN].includes(value))) {
      this.#hasWarned = true;
      const what = `the cookie ${this.name} has a wrong signature, so its user's reads go to the leader`;
      process.emitWarning(`${what}: check that all web servers have the same secret`, "TidemarkWarning");
    }
    // Of one for the host and one for its domain, either may be the older.
    return tokens.size === 1 && !values.includes(NO_TOKEN) ? [...tokens][0] : undefined;
  }
}

module.exports = { Cookie };

"use strict";
// The keys that hold web sessions, for the stores of Express and Fastify.

const { createHash } = require("node:crypto");
const { ConditionFailed, HistoryLost } = require("./errors.js");
const { noOthers } = require("./reads.js");
const { Session } = require("./session.js");
const { decode, encode, encodeShort } = require("./stored_session.js");

/**
 * @typedef {Record<string, any>} Data
 * @typedef {(error?: unknown, result?: unknown) => void} Callback
 * @typedef {{version: string, data: Data, expires: number}} Stored
 */

const MAX_TTL_MS = 3650 * 86_400_000;

/**
 * Whether two cookies differ only by the time at which they were renewed. express-session loses milliseconds.
 * @param {Data} [one] @param {Data} [other]
 */
function areAlike({ expires, originalMaxAge, ...rest } = {}, other = {}) {
  return !expires === !other.expires && Math.abs((originalMaxAge ?? 0) - (other.originalMaxAge ?? 0)) < 1000 &&
    Object.keys(rest).every((name) => rest[name] === other[name]);
}

/** @param {unknown} error */
function unlessConditionFailed(error) {
  if (!(error instanceof ConditionFailed)) throw error;
  return undefined;
}

/** @param {Promise<unknown>} work @param {Callback} [done] */
function report(work, done = (error) => error && process.emitWarning(String(error), "TidemarkWarning")) {
  // Outside of the promise, so that what the callback throws is an ordinary exception.
  work.then((result) => process.nextTick(done, null, result), (error) => process.nextTick(done, error));
}

/** @param {any} db @param {import("../express.js").StoreOptions} [options] */
function sessionKeys(db, { prefix = "sessions/", ttlMs = 86_400_000, ...rest } = {}) {
  noOthers(rest);

  /** Who may list keys does not learn the ids. @param {string} sid */
  const keyOf = (sid) => prefix + createHash("sha256").update(sid).digest("hex");

  /**
   * @param {string} sid @param {{session: Session, maxStalenessMs?: 0}} how
   * @returns {Promise<Stored | undefined>}
   */
  async function fetch(sid, how) {
    // Overrides a node's --stale-if-error-ms, which would keep a session alive after its logout.
    const entry = await db.read(keyOf(sid), how.maxStalenessMs === 0 ? how : { ...how, staleIfErrorMs: 0 });
    // A key outlives its time while the cluster has no leader.
    return entry?.value.expires > Date.now() ? { ...decode(entry.value), version: entry.version ?? "*" } : undefined;
  }

  /** @param {string} sid @param {Session} session */
  async function find(sid, session) {
    // Whoever has a login cookie is not new.
    const token = session.token === "new" ? undefined : session.token;
    try {
      // In a session of its own. Otherwise every request would be ahead of the mirrors.
      const stored = token ? await fetch(sid, { session: new Session(token) }) : undefined;
      if (stored) return stored;
    } catch (error) {
      if (!(error instanceof HistoryLost)) throw error;
    }
    // A write that overlapped the login may have left an older token, and a new session would replace this one.
    return fetch(sid, { session, maxStalenessMs: 0 });
  }

  /** @param {Data} data */
  const expiryOf = ({ cookie }) => (cookie?.expires ? new Date(cookie.expires).getTime() : Date.now() + ttlMs);

  /** @param {string} sid @param {Data} data @param {object} how @returns {Promise<Stored>} */
  async function put(sid, data, how) {
    const expires = expiryOf(data);
    const leftMs = Math.min(Math.max(Math.ceil(expires - Date.now()), 1), MAX_TTL_MS);
    const write = (/** @type {object} */ value) => db.put(keyOf(sid), value, { ...how, ttlMs: leftMs });
    const { version } = await write(encode(data, expires)).catch((/** @type {any} */ error) => {
      if (error.reason !== "too_large" && error.problem?.status !== 413) throw error;
      return write(encodeShort(data, expires));
    });
    return { version, data, expires };
  }

  return { keyOf, fetch, find, expiryOf, put };
}

module.exports = { areAlike, report, sessionKeys, unlessConditionFailed };

"use strict";
// A store for express-session. An existing session is only ever written on condition of its version, so nothing undoes
// a logout.

const { createHash } = require("node:crypto");
const { isDeepStrictEqual } = require("node:util");
const { ConditionFailed, HistoryLost, TidemarkError } = require("./errors.js");
const { parse, stringify } = require("./json.js");
const { IS_STORE } = require("./middleware.js");
const { noOthers } = require("./reads.js");
const { Session, chosen } = require("./session.js");

/**
 * @typedef {Record<string, any>} Data
 * @typedef {(error?: unknown, result?: unknown) => void} Callback
 * @typedef {{version: string, data: Data, expires: number}} Stored
 *
 * What one request knows of its session. `base` is the data from which its own changes count.
 * @typedef {{sid: string, stored?: Stored, base?: Data, saving?: Promise<unknown>}} Known
 */

const LONGEST_TTL_MS = 3650 * 86_400_000;

/** @param {unknown} data @returns {Data} */
const copyOf = (data) => parse(stringify(data));

/**
 * Whether two cookies differ only by the time at which they were renewed. express-session loses milliseconds.
 * @param {Data} [one] @param {Data} [other]
 */
function areAlike({ expires, originalMaxAge, ...rest } = {}, other = {}) {
  return !expires === !other.expires && Math.abs((originalMaxAge ?? 0) - (other.originalMaxAge ?? 0)) < 1000 &&
    Object.keys(rest).every((name) => rest[name] === other[name]);
}

/** What another request has made of the cookie stays. @param {Known} known @param {Stored} stored @param {Data} data */
function cookieOf({ base }, stored, { cookie }) {
  return base && areAlike(cookie, base.cookie) && !areAlike(cookie, stored.data.cookie) ? stored.data.cookie : cookie;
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

/**
 * @param {{Store: any}} expressSession @param {any} db
 * @param {import("../express.js").StoreOptions} [options]
 */
function sessionStore(expressSession, db, { prefix = "sessions/", ttlMs = 86_400_000, ...rest } = {}) {
  noOthers(rest);
  if (!expressSession?.Store || !db?.put) throw new TypeError("call sessionStore(require('express-session'), client)");
  /**
   * By the object that a request has. A copy of it is known by the cookie that they share, or by the request's session.
   * @type {WeakMap<object, Known>}
   */
  const knowledge = new WeakMap();
  let renewsFrom = 0; // after a failure, so that not every page view waits for one

  /** @param {Known} known @param {unknown[]} holders */
  function remember(known, ...holders) {
    for (const holder of holders) if (holder instanceof Object) knowledge.set(holder, known);
  }

  /** Who may list keys does not learn the ids. @param {string} sid */
  const keyOf = (sid) => prefix + createHash("sha256").update(sid).digest("hex");

  /** @param {string} sid @param {object} how @returns {Promise<Stored | undefined>} */
  async function fetch(sid, how) {
    const entry = await db.read(keyOf(sid), how);
    // A key outlives its time while the cluster has no leader.
    return entry?.value.expires > Date.now() ? { ...entry.value, version: entry.version ?? "*" } : undefined;
  }

  /** @param {string} sid @param {Session} session */
  async function find(sid, session) {
    const { token } = session;
    try {
      // In a session of its own. Otherwise every request would be ahead of the mirrors.
      const stored = token ? await fetch(sid, { session: new Session(token) }) : undefined;
      if (stored || token === "new") return stored;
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
    const leftMs = Math.min(Math.max(Math.ceil(expires - Date.now()), 1), LONGEST_TTL_MS);
    const { version } = await db.put(keyOf(sid), { data, expires }, { ...how, ttlMs: leftMs });
    return { version, data, expires };
  }

  /** @param {Known} known @param {Data} data @param {Session} session */
  async function renew(known, data, session) {
    const stored = known.stored ?? (await fetch(known.sid, { session }));
    if (!stored || performance.now() < renewsFrom) return;
    const cookie = cookieOf(known, stored, data);
    const expires = expiryOf({ cookie });
    if (Math.abs(expires - stored.expires) <= (expires - Date.now()) / 10) return;
    // In a session of its own, so that a page view sets no cookie.
    const how = { ifVersion: stored.version, session: new Session(session.token) };
    try {
      const renewed = await put(known.sid, { ...stored.data, cookie }, how);
      known.stored &&= renewed;
    } catch (error) {
      if (error instanceof ConditionFailed) return; // another write was later
      if (!(error instanceof TidemarkError)) throw error;
      renewsFrom = performance.now() + 30_000;
      process.emitWarning(`a session was not renewed: ${error.message}`, "TidemarkWarning");
    }
  }

  /** @param {Known} known @param {Data} data @param {Session} session */
  async function save(known, data, session) {
    const { sid, base } = known;
    if (!base) {
      known.stored = await put(sid, data, { ifAbsent: true, session }).catch(unlessConditionFailed) ??
        await put(sid, data, { ifVersion: "*", session }).catch(unlessConditionFailed);
      known.base = data;
      return;
    }
    const names = Object.keys({ ...base, ...data })
      .filter((name) => name !== "cookie" && !isDeepStrictEqual(base[name], data[name]));
    if (!names.length && areAlike(data.cookie, base.cookie)) return renew(known, data, session);
    // Other requests may have saved meanwhile. Only this one's own changes go on top of that. If the session is gone,
    // the save counts as made before the logout.
    const changes = Object.fromEntries(names.map((name) => [name, data[name]]));
    for (let stored = known.stored; stored; stored = await fetch(sid, { session, maxStalenessMs: 0 })) {
      const how = { ifVersion: stored.version, session };
      const merged = { ...stored.data, ...changes, cookie: cookieOf(known, stored, data) };
      const saved = await put(sid, merged, how).catch(unlessConditionFailed);
      if (saved) return void Object.assign(known, { stored: saved, base: data });
    }
  }

  /**
   * Runs the saves of one request one after the other.
   * @param {typeof save} action @param {string} sid @param {Data} object
   */
  async function inTurn(action, sid, object) {
    // The request is a surer guide than the context, which is that of whoever ends the response.
    const session = chosen(object.req?.tidemark);
    const data = copyOf(object);
    const holders = [object, object.cookie, session];
    const known = holders.map((holder) => knowledge.get(holder)).find((one) => one?.sid === sid) ?? { sid };
    remember(known, ...holders);
    const work = Promise.resolve(known.saving).then(() => action(known, data, session));
    known.saving = work.catch(() => {});
    await (action === save ? session._track(work) : work);
  }

  class TidemarkStore extends expressSession.Store {
    [IS_STORE] = true;

    /** @param {string} sid @param {Callback} done */
    get(sid, done) {
      const session = chosen();
      report(find(sid, session).then((stored) => {
        if (!stored) return null;
        const object = copyOf(stored.data);
        remember({ sid, stored, base: stored.data }, object, object.cookie, session);
        return object;
      }), done);
    }

    /** @param {unknown} req @param {object} loaded */
    createSession(req, loaded) {
      const object = super.createSession(req, loaded);
      const known = knowledge.get(loaded);
      if (known) remember(known, object, object.cookie);
      return object;
    }

    /** @param {string} sid @param {Data} object @param {Callback} [done] */
    set(sid, object, done) {
      report(inTurn(save, sid, object), done);
    }

    /** @param {string} sid @param {Data} object @param {Callback} [done] */
    touch(sid, object, done) {
      report(inTurn(renew, sid, object), done);
    }

    /** @param {string} sid @param {Callback} [done] */
    destroy(sid, done) {
      report(db.delete(keyOf(sid)).then(() => {}), done);
    }
  }
  return new TidemarkStore();
}

module.exports = { sessionStore };

"use strict";
// A store for express-session. An existing session is only ever written on condition of its version, so nothing undoes
// a logout.

const { createHash } = require("node:crypto");
const { isDeepStrictEqual } = require("node:util");
const { ConditionFailed } = require("./errors.js");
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
  /** By the object that a request has. @type {WeakMap<object, Known>} */
  const knowledge = new WeakMap();

  /** Who may list keys does not learn the ids. @param {string} sid */
  const keyOf = (sid) => prefix + createHash("sha256").update(sid).digest("hex");

  /** @param {string} sid @param {object} how @returns {Promise<Stored | undefined>} */
  async function fetch(sid, how) {
    const entry = await db.read(keyOf(sid), how);
    // A key outlives its time while the cluster has no leader.
    return entry?.value.expires > Date.now() ? { ...entry.value, version: entry.version ?? "*" } : undefined;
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
    const expires = expiryOf(data);
    if (!stored || Math.abs(expires - stored.expires) <= (expires - Date.now()) / 10) return;
    // In a session of its own, so that a page view sets no cookie. If it fails, another write was later.
    const how = { ifVersion: stored.version, session: new Session(session.token) };
    const renewed = await put(known.sid, { ...stored.data, cookie: data.cookie }, how).catch(unlessConditionFailed);
    if (known.stored && renewed) known.stored = renewed;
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
    if (!names.length) return renew(known, data, session);
    // Other requests may have saved meanwhile. Only this one's own changes go on top of that. If the session is gone,
    // the save counts as made before the logout.
    const changes = Object.fromEntries([...names, "cookie"].map((name) => [name, data[name]]));
    for (let stored = known.stored; stored; stored = await fetch(sid, { session, maxStalenessMs: 0 })) {
      const how = { ifVersion: stored.version, session };
      const saved = await put(sid, { ...stored.data, ...changes }, how).catch(unlessConditionFailed);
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
    const before = knowledge.get(object);
    /** @type {Known} */
    const known = before?.sid === sid ? before : { sid };
    knowledge.set(object, known);
    const work = Promise.resolve(known.saving).then(() => action(known, data, session));
    known.saving = work.catch(() => {});
    await (action === save ? session._track(work) : work);
  }

  class TidemarkStore extends expressSession.Store {
    [IS_STORE] = true;

    /** @param {string} sid @param {Callback} done */
    get(sid, done) {
      report(fetch(sid, {}).then((stored) => {
        if (!stored) return null;
        const object = copyOf(stored.data);
        knowledge.set(object, { sid, stored, base: stored.data });
        return object;
      }), done);
    }

    /** @param {unknown} req @param {object} loaded */
    createSession(req, loaded) {
      const object = super.createSession(req, loaded);
      const known = knowledge.get(loaded);
      if (known) knowledge.set(object, known);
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

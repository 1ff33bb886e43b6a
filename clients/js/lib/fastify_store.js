"use strict";
// A store for @fastify/session. A login keeps the key, and gives the session a new generation.

const { hasSameCookie } = require("./fastify_renewals.js");
const { openRequests } = require("./middleware.js");
const { report } = require("./report.js");
const { Session, chosen } = require("./session.js");
const { areAlike, sessionKeys, unlessConditionFailed } = require("./session_keys.js");
const { areEqual, copyOf } = require("./stored_session.js");

/**
 * @typedef {import("./session_keys.js").Data} Data
 * @typedef {import("./report.js").Callback} Callback
 */

/** @param {string} sid @param {Data} data */
const generationOf = (sid, data) => data.__fastifySessionMetadata?.generation ?? sid;

/**
 * Whether the request's login cookie is certain to name the generation of this data.
 * @param {Session} session @param {string} sid @param {Data} data
 */
function isNamedByCookie(session, sid, data) {
  const name = Buffer.from(JSON.stringify([sid, generationOf(sid, data)])).toString("base64url");
  return Boolean(openRequests.get(session)?.headers.cookie?.includes(name));
}

/** @param {any} db @param {import("../express.js").StoreOptions} [options] */
function sessionStore(db, options) {
  if (!db?.put) throw new TypeError("call sessionStore(client)");
  const { keyOf, fetch, find, isFresh, put, update, extend } = sessionKeys(db, options);
  /**
   * What each request has last loaded or saved, by session id. The request's changes count from there.
   * @type {WeakMap<Session, Map<string, Data>>}
   */
  const bases = new WeakMap();

  /** @param {string} sid @param {Data} data @param {Session} session */
  const remember = (sid, data, session) => bases.set(session, (bases.get(session) ?? new Map()).set(sid, data));

  /** @param {string} sid @param {Session} session */
  async function load(sid, session) {
    const { token } = session;
    let stored = await find(sid, session);
    // The plugin would answer the generation from before a login with a logout.
    if (stored && token && !isNamedByCookie(session, sid, stored.data)) {
      stored = await fetch(sid, { session, maxStalenessMs: 0 });
    }
    if (stored) remember(sid, stored.data, session);
    return stored ? copyOf(stored.data) : null;
  }

  /** @param {string} sid @param {Data} object @param {Session} session */
  async function create(sid, object, session) {
    const loaded = bases.get(session)?.get(sid);
    if (loaded && generationOf(sid, loaded) === generationOf(sid, object)) {
      // Before 11.2, the plugin saves only through `set`, and would answer ENOENT with status 500.
      await replace(sid, generationOf(sid, loaded), object, session).catch((error) => {
        if (error.code !== "ENOENT") throw error;
      });
    } else {
      remember(sid, (await put(sid, copyOf(object), { session })).data, session);
    }
  }

  /** @param {string} sid @param {string} generation @param {Data} object @param {Session} session */
  async function replace(sid, generation, object, session) {
    const [data, loaded, isSameCookie] = [copyOf(object), bases.get(session)?.get(sid), hasSameCookie(object)];
    const base = loaded && generationOf(sid, loaded) === generationOf(sid, data) ? loaded : undefined;
    const changes = Object.keys({ ...base, ...data })
      .filter((name) => name !== "cookie" && !areEqual(base?.[name], data[name])).map((name) => [name, data[name]]);
    // By default the plugin saves at each page view.
    const isRenewal = base && !changes.length &&
      areAlike({ ...data.cookie, originalExpires: base.cookie?.originalExpires }, base.cookie);
    for (let saved; !saved;) {
      const stored = await fetch(sid, { session: new Session(), maxStalenessMs: 0 });
      if (!stored || generationOf(sid, stored.data) !== generation) {
        throw Object.assign(new Error("the session does not exist, or a login has replaced it"), { code: "ENOENT" });
      }
      // Keep a later renewal by another request. `originalExpires` is the date with which the session was loaded.
      const theirs = stored.data.cookie;
      const isOlder = theirs?.expires > data.cookie?.expires && theirs.expires !== data.cookie.originalExpires;
      const cookie = isSameCookie && isOlder ? theirs : data.cookie;
      if (isRenewal && isFresh(stored, cookie)) return;
      const merged = base ? copyOf({ ...stored.data, ...Object.fromEntries(changes), cookie }) : { ...data, cookie };
      // A renewal has a session of its own, so that a page view sets no token.
      const write = isRenewal ? extend(sid, stored, cookie, new Session()) : update(sid, stored, merged, session);
      saved = await write.catch(unlessConditionFailed);
    }
    remember(sid, data, session);
  }

  /** @param {string} sid @param {Session} session */
  async function destroy(sid, session) {
    await db.delete(keyOf(sid), { session });
    bases.get(session)?.delete(sid); // A site's `idGenerator` may give the next session the same id.
  }

  /** @param {(session: Session) => Promise<unknown>} write @param {Callback} done */
  function save(write, done) {
    const session = chosen();
    report(session._track(write(session), { isSave: true }), done);
  }

  /** @type {import("../fastify.js").SessionStore} */
  const store = {
    get: (sid, done) => void report(load(sid, chosen()), done),
    set: (sid, object, done) => save((session) => create(sid, object, session), done),
    compareAndSet: (sid, generation, object, done) =>
      save((session) => replace(sid, generation, object, session), done),
    destroy: (sid, done) => save((session) => destroy(sid, session), done),
  };
  return store;
}

module.exports = { sessionStore };

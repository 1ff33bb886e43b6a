"use strict";
// A store for @fastify/session. At a login, a session keeps its key, and only its `generation` id changes.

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
 * Whether the request's login cookie definitely refers to the same login (generation) as the stored `data`.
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
   * The data that each request last loaded or saved, by session id. A save compares with it to find the changes.
   * @type {WeakMap<Session, Map<string, Data>>}
   */
  const bases = new WeakMap();
  /** The values of `bases` whose session a later load has missed. @type {WeakSet<Data>} */
  const endedBases = new WeakSet();

  /** @param {string} sid @param {Data} data @param {Session} session */
  const remember = (sid, data, session) => bases.set(session, (bases.get(session) ?? new Map()).set(sid, data));

  /** Lets the request's next `set` create a session with this id. @param {string} sid @param {Session} session */
  const forget = (sid, session) => bases.get(session)?.delete(sid);

  /**
   * A save with a past date has ended the session.
   * @param {string} sid @param {Data} data @param {{expires: number}} saved @param {Session} session
   */
  const noteSave = (sid, data, { expires }, session) =>
    (expires > Date.now() ? remember(sid, data, session) : forget(sid, session));

  /** @param {string} sid @param {Session} session */
  async function load(sid, session) {
    const { token } = session;
    let stored = await find(sid, session);
    // Reread linearizably, because @fastify/session would log the user out if it got data from before the login.
    if (stored && token && !isNamedByCookie(session, sid, stored.data)) {
      stored = await fetch(sid, { session, maxStalenessMs: 0 });
    }
    const base = bases.get(session)?.get(sid);
    if (stored) remember(sid, stored.data, session);
    else if (base) endedBases.add(base);
    return stored ? copyOf(stored.data) : null;
  }

  /** @param {string} sid @param {Data} object @param {Session} session */
  async function create(sid, object, session) {
    const loaded = bases.get(session)?.get(sid);
    // After a miss, the application may store new data under the id. But a session object of @fastify/session 11.1
    // keeps its id after a `reload` that missed, and saving that object would undo the logout.
    const isNew = !loaded || (endedBases.has(loaded) && object.sessionId !== sid);
    if (!isNew && generationOf(sid, loaded) === generationOf(sid, object)) {
      // Ignore ENOENT (the session has ended). @fastify/session before 11.2 saves only through `set`, and would turn
      // that error into status 500.
      await replace(sid, generationOf(sid, loaded), object, session).catch((error) => {
        if (error.code !== "ENOENT") throw error;
      });
    } else {
      const data = copyOf(object);
      noteSave(sid, data, await put(sid, data, { session }), session);
    }
  }

  /** @param {string} sid @param {string} generation @param {Data} object @param {Session} session */
  async function replace(sid, generation, object, session) {
    const [data, loaded, isSameCookie] = [copyOf(object), bases.get(session)?.get(sid), hasSameCookie(object)];
    const base = loaded && generationOf(sid, loaded) === generationOf(sid, data) ? loaded : undefined;
    const changes = Object.keys({ ...base, ...data })
      .filter((name) => name !== "cookie" && !areEqual(base?.[name], data[name])).map((name) => [name, data[name]]);
    // Detect a save that only renews the expiry date. By default, @fastify/session saves at each page view.
    const isRenewal = base && !changes.length &&
      areAlike({ ...data.cookie, originalExpires: base.cookie?.originalExpires }, base.cookie);
    let saved;
    while (!saved) {
      const stored = await fetch(sid, { session: new Session(), maxStalenessMs: 0 });
      if (!stored || generationOf(sid, stored.data) !== generation) {
        throw Object.assign(new Error("the session does not exist, or a login has replaced it"), { code: "ENOENT" });
      }
      // If another request has extended the cookie further, keep its date. `originalExpires` is the date as loaded.
      const theirs = stored.data.cookie;
      const isOlder = theirs?.expires > data.cookie?.expires && theirs.expires !== data.cookie.originalExpires;
      const cookie = isSameCookie && isOlder ? theirs : data.cookie;
      if (isRenewal && isFresh(stored, cookie)) return;
      const merged = base ? copyOf({ ...stored.data, ...Object.fromEntries(changes), cookie }) : { ...data, cookie };
      // A renewal uses a separate Tidemark session, so that a page view does not set the token cookie.
      const write = isRenewal ? extend(sid, stored, cookie, new Session()) : update(sid, stored, merged, session);
      saved = await write.catch(unlessConditionFailed);
    }
    noteSave(sid, data, saved, session);
  }

  /** @param {string} sid @param {Session} session */
  async function destroy(sid, session) {
    await db.delete(keyOf(sid), { session });
    forget(sid, session); // A site's `idGenerator` may give the next session the same id.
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

"use strict";
// A store for @fastify/session. A login keeps the key, and gives the session a new generation.

const { openRequests } = require("./middleware.js");
const { report } = require("./report.js");
const { Session, chosen } = require("./session.js");
const { areAlike, isOvertaken, sessionKeys, unlessConditionFailed } = require("./session_keys.js");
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

/**
 * Returns the Tidemark session of the request, which the plugin's object has under a symbol. A handler of a WebSocket
 * does not run in that session.
 * @param {any} object
 */
const ownerOf = (object) =>
  Object.getOwnPropertySymbols(object).map((name) => object[name]?.tidemark).find((one) => one instanceof Session);

/** @param {any} db @param {import("../express.js").StoreOptions} [options] */
function sessionStore(db, options) {
  if (!db?.put) throw new TypeError("call sessionStore(client)");
  const { keyOf, fetch, find, isFresh, put, update, extend } = sessionKeys(db, options);
  /** What each request has last loaded or saved. Its changes count from there. @type {WeakMap<Session, Data>} */
  const bases = new WeakMap();
  /** The date that each request's cookie has unless the site changes that date. @type {WeakMap<Session, number>} */
  const dates = new WeakMap();

  /** @param {Session} session @param {Data} data */
  function setBase(session, data, date = Date.parse(data.cookie?.expires)) {
    bases.set(session, data);
    dates.set(session, date);
  }

  /** @param {string} sid @param {Session} session */
  async function load(sid, session) {
    const { token } = session;
    let stored = await find(sid, session);
    // The plugin would answer the generation from before a login with a logout.
    if (stored && token && !isNamedByCookie(session, sid, stored.data)) {
      stored = await fetch(sid, { session, maxStalenessMs: 0 });
    }
    const maxAge = stored?.data.cookie?.originalMaxAge; // the plugin renews a cookie when it loads the session
    if (stored) setBase(session, stored.data, maxAge ? Date.now() + maxAge : undefined);
    return stored ? copyOf(stored.data) : null;
  }

  /** @param {string} sid @param {Data} object @param {Session} session */
  async function create(sid, object, session) {
    setBase(session, (await put(sid, copyOf(object), { session })).data);
  }

  /** @param {string} sid @param {string} generation @param {Data} object @param {Session} session */
  async function replace(sid, generation, object, session) {
    const [data, loaded] = [copyOf(object), bases.get(session)];
    const base = loaded && generationOf(sid, loaded) === generationOf(sid, data) ? loaded : undefined;
    const changes = Object.keys({ ...base, ...data })
      .filter((name) => name !== "cookie" && !areEqual(base?.[name], data[name])).map((name) => [name, data[name]]);
    const isAlike = areAlike({ ...data.cookie, originalExpires: loaded?.cookie?.originalExpires }, loaded?.cookie);
    const isUntouched = isAlike && Math.abs(Date.parse(data.cookie?.expires) - (dates.get(session) ?? NaN)) < 1000;
    const isRenewal = base && !changes.length && isAlike; // by default the plugin saves at each page view
    for (let saved; !saved;) {
      const stored = await fetch(sid, { session: new Session(), maxStalenessMs: 0 });
      if (!stored || generationOf(sid, stored.data) !== generation) {
        throw Object.assign(new Error("the session does not exist, or a login has replaced it"), { code: "ENOENT" });
      }
      const isOlder = isUntouched && isOvertaken(data.cookie, loaded?.cookie?.expires, stored.data.cookie);
      const { cookie } = isOlder ? stored.data : data;
      if (isRenewal && isFresh(stored, cookie)) return;
      const merged = base ? copyOf({ ...stored.data, ...Object.fromEntries(changes), cookie }) : data;
      // A renewal has a session of its own, so that a page view sets no token.
      const write = isRenewal ? extend(sid, stored, cookie, new Session()) : update(sid, stored, merged, session);
      saved = await write.catch(unlessConditionFailed);
    }
    setBase(session, data);
  }

  /** @param {(session: Session) => Promise<unknown>} write @param {Callback} done @param {Data} [object] */
  function save(write, done, object = {}) {
    const session = chosen(ownerOf(object));
    report(session._track(write(session), { isSave: true }), done);
  }

  /** @type {import("../fastify.js").SessionStore} */
  const store = {
    get: (sid, done) => void report(load(sid, chosen()), done),
    set: (sid, object, done) => save((session) => create(sid, object, session), done, object),
    compareAndSet: (sid, generation, object, done) =>
      save((session) => replace(sid, generation, object, session), done, object),
    destroy: (sid, done) => save(async (session) => db.delete(keyOf(sid), { session }), done),
  };
  return store;
}

module.exports = { sessionStore };

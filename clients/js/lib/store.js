"use strict";
// A store for express-session. An existing session is only ever written on condition of its version, so nothing undoes
// a logout.

const { inspect, isDeepStrictEqual } = require("node:util");
const { ConditionFailed, TidemarkError } = require("./errors.js");
const { IS_STORE, openRequests } = require("./middleware.js");
const { movingKeys } = require("./moving_keys.js");
const { withOldOptions } = require("./old_store.js");
const { report } = require("./report.js");
const { addCookieCheck } = require("./response.js");
const { Session, chosen } = require("./session.js");
const { areAlike, checkedId, hashOf, sessionKeys, unlessConditionFailed } = require("./session_keys.js");
const { areEqual, copyOf } = require("./stored_session.js");

/**
 * @typedef {import("./session_keys.js").Data} Data
 * @typedef {import("./report.js").Callback} Callback
 * @typedef {import("./session_keys.js").Stored} Stored
 *
 * @typedef {object} Known what one request knows of its session
 * @property {string} sid
 * @property {Stored} [stored]
 * @property {Data} [base] the data from which its own changes count
 * @property {boolean} [wasLoaded]
 * @property {Promise<unknown>} [saving]
 * @property {boolean} [isDestroyed] by this request
 * @property {Set<string>} [reassigned] the properties that were assigned the value with which they were loaded
 * @property {Promise<Stored | undefined | null>} [latest] a linearizable read, from the first such assignment
 */

const MAX_SKEW_MS = 60_000;

/**
 * Whether another request has renewed the session beyond this cookie's date, which in a WebSocket may have passed long
 * ago. A date well before the loaded one shortens the session on purpose. The margin is for the servers' clocks.
 * @param {Data | undefined} cookie @param {string | undefined} loadedDate @param {Data | undefined} storedCookie
 */
function isOvertaken(cookie, loadedDate, storedCookie) {
  const [own, loaded, stored] = [cookie?.expires, loadedDate, storedCookie?.expires].map(Date.parse);
  return stored > Math.max(own, loaded) && own >= loaded - Math.min((cookie?.originalMaxAge ?? 0) / 10, MAX_SKEW_MS);
}

/**
 * What another request has made of the cookie stays, unless this request has changed the cookie or renewed it later.
 * @param {Known} known @param {Stored} stored @param {Data} data
 */
function cookieOf({ base }, stored, { cookie }) {
  if (!base || !areAlike(cookie, base.cookie)) return cookie;
  const theirs = stored.data.cookie;
  const isOlder = cookie?.expires === base.cookie?.expires || isOvertaken(cookie, base.cookie?.expires, theirs);
  return isOlder || !areAlike(cookie, theirs) ? theirs : cookie;
}

/**
 * Reports each assignment to one of the object's present properties. A Proxy would break structuredClone.
 * @param {Data} object @param {(name: string, value: unknown) => void} assigned
 */
function watchAssignments(object, assigned) {
  for (let [name, value] of Object.entries(object)) {
    /** @param {unknown} next */
    const set = (next) => {
      // `cart = cart || []` says nothing about the cart.
      if (next !== value || typeof next !== "object" || next === null) assigned(name, next);
      value = next;
    };
    Object.defineProperty(object, name, { get: () => value, set, enumerable: true, configurable: true });
  }
  Object.defineProperty(object, inspect.custom, { value: () => ({ ...object }) });
}

/** @param {string} sid */
const requestsOf = (sid) => [...openRequests.values()].filter((req) => req.sessionID === sid);

/**
 * @param {{Store: any}} expressSession @param {any} db
 * @param {import("../express.js").ExpressStoreOptions} [given]
 */
function sessionStore(expressSession, db, given = {}) {
  const { move, disableTouch = false, ...options } = withOldOptions(given);
  if (typeof disableTouch !== "boolean") throw new TypeError("disableTouch must be true or false");
  const keys = sessionKeys(db, options);
  const moving = move === undefined ? undefined : movingKeys(db, keys, move);
  const { fetch, find, put, update, remove, count, all, clear } = { ...keys, ...moving };
  if (!expressSession?.Store || !db?.put) throw new TypeError("call sessionStore(require('express-session'), client)");
  /**
   * By the object that a request has. A copy is known by the cookie that they share, by the request or by its session.
   * @type {WeakMap<object, Known>}
   */
  const knowledge = new WeakMap();
  /**
   * The requests that have begun to load their sessions, with the id in their cookie and whether no store has had it.
   * @type {WeakMap<object, {sid: string, isMissing?: boolean}>}
   */
  const loaders = new WeakMap();
  let pausedUntil = 0; // of what a page view can do without, so that not every one waits for a failure

  /** @param {Known} known @param {unknown[]} holders */
  function remember(known, ...holders) {
    for (const holder of holders) if (holder instanceof Object) knowledge.set(holder, known);
  }

  /** @param {string} sid @param {any[]} holders */
  const recall = (sid, ...holders) => holders.map((holder) => knowledge.get(holder)).find((one) => one?.sid === sid);

  /** Returns the request for which express-session loads this session. @param {string} sid @param {Session} context */
  function loaderOf(sid, context) {
    const own = context._exchange?.request;
    const req = (own?.sessionID === sid ? [own] : requestsOf(sid)).find((one) => !one.session && !loaders.has(one));
    if (req) loaders.set(req, { sid });
    return req;
  }

  /** @param {string} what @param {unknown} error */
  function pause(what, error) {
    pausedUntil = performance.now() + 30_000;
    process.emitWarning(`a session was not ${what}: ${/** @type {Error} */ (error).message}`, "TidemarkWarning");
    return null;
  }

  /** A linearizable read that leaves the user's token alone. Returns null if it fails. @param {string} sid */
  async function fetchLatest(sid) {
    if (performance.now() < pausedUntil) return null;
    return fetch(sid, { session: new Session() }).catch((error) => pause("checked", error));
  }

  /**
   * An assignment of the loaded value is a change too, if the load was stale. The read begins at once, so that it does
   * not take the later save of another request for that.
   * @param {Known} known @param {Data} object
   */
  function watch(known, object) {
    watchAssignments(object, (name, value) => {
      // express-session replaces the cookie of a loaded object, and builds the request's session around the new cookie.
      if (name === "cookie") return remember(known, value);
      if (!isDeepStrictEqual(value, known.base?.[name])) return;
      (known.reassigned ??= new Set()).add(name);
      known.latest ??= fetchLatest(known.sid);
    });
  }

  /** Returns the properties whose assignment was a change after all. @param {Known} known @param {Data} data */
  async function hiddenChanges(known, data) {
    const { reassigned = [], latest } = known;
    known.reassigned = known.latest = undefined;
    const stored = await latest;
    return stored ? [...reassigned].filter((name) => !areEqual(stored.data[name], data[name])) : [];
  }

  /**
   * Whether a response may set the cookie of the session that its request has loaded. Otherwise: a login replaces the
   * session, and a slow page view then puts the old id back into the browser.
   * @param {Known} known
   */
  async function isCurrent(known) {
    const { stored } = known;
    await null; // express-session may be about to save
    await known.saving;
    return known.isDestroyed || known.stored !== stored || (await fetchLatest(known.sid)) !== undefined;
  }

  /** Ties `req.session` to the load from which it was built. @param {Known | undefined} known @param {any} req */
  function attach(known, req) {
    if (!known || knowledge.has(req.session)) return;
    remember(known, req.session, req.session.cookie, req, req.tidemark);
    watch(known, req.session);
    const value = `=${encodeURIComponent(`s:${known.sid}.`)}`;
    addCookieCheck(req.tidemark, (line) => (line.includes(value) ? isCurrent(known) : undefined));
  }

  /** Whether the site has put a wrapper around this store, as for logs or metrics. @param {any} req */
  const isWrapped = (req) =>
    ["createSession", "set", "destroy"].some((name) => req.sessionStore?.[name] !== TidemarkStore.prototype[name]);

  /** A wrapper need not call our `createSession`. @param {Known} loaded @param {any} req */
  function attachBehindWrapper(loaded, req) {
    let object = req.session;
    /** @type {Known | undefined} */
    let attached;
    /** @param {any} next */
    const set = (next) => {
      object = next;
      let known = next?.id === loaded.sid ? recall(loaded.sid, next.cookie, req.tidemark, req) : undefined;
      if (!known || knowledge.has(next)) return;
      // Only a new session lacks a cookie. So the loaded session has ended, and `genid` has repeated its id.
      if (!next.cookie) known.isDestroyed = true;
      if (known.isDestroyed) return;
      // The wrapper has copied the result of a reload, so `known` is of an earlier load.
      if (known === attached && !knowledge.has(next.cookie)) {
        known = { sid: known.sid, stored: known.stored, saving: known.saving, base: copyOf(next), wasLoaded: true };
      }
      attach((attached = known), req);
    };
    remember(loaded, req);
    Object.defineProperty(req, "session", { get: () => object, set, enumerable: true, configurable: true });
  }

  /** @param {Known} known @param {Data} data @param {Session} session @returns {Promise<void>} */
  async function renew(known, data, session, mayRetry = true) {
    const stored = known.stored ?? (await find(known.sid, session));
    if (stored?.isInOldStore) return moving?.touch(known.sid, data);
    if (!stored || performance.now() < pausedUntil) return;
    const cookie = cookieOf(known, stored, data);
    if (keys.isFresh(stored, cookie)) return;
    try {
      // In a session of its own, so that a page view sets no cookie.
      const renewed = await keys.extend(known.sid, stored, cookie, new Session(session.token));
      known.stored &&= renewed;
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (!(error instanceof ConditionFailed)) return void pause("renewed", error);
      // Another request has written the session. For a WebSocket, that may be too long ago to count as a renewal.
      const latest = mayRetry && (await fetchLatest(known.sid));
      if (!latest) return;
      known.stored &&= latest;
      await renew(known, data, session, false);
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
      .filter((name) => name !== "cookie" && !areEqual(base[name], data[name]))
      .concat(await hiddenChanges(known, data));
    // During a migration, a session may still be in the old store. Save such a session even if it is unchanged. Some
    // stores ignore `touch`, and extend a session's lifetime only when the session is saved (the `resave` option).
    const isSame = !names.length && areEqual(Object.keys(base), Object.keys(data)) && !known.stored?.isInOldStore;
    return isSame && areAlike(data.cookie, base.cookie) ? renew(known, data, session) :
      merge(known, data, names, session);
  }

  /** @param {Known} known @param {Data} data @param {Session} session */
  async function touch(known, data, session) {
    const names = await hiddenChanges(known, data);
    if (names.length) await merge(known, data, names, session);
    else if (!disableTouch) await renew(known, data, session);
  }

  /** Spares most page views a copy of their session. @param {string} sid @param {Data} object */
  function needsNoTouch(sid, object) {
    const known = recall(sid, object);
    if (!known?.stored || known.stored.isInOldStore || known.saving || known.latest) return false;
    return disableTouch || keys.isFresh(known.stored, object.cookie);
  }

  /**
   * Other requests may have saved meanwhile. Only this one's own changes go on top of that. If the session is gone, the
   * save counts as made before the logout.
   * @param {Known} known @param {Data} data @param {string[]} names of the changed properties @param {Session} session
   */
  async function merge(known, data, names, session) {
    const { sid } = known;
    for (let stored = known.stored; stored; stored = await fetch(sid, { session, maxStalenessMs: 0 })) {
      const theirs = stored.data;
      /** @param {string} name */
      const valueOf = (name) => (names.includes(name) ? data : theirs)[name];
      const merged = Object.fromEntries(Object.keys({ ...data, ...theirs }).map((name) => [name, valueOf(name)]));
      merged.cookie = cookieOf(known, stored, data);
      const saved = await update(sid, stored, copyOf(merged), session).catch(unlessConditionFailed);
      if (saved) return void Object.assign(known, { stored: saved, base: data });
    }
  }

  /**
   * Runs the saves of one request one after the other.
   * @param {typeof touch} action @param {string} sid @param {Data} object
   */
  async function inTurn(action, sid, object) {
    // The request is a surer guide than the context, which is that of whoever ends the response.
    const session = chosen(object.req?.tidemark);
    const data = copyOf(object);
    let known = recall(sid, object, object.cookie, object.req, session, session._exchange?.request) ??
      { sid: checkedId(sid) };
    if (known.isDestroyed && recall(sid, object.req) && !recall(sid, object)) {
      // It was made after the logout, and `genid` has repeated the id. If the content is the same too, express-session
      // believes that it is saved, and only touches it.
      [known, action] = [{ sid }, save];
    }
    remember(known, object, object.cookie, object.req, session);
    const isForeign = action === save && !known.base && !object.req;
    const work = Promise.resolve(known.saving).then(() => (isForeign ? moving?.adopt(sid) : undefined))
      .then(() => action(known, data, session));
    known.saving = work.catch(() => {});
    await (action === save || known.latest ? session._track(work, { isSave: true }) : work);
  }

  /** Whether express-session has made this id for this request. @param {any} req @param {string} sid */
  function hasNewId(req, sid) {
    if (req?.sessionID !== sid || !req.sessionStore || (req.session && req.session.id !== sid)) return false;
    const isInCookie = loaders.get(req)?.sid === sid || req.headers.cookie?.includes(encodeURIComponent(`s:${sid}.`));
    return !isInCookie && !recall(sid, req, req.tidemark)?.wasLoaded;
  }

  /** Returns the function that ends this session. @param {string} sid @param {Session} session */
  function removalOf(sid, session) {
    const req = moving && [session._exchange?.request, ...requestsOf(sid)].find((one) => hasNewId(one, sid));
    const hasResponded = req?.res?.headersSent || req?.tidemark?._exchange?.outlivesResponse;
    if (!moving || !req || (hasResponded && recall(sid, req, req.tidemark))) return () => remove(sid, session);
    const load = loaders.get(req);
    return () => moving.removeUnsent(sid, session, load?.isMissing ? load.sid : undefined);
  }

  /** @param {string} sid */
  function destroy(sid) {
    const context = chosen();
    const users = requestsOf(sid).filter((req) => recall(sid, req, req.tidemark));
    // In the callback of a pool the context is lost, or another user's. But a logout removes `req.session` first.
    const isDestroyed = (/** @type {any} */ req) => recall(sid, req, req.tidemark)?.isDestroyed;
    const owner = users.find((req) => !req.session && !isDestroyed(req)) ??
      users.find((req) => req.tidemark === context && isDestroyed(req)) ??
      users.find((req) => !req.session) ?? users.find((req) => req.tidemark === context);
    const session = owner?.tidemark ?? context;
    const known = recall(sid, owner, session);
    if (known) known.isDestroyed = true;
    // After a save in flight, which might create the session again.
    let work = Promise.resolve(known?.saving).then(removalOf(sid, session));
    // With `unset: "destroy"`, or if the handler does not wait, the response has begun and would report success.
    work.catch(() => (owner ?? requestsOf(sid).find((req) => !req.session))?.tidemark._exchange?.failHeldResponse?.());
    // Any of these may have asked for it. Without a token, the next read of its browser is linearizable.
    const suspects = owner ? [] : users.map((req) => req.tidemark);
    work = work.finally(() => suspects.forEach((one) => one._addDoubt()));
    return Promise.all([session, ...suspects].map((one) => one._track(work, { isSave: true }))).then(() => {});
  }

  /** The sessions of open requests have their real ids, so that `id !== req.sessionID` spares the present browser. */
  const list = () => all([...openRequests.values()].map((req) => req.sessionID).filter((id) => typeof id === "string"));

  /** @type {((req: any) => void) | undefined} */
  let generate;

  // No method is declared `async`, because express-openid-connect would then call that method in another way.
  class TidemarkStore extends expressSession.Store {
    [IS_STORE] = true;

    /** express-session assigns this function, perhaps to a wrapper that inherits from the store. */
    get generate() {
      return generate;
    }

    set generate(assigned) {
      generate = assigned;
    }

    /** @param {string} sid @param {Callback} [done] */
    get(sid, done) {
      const context = chosen();
      // After the callback of a pool the context may be another user's, whose token does not cover this one's logout.
      const isSuspect = openRequests.get(context)?.sessionID !== sid && context.token && requestsOf(sid).length;
      const req = loaderOf(sid, context);
      // Nor does the token of a WebSocket's handshake, when a handler reloads the session.
      const session = isSuspect || (!req && context._exchange?.outlivesResponse) ? new Session() : context;
      // A wrapper may pass a save or a logout on only after express-session has begun the response.
      if (req && isWrapped(req)) req.tidemark._exchange.holdUntilEnd?.();
      return report(find(sid, session).then((stored) => {
        if (req && !stored) loaders.set(req, { sid, isMissing: true });
        if (!stored) return null;
        const [known, object] = [{ sid, stored, base: stored.data, wasLoaded: true }, copyOf(stored.data)];
        remember(known, object, object.cookie, session);
        if (req && !isWrapped(req)) return object; // `createSession` follows
        watch(known, object);
        if (req) attachBehindWrapper(known, req);
        return object;
      }, (error) => {
        // With `unset: "destroy"`, express-session takes a request that has an id but no session for a logout.
        if (loaders.delete(req)) req.sessionID = undefined;
        throw error;
      }), done);
    }

    /** @param {any} req @param {object} loaded */
    createSession(req, loaded) {
      const known = knowledge.get(loaded) ?? recall(req.sessionID, req.tidemark);
      const object = super.createSession(req, loaded);
      attach(known, req);
      return object;
    }

    /** @param {any} req @param {Callback} done */
    regenerate(req, done) {
      const session = chosen(req.tidemark);
      const known = recall(req.sessionID, req);
      if (known) known.isDestroyed = true;
      session.run(() => super.regenerate(req, done));
    }

    /** @param {string} sid @param {Data} object @param {Callback} [done] */
    set(sid, object, done) {
      return report(inTurn(save, sid, object), done);
    }

    /** @param {string} sid @param {Data} object @param {Callback} [done] */
    touch(sid, object, done) {
      return report(needsNoTouch(sid, object) ? Promise.resolve() : inTurn(touch, sid, object), done);
    }

    /** @param {string} sid @param {Callback} [done] */
    destroy(sid, done) {
      return report(destroy(sid), done);
    }

    /** @param {Callback} [done] */
    length(done) {
      return report(count(), done);
    }

    /** @param {Callback} [done] */
    all(done) {
      return report(list(), done);
    }

    /** @param {Callback} [done] */
    ids(done) {
      return report(list().then((sessions) => sessions.map(({ id }) => id)), done);
    }

    /** @param {string} id @param {string} other */
    isSameId(id, other) {
      return hashOf(id) === hashOf(other);
    }

    /** @param {Callback} [done] */
    clear(done) {
      const session = chosen();
      return report(session._track(clear(session)), done);
    }
  }
  return new TidemarkStore();
}

module.exports = { sessionStore };

"use strict";
// A store for express-session. A loaded session is written back only if its version still matches, so a late save
// cannot undo a logout.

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
 * @typedef {object} Known one request's state of its web session
 * @property {string} sid
 * @property {Stored} [stored]
 * @property {Data} [base] the data last loaded or saved, against which changes are detected
 * @property {boolean} [wasLoaded]
 * @property {Promise<unknown>} [saving]
 * @property {boolean} [isDestroyed] this request has destroyed the session
 * @property {Set<string>} [reassigned] the properties that were assigned the value with which they were loaded
 * @property {Promise<Stored | undefined | null>} [latest] a linearizable read, started at the first such assignment
 */

const MAX_SKEW_MS = 60_000;

/**
 * Whether another request has extended the stored cookie beyond the expiry date of `cookie`, as can happen during a
 * WebSocket. Returns false if the application has shortened the session, that is, if `cookie` expires before
 * `loadedDate` by more than a margin for clock skew.
 * @param {Data | undefined} cookie @param {string | undefined} loadedDate @param {Data | undefined} storedCookie
 */
function isOvertaken(cookie, loadedDate, storedCookie) {
  const [own, loaded, stored] = [cookie?.expires, loadedDate, storedCookie?.expires].map(Date.parse);
  return stored > Math.max(own, loaded) && own >= loaded - Math.min((cookie?.originalMaxAge ?? 0) / 10, MAX_SKEW_MS);
}

/**
 * Returns the cookie to save. That is the stored one, unless this request has changed the cookie, or has more recently
 * renewed an otherwise equal cookie.
 * @param {Known} known @param {Stored} stored @param {Data} data
 */
function cookieOf({ base }, stored, { cookie }) {
  if (!base || !areAlike(cookie, base.cookie)) return cookie;
  const theirs = stored.data.cookie;
  const isOlder = cookie?.expires === base.cookie?.expires || isOvertaken(cookie, base.cookie?.expires, theirs);
  return isOlder || !areAlike(cookie, theirs) ? theirs : cookie;
}

/**
 * Calls `assigned` on assignments to the object's existing properties. Uses setters, because a Proxy would break
 * structuredClone.
 * @param {Data} object @param {(name: string, value: unknown) => void} assigned
 */
function watchAssignments(object, assigned) {
  for (let [name, value] of Object.entries(object)) {
    /** @param {unknown} next */
    const set = (next) => {
      // Ignore the reassignment of the same object, as in `cart = cart || []`.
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
   * Maps a session object to what its request has loaded and saved. The same record is stored under the cookie, the
   * request and its Tidemark session, so that it is also found for a copy of the object.
   * @type {WeakMap<object, Known>}
   */
  const knowledge = new WeakMap();
  /**
   * For each request that has begun to load its session, the id from its cookie and whether the session was missing.
   * @type {WeakMap<object, {sid: string, isMissing?: boolean}>}
   */
  const loaders = new WeakMap();
  let pausedUntil = 0; // after a failure, page views skip optional renewals and checks until this time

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

  /**
   * Reads the session linearizably, without advancing the user's token. Returns null if the read fails, or if such a
   * read or a renewal failed recently.
   * @param {string} sid
   */
  async function fetchLatest(sid) {
    if (performance.now() < pausedUntil) return null;
    return fetch(sid, { session: new Session() }).catch((error) => pause("checked", error));
  }

  /**
   * Detects when a property is assigned the value that it had when loaded. If the load was stale, that is a real
   * change. So a linearizable read starts at once, before another request's save can confuse the comparison.
   * @param {Known} known @param {Data} object
   */
  function watch(known, object) {
    watchAssignments(object, (name, value) => {
      // Store `known` under the new cookie too, because express-session builds the request's session around it.
      if (name === "cookie") return remember(known, value);
      if (!isDeepStrictEqual(value, known.base?.[name])) return;
      (known.reassigned ??= new Set()).add(name);
      known.latest ??= fetchLatest(known.sid);
    });
  }

  /**
   * Returns the properties that were assigned their loaded value, but have a different value in the store.
   * @param {Known} known @param {Data} data
   */
  async function hiddenChanges(known, data) {
    const { reassigned = [], latest } = known;
    known.reassigned = known.latest = undefined;
    const stored = await latest;
    return stored ? [...reassigned].filter((name) => !areEqual(stored.data[name], data[name])) : [];
  }

  /**
   * Whether a response may still set the cookie of the session that its request loaded. Without this check, a slow page
   * view could put the old id back into the browser after a login replaced the session.
   * @param {Known} known
   */
  async function isCurrent(known) {
    const { stored } = known;
    await null; // lets express-session start a save first, if it is about to
    await known.saving;
    return known.isDestroyed || known.stored !== stored || (await fetchLatest(known.sid)) !== undefined;
  }

  /**
   * Links `req.session` to `known`, the record of its load, and starts tracking changes.
   * @param {Known | undefined} known @param {any} req
   */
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

  /**
   * Calls `attach` when `req.session` is assigned, because a wrapper around the store may skip `createSession`.
   * @param {Known} loaded @param {any} req
   */
  function attachBehindWrapper(loaded, req) {
    let object = req.session;
    /** @type {Known | undefined} */
    let attached;
    /** @param {any} next */
    const set = (next) => {
      object = next;
      let known = next?.id === loaded.sid ? recall(loaded.sid, next.cookie, req.tidemark, req) : undefined;
      if (!known || knowledge.has(next)) return;
      // A session object without a cookie is new. So the loaded session has ended, and the site's `genid` has reused
      // its id.
      if (!next.cookie) known.isDestroyed = true;
      if (known.isDestroyed) return;
      // If a wrapper around the store copied a reloaded session, `known` still describes the earlier load. Start a new
      // record.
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
      // Renew in a separate Tidemark session, so that a page view does not set the token cookie.
      const renewed = await keys.extend(known.sid, stored, cookie, new Session(session.token));
      known.stored &&= renewed;
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (!(error instanceof ConditionFailed)) return void pause("renewed", error);
      // Another request has written the session. Reread it and retry once. During a WebSocket, that write may have
      // happened long ago, so the session may still need renewing.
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

  /**
   * Whether `touch` can be skipped, which saves most page views from copying the session.
   * @param {string} sid @param {Data} object
   */
  function needsNoTouch(sid, object) {
    const known = recall(sid, object);
    if (!known?.stored || known.stored.isInOldStore || known.saving || known.latest) return false;
    return disableTouch || keys.isFresh(known.stored, object.cookie);
  }

  /**
   * Applies only this request's changes on top of the stored session, which other requests may have changed. If the
   * session is gone, the save is dropped, as if it had come before the logout.
   * @param {Known} known @param {Data} data @param {string[]} names the changed properties @param {Session} session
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
    // Prefer the request's session to the async context, which belongs to whatever code ends the response.
    const session = chosen(object.req?.tidemark);
    const data = copyOf(object);
    let known = recall(sid, object, object.cookie, object.req, session, session._exchange?.request) ??
      { sid: checkedId(sid) };
    if (known.isDestroyed && recall(sid, object.req) && !recall(sid, object)) {
      // The site's `genid` has reused the id for a new session after a logout. Force a save, because express-session
      // would only call `touch` if the content is the same too.
      [known, action] = [{ sid }, save];
    }
    remember(known, object, object.cookie, object.req, session);
    const isForeign = action === save && !known.base && !object.req;
    const work = Promise.resolve(known.saving).then(() => (isForeign ? moving?.adopt(sid) : undefined))
      .then(() => action(known, data, session));
    known.saving = work.catch(() => {});
    if (action !== save && !known.latest) return work;
    // express-session saves too late to report a failure, so change the delayed response to 500. An empty new session,
    // as with `saveUninitialized`, is no loss.
    const isEmpty = !known.base && Object.keys(data).every((name) => name === "cookie");
    if (!isEmpty) work.catch(() => session._exchange?.failHeldResponse?.());
    await session._track(work, { isSave: true });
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
    // Find the request that is logging out. Prefer one without `req.session`, which a logout removes first. The async
    // context is unreliable in a connection pool's callback.
    const isDestroyed = (/** @type {any} */ req) => recall(sid, req, req.tidemark)?.isDestroyed;
    const owner = users.find((req) => !req.session && !isDestroyed(req)) ??
      users.find((req) => req.tidemark === context && isDestroyed(req)) ??
      users.find((req) => !req.session) ?? users.find((req) => req.tidemark === context);
    const session = owner?.tidemark ?? context;
    const known = recall(sid, owner, session);
    if (known) known.isDestroyed = true;
    // Delete only after any save in flight, which could otherwise recreate the session.
    let work = Promise.resolve(known?.saving).then(removalOf(sid, session));
    // If the deletion fails, change the delayed response to 500. With `unset: "destroy"`, or a handler that does not
    // wait, the response would otherwise report success.
    work.catch(() => (owner ?? requestsOf(sid).find((req) => !req.session))?.tidemark._exchange?.failHeldResponse?.());
    // If the requester is unknown, make the next read linearizable for every request that uses this session.
    const suspects = owner ? [] : users.map((req) => req.tidemark);
    work = work.finally(() => suspects.forEach((one) => one._addDoubt()));
    return Promise.all([session, ...suspects].map((one) => one._track(work, { isSave: true }))).then(() => {});
  }

  /**
   * Lists all sessions. Those of open requests get their real ids, so that callers can compare with `req.sessionID`.
   */
  const list = () => all([...openRequests.values()].map((req) => req.sessionID).filter((id) => typeof id === "string"));

  /** @type {((req: any) => void) | undefined} */
  let generate;

  // No method is declared `async`, because express-openid-connect checks for that to choose how to call it.
  class TidemarkStore extends expressSession.Store {
    [IS_STORE] = true;

    /** Creates a session. express-session sets this, perhaps on a wrapper, so an accessor shares it with the store. */
    get generate() {
      return generate;
    }

    set generate(assigned) {
      generate = assigned;
    }

    /** @param {string} sid @param {Callback} [done] */
    get(sid, done) {
      const context = chosen();
      // Detect an async context that may be another user's, as in a connection pool's callback.
      const isSuspect = openRequests.get(context)?.sessionID !== sid && context.token && requestsOf(sid).length;
      const req = loaderOf(sid, context);
      // Read linearizably if the token may be another user's, or dates from a WebSocket's handshake. Such a token could
      // miss a logout.
      const session = isSuspect || (!req && context._exchange?.outlivesResponse) ? new Session() : context;
      // Delay the response, because a store wrapper may forward a save or logout only after the response has begun.
      if (req && isWrapped(req)) req.tidemark._exchange.holdUntilEnd?.();
      return report(find(sid, session).then((stored) => {
        if (req && !stored) loaders.set(req, { sid, isMissing: true });
        if (!stored) return null;
        const [known, object] = [{ sid, stored, base: stored.data, wasLoaded: true }, copyOf(stored.data)];
        remember(known, object, object.cookie, session);
        if (req && !isWrapped(req)) return object; // express-session calls `createSession` next
        watch(known, object);
        if (req) attachBehindWrapper(known, req);
        return object;
      }, (error) => {
        // Clear the id, because with `unset: "destroy"`, express-session treats an id without a session as a logout.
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

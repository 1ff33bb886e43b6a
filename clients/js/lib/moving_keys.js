"use strict";
// Stores web sessions while a site migrates to Tidemark from an old store, such as Redis (docs/redis.md).
//
// Each session id can have a marker key in Tidemark. The value `true` means that the session was copied to Tidemark or
// has ended, so servers ignore that session in the old store. A server writes the value `false` after saving the
// session in the old store, only to change the marker key's version. A server copies a session only if the marker key
// has not changed since before the server read the old store. Otherwise the copy could undo a logout or a save.

const { ConditionFailed, TidemarkError } = require("./errors.js");
const { stringify } = require("./json.js");
const { callStore } = require("./old_store.js");
const { Session } = require("./session.js");
const { areCookiesAlike, hashOf, isHashedId, ignoreConditionFailed } = require("./session_keys.js");
const { areEqualAsJson, cloneAsJson } = require("./stored_session.js");

/**
 * @typedef {import("./session_keys.js").SessionData} SessionData
 * @typedef {import("./session_keys.js").StoredSession} StoredSession
 * @typedef {import("../index.js").Entry | undefined} Marker
 */

// The TTL of a temporary marker key. Such a key is needed only while another server may still be copying the session.
const TEMPORARY_MARKER_TTL_MS = 3_600_000;
const MARKER_BATCH_SIZE = 1000;

/** @param {SessionData} a @param {SessionData} b */
const differOnlyByRenewal = (a, b) =>
  areEqualAsJson({ ...a, cookie: null }, { ...b, cookie: null }) && areCookiesAlike(a.cookie, b.cookie);

/**
 * Recomputes the cookie's expiry date. When connect-redis renews a session, it updates only the TTL of the Redis key,
 * so the date stored in a live session may have passed long ago.
 * @param {SessionData} data
 */
function withRenewedCookie(data) {
  const { cookie } = data;
  if (typeof cookie?.originalMaxAge !== "number") return data;
  return { ...data, cookie: { ...cookie, expires: new Date(Date.now() + cookie.originalMaxAge).toISOString() } };
}

/**
 * Wraps the session storage functions in `keys`, so that they use both Tidemark and the old store.
 * @param {any} db @param {ReturnType<typeof import("./session_keys.js").makeSessionKeys>} keys
 * @param {{from: any, step: 1 | 2}} move
 */
function makeMovingKeys(db, keys, { from, step }) {
  const markerPrefix = `${keys.prefix}moved/`;
  const clearedKey = `${markerPrefix}cleared`; // `clear` writes this key to abort any concurrent copying of sessions
  let hasWarned = false;

  /** @param {string} id a session id, or its hashed form from `all` */
  const markerKeyOf = (id) => markerPrefix + hashOf(id);

  const linearizableOptions = () => ({ session: new Session(), maxStalenessMs: /** @type {const} */ (0) });

  /** @param {string} sid @returns {Promise<Marker>} */
  const readMarker = (sid) => db.read(markerKeyOf(sid), linearizableOptions());

  /** @param {string} method @param {unknown[]} args */
  const callOldStore = (method, ...args) => callStore(from, method, ...args);

  /** Whether the session expires in the old store at its cookie's date. @param {SessionData} data */
  const hasFixedExpiry = (data) =>
    from.disableTouch && !from.disableTTL && typeof from.ttl !== "function" && keys.expiryOf(data) > Date.now();

  /** @param {SessionData} data */
  const withExpiry = (data) => (hasFixedExpiry(data) ? data : withRenewedCookie(data));

  /**
   * Wraps a session from the old store. Its JSON serves as its version.
   * @param {SessionData} data @returns {StoredSession}
   */
  const wrapOldSession = (data) => ({
    version: stringify(data), expires: 0, isInOldStore: true,
    // Compute the expiry date on each access. A WebSocket may save long after the load, while other requests have kept
    // renewing the session.
    get data() {
      return withExpiry(data);
    },
  });

  /** @param {string} sid @returns {Promise<SessionData | undefined>} */
  async function loadFromOldStore(sid) {
    // express-session treats ENOENT as a missing session.
    const data = await callOldStore("get", sid)
      .catch((error) => (error.code === "ENOENT" ? undefined : Promise.reject(error)));
    return data ? cloneAsJson(data) : undefined;
  }

  /** @param {string} sid @param {SessionData} data @param {Marker} marker @param {Marker} clearedMarker */
  function copyToTidemark(sid, data, marker, clearedMarker) {
    const [key, markerKey] = [keys.keyOf(sid), markerKeyOf(sid)];
    // Copy with a new Tidemark `Session`, so that the user's session token does not advance. Otherwise a page view that
    // writes nothing itself would set the cookie that holds the session token.
    return keys.encodeAndWrite(data, keys.expiryOf(data), (value, ttlMs) => db.txn([
      ["if_index", markerKey, marker?.modIndex ?? 0], ["if_index", clearedKey, clearedMarker?.modIndex ?? 0],
      ["w", key, value], ["set_ttl", key, ttlMs], ["w", markerKey, true],
    ], { session: new Session() }));
  }

  /**
   * Loads a session from the old store after a miss in Tidemark. At migration step 2, also copies it to Tidemark.
   * @param {string} sid
   */
  async function fetchOrMigrate(sid) {
    for (;;) {
      const [marker, clearedMarker] =
        await Promise.all([readMarker(sid), step === 2 && db.read(clearedKey, linearizableOptions())]);
      if (marker?.value) return keys.read(sid, linearizableOptions());
      const data = await loadFromOldStore(sid);
      if (!data || step === 1) return data && wrapOldSession(data);
      try {
        await copyToTidemark(sid, withExpiry(data), marker, clearedMarker);
        return await keys.read(sid, linearizableOptions());
      } catch (error) {
        if (error instanceof ConditionFailed) continue;
        if (!(error instanceof TidemarkError)) throw error;
        if (!hasWarned) process.emitWarning(`a session stays in the old store: ${error.message}`, "TidemarkWarning");
        hasWarned = true;
        return wrapOldSession(data);
      }
    }
  }

  /**
   * Makes any concurrent attempt to copy the session to Tidemark fail, by changing the version of its marker key.
   * Returns false if the session was already copied or has ended.
   * @param {string} sid @param {Marker} marker @param {Session} session
   */
  async function abortConcurrentCopies(sid, marker, session) {
    for (; !marker?.value; marker = await readMarker(sid)) {
      const options = { ttlMs: TEMPORARY_MARKER_TTL_MS, session };
      if (await db.compareAndSet(markerKeyOf(sid), marker, false, options).catch(ignoreConditionFailed)) return true;
    }
    return false;
  }

  /**
   * Saves a session in the old store. Throws ConditionFailed if the session has meanwhile ended or been copied to
   * Tidemark. If the session was copied, the caller then merges the request's changes into the session in Tidemark.
   * @param {string} sid @param {SessionData} data @param {Marker} marker
   * @param {Session | undefined} session undefined if the save only renews the expiry date
   */
  async function saveToOldStore(sid, data, marker, session) {
    await callOldStore("set", sid, cloneAsJson(data));
    if (session ? await abortConcurrentCopies(sid, marker, session) : !(await readMarker(sid))?.value) {
      return wrapOldSession(data);
    }
    // If the session ended meanwhile, the `set` above has recreated it in the old store. Delete it again, or servers
    // that use only the old store would still find the session.
    if (!(await keys.read(sid, linearizableOptions()))) await callOldStore("destroy", sid);
    throw new ConditionFailed("the session has left the old store");
  }

  /** @type {typeof keys.update} */
  async function update(sid, stored, data, session) {
    if (!stored.isInOldStore) return keys.update(sid, stored, data, session);
    const loadUnchanged = () =>
      loadFromOldStore(sid).then((loaded) => loaded && wrapOldSession(loaded).version === stored.version && loaded);
    /**
     * Saves to the old store even if Tidemark fails, then rethrows. Passport's logout begins with a save, which must
     * reach the old store.
     * @param {unknown} error
     */
    const saveAnyway = async (error) => {
      if (await loadUnchanged()) await callOldStore("set", sid, cloneAsJson(data));
      throw error;
    };
    const [marker, current] = await Promise.all([readMarker(sid).catch(saveAnyway), loadUnchanged()]);
    if (marker?.value || !current) throw new ConditionFailed("the session has changed");
    return saveToOldStore(sid, data, marker, differOnlyByRenewal(data, current) ? undefined : session);
  }

  /** @type {typeof keys.put} */
  async function put(sid, data, options) {
    if (options.ifAbsent && step === 1) {
      const [marker, stored] = await Promise.all([readMarker(sid), keys.read(sid, linearizableOptions())]);
      if (!marker?.value && !stored) return saveToOldStore(sid, data, marker, options.session);
    }
    return keys.put(sid, data, options);
  }

  /**
   * Deletes a session that was created in Tidemark, and returns false for any other. The marker key that records the
   * deletion is temporary. Passport creates a session at each logout, so anonymous visitors could fill the store with
   * permanent markers.
   * @param {string} id a session id, or its hashed form @param {Session} session
   */
  async function removeIfCreatedHere(id, session) {
    const [key, markerKey] = [keys.prefix + hashOf(id), markerKeyOf(id)];
    // Read the marker key too. Every session that was copied from the old store has one.
    const [entry, marker] = await Promise.all([db.read(key, linearizableOptions()), readMarker(id)]);
    if (!entry || marker) return false;
    // Write a temporary marker key, so that a repeated logout does not write a permanent one.
    return Boolean(await db.txn([
      ["if_index", markerKey, 0], ["w", markerKey, true], ["set_ttl", markerKey, TEMPORARY_MARKER_TTL_MS],
      ["delete", key],
    ], { session }).catch(ignoreConditionFailed));
  }

  /**
   * Deletes a session from each reachable store. The old store comes last, because a call to it may hang.
   * @param {string} id a session id, or its hashed form @param {Session} session
   */
  async function remove(id, session) {
    try {
      if (await removeIfCreatedHere(id, session)) return;
      // The marker key has no TTL, because the session's expiry in the old store is unknown. If Tidemark is full,
      // deleting the session in the same transaction frees space for the marker.
      await db.txn([["w", markerKeyOf(id), true], ["delete", keys.prefix + hashOf(id)]], { session });
    } catch (error) {
      await keys.remove(id, session);
      throw error;
    } finally {
      if (!isHashedId(id)) await callOldStore("destroy", id);
    }
  }

  /**
   * Deletes a session whose id no browser has received. No other server can be migrating it, so no marker key is
   * written. Otherwise anonymous requests could fill the store with markers.
   * @param {string} sid @param {Session} session
   * @param {string} [missedSid] the cookie's session id, if no store had it
   */
  async function removeUnsent(sid, session, missedSid) {
    // Also log out the session that the request's cookie names (`missedSid`). The old store may have reported it as
    // missing only because of an outage. The cookie is signed, so that id cannot be forged.
    if (missedSid && !(await readMarker(missedSid))?.value) {
      await remove(missedSid, session);
    } else if (missedSid && step === 1) {
      // Delete from the old store again, because an earlier logout may have failed after marking the session as ended.
      // Servers that use only the old store ignore that mark.
      await callOldStore("destroy", missedSid);
    }
    await keys.remove(sid, session);
    if (step === 1) await callOldStore("destroy", sid);
  }

  /**
   * At migration step 2, copies a session from the old store before it is saved under an id that express-session did
   * not generate. Otherwise the old session would be counted twice, and would reappear when the new one expires.
   * @param {string} sid
   */
  async function migrateBeforeSave(sid) {
    if (step === 1 || (await keys.read(sid, linearizableOptions()))) return;
    await fetchOrMigrate(sid).catch(() => {}); // a new session must not depend on the old store
  }

  /** Returns all ids in the old store, and the sessions that are only there. */
  async function listOldStore() {
    const listed = (await callOldStore("all")) ?? [];
    /** @type {[string, SessionData][]} */
    const pairs = Array.isArray(listed) ? listed.map(({ id, ...data }) => [id, data]) : Object.entries(listed);
    if (pairs.some(([sid]) => typeof sid !== "string")) throw new TypeError("the store in move.from lists no ids");
    /** @type {SessionData[]} */
    const sessions = [];
    for (let offset = 0; offset < pairs.length; offset += MARKER_BATCH_SIZE) {
      const batch = pairs.slice(offset, offset + MARKER_BATCH_SIZE);
      const areMoved = await db.getMany(batch.map(([sid]) => markerKeyOf(sid)), linearizableOptions());
      sessions.push(...batch.filter((_, i) => !areMoved[i]).map(([id, data]) => ({ ...data, id })));
    }
    return { ids: pairs.map(([sid]) => sid), sessions };
  }

  /**
   * Lists the sessions of both stores. A migrated session keeps its real id, so that `destroy` can delete it from the
   * old store too.
   * @type {typeof keys.listAll}
   */
  async function listAll(sids) {
    const { ids, sessions } = await listOldStore();
    const both = sessions.concat(await keys.listAll(ids.concat(sids)));
    return [...new Map(both.map((session) => [session.id, session])).values()];
  }

  /** @type {typeof keys.clear} */
  async function clear(session) {
    await callOldStore("clear");
    await db.put(clearedKey, true, { session });
    await keys.clear(session);
  }

  return {
    /** @type {typeof keys.read} */
    read: async (sid, options) => (await keys.read(sid, options)) ?? fetchOrMigrate(sid),
    /** @type {typeof keys.readConfirmingMiss} */
    readConfirmingMiss: async (sid, session) => (await keys.readConfirmingMiss(sid, session)) ?? fetchOrMigrate(sid),
    /** @param {string} sid @param {SessionData} data */
    touch: async (sid, data) => void (from.touch && (await callOldStore("touch", sid, data))),
    // Read the old store first. A session that is copied between the two reads may be counted twice, but is not missed.
    count: async () => (await listOldStore()).sessions.length + (await keys.count()),
    put, update, migrateBeforeSave, remove, removeUnsent, listAll, clear,
  };
}

module.exports = { makeMovingKeys };

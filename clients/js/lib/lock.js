"use strict";
// A held lock: its renewals, its deadline and its release. docs/locks.md describes the algorithm.

const { randomUUID } = require("node:crypto");
const { hostname } = require("node:os");
const { msSince, now } = require("./clock.js");
const { ConditionFailed, HistoryLost, LockLost, MayHaveHappened, TidemarkError, Unavailable } = require("./errors.js");
const { stringify, stringifyTxn } = require("./json.js");
const { entryOf, keyTarget, noOthers, targetOf } = require("./reads.js");
const { Session, chosen } = require("./session.js");

/**
 * @typedef {import("./caller.js").Caller} Caller
 * @typedef {import("./caller.js").Reply} Reply
 * @typedef {import("./caller.js").Request} Request
 * @typedef {{name: string, ttlMs: number, session: Session, isSessionGiven: boolean}} Terms
 */

// A holder trusts its lock for this fraction of the TTL, because clock speeds may differ by a tenth.
const SAFE_SHARE = 0.9;
// A renewal can force a `txn` under the lock to retry. The next renewal then waits for that `txn`, until this fraction
// of the TTL has passed.
const YIELDING_SHARE = 2 / 3;
// Timers pause while the machine is suspended, so a holder also checks the lock's deadline at this interval.
const CHECK_MS = 250;
// Node.js 18.17 and older lack Symbol.asyncDispose.
const ASYNC_DISPOSE = Symbol.asyncDispose ?? Symbol.for("nodejs.asyncDispose");

/** Makes `signal` call `check` whenever its state is read. @param {AbortSignal} signal @param {() => void} check */
function checkOnAccess(signal, check) {
  /** @param {string} name */
  const checked = (name) => (check(), Reflect.get(AbortSignal.prototype, name, signal));
  Object.defineProperties(signal, {
    aborted: { get: () => checked("aborted") },
    reason: { get: () => checked("reason") },
    throwIfAborted: { value: () => checked("throwIfAborted").call(signal) },
  });
}

/**
 * Reads a lock's key linearizably. Returns undefined if it is missing.
 * @param {string} name @param {(request: Request) => Promise<Reply>} call
 * @returns {Promise<{value: unknown, modIndex: number} | undefined>}
 */
async function readLock(name, call) {
  const { found, body, headers } = await call({ method: "GET", target: keyTarget(name, { max_staleness_ms: 0 }) });
  if (!found) return undefined;
  if (headers.etag) return entryOf(name, body, headers);
  // A proxy has dropped the ETag. A scan has the version in its body.
  const target = targetOf("/v1/keys", { prefix: name, limit: 1, meta: true, max_staleness_ms: 0 });
  const [item] = (await call({ method: "GET", target })).body.items;
  return item?.key === name ? { value: item.value, modIndex: item.mod_index } : undefined;
}

/** @param {number} modIndex */
const ifUnchanged = (modIndex) => ({ "If-Match": `"${modIndex}"` });

/** Represents one attempt to acquire a lock and, if it succeeds, the held lock. */
class Lock {
  fencingToken = 0;
  modIndex = 0;
  #caller;
  #ttlMs;
  #value = `${hostname()}:${process.pid}:${randomUUID()}`;
  /**
   * The session for renewals and the release. In the holder's session, they would delay the holder's HTTP response, and
   * be retried after HistoryLost.
   */
  #session = new Session();
  #holder;
  #isSessionGiven;
  #owner;
  #overtakenTxns = 0;
  /** When the last successful write was first sent. */
  #sentAt = now();
  #lost = new AbortController();
  /** Aborted when the lock is lost or released. */
  #renewals = new AbortController();
  /** @type {NodeJS.Timeout | undefined} */
  #renewalTimer;
  /** @type {NodeJS.Timeout | undefined} */
  #deadlineTimer;
  /** @type {NodeJS.Timeout | undefined} */
  #checkTimer;
  /** @type {Promise<boolean> | undefined} */
  #released;

  /**
   * @param {Caller} caller @param {Terms} terms
   * @param {{onEnd: () => void, onAbandon: (value: string) => void}} owner
   */
  constructor(caller, { name, ttlMs, session, isSessionGiven }, owner) {
    this.#caller = caller;
    this.name = name;
    this.#ttlMs = ttlMs;
    this.#holder = session;
    this.#isSessionGiven = isSessionGiven;
    this.#owner = owner;
    this.signal = this.#lost.signal;
    // Check the deadline whenever `signal` is read. After a blocked event loop, the holder may run before the timer.
    checkOnAccess(this.signal, () => this.#checkDeadline());
  }

  /** Creates the lock's key. Rejects with ConditionFailed if the key exists, or if it expired before the reply came. */
  async _acquire() {
    const sentAt = now();
    const request = { ...this.#put(), writes: true, condition: { "If-None-Match": "*" } };
    // Write in the holder's session, so that the holder's reads see all writes of the previous holder.
    const reply = await this.#holder._track(this.#caller.call(request, this.#holder));
    this.#session = new Session(reply.token?.text);
    this.fencingToken = reply.body.commit_index;
    this.#noteWrite(reply, sentAt);
    // Renew at once if the reply is late. A retry returns the first try's result, so the key may have expired by now.
    if (this.#ageMs() > this.#ttlMs / 3) await this.#extend();
    this.#checkTimer = setInterval(() => this.#checkDeadline(), CHECK_MS).unref();
    this.#schedule();
  }

  /** Records that the lock's key may exist without a holder, so that a waiter may delete it. */
  _abandon() {
    this.#owner.onAbandon(this.#value);
  }

  release() {
    return (this.#released ??= this.#release());
  }

  async [ASYNC_DISPOSE]() {
    const wasReleased = this.#released; // an earlier release() has already reported any loss
    if (!(await this.release()) && !wasReleased) throw this.signal.reason;
  }

  /** @param {readonly unknown[]} operations @param {{session?: unknown}} [options] */
  async txn(operations, { session: given, ...rest } = {}) {
    noOthers(rest);
    const session = chosen(given ?? (this.#isSessionGiven ? this.#holder : undefined));
    return session._track(this.#guardedTxn([...operations], session));
  }

  /** @param {unknown[]} operations @param {Session} session @returns {Promise<any[]>} */
  async #guardedTxn(operations, session) {
    const deadline = this.#caller.deadlineOf();
    let overtaken = 0;
    try {
      for (let index = this.modIndex; ; ++overtaken, ++this.#overtakenTxns) {
        this.#requireHeld();
        const body = stringifyTxn([...operations, ["if_index", this.name, index]]);
        try {
          const request = { method: "POST", target: "/v1/txn", body, writes: true, deadline };
          return (await this.#caller.call(request, session)).body.txn.slice(0, -1);
        } catch (error) {
          if (!(error instanceof ConditionFailed)) throw error;
          const present = await this.#ownModIndex(deadline);
          if (present === index) throw error; // a condition in `operations` failed, not the lock's
          index = present;
        }
      }
    } finally {
      this.#overtakenTxns -= overtaken;
    }
  }

  /**
   * Reads the lock key's index from the cluster, since a renewal's reply may be late or lost. @param {number} deadline
   */
  async #ownModIndex(deadline) {
    const entry = await readLock(this.name, (read) => this.#caller.call({ ...read, deadline }, this.#session));
    if (entry?.value !== this.#value && !this.#released) this._lose("its key has expired, or was deleted or changed");
    this.#requireHeld();
    return Number(entry?.modIndex);
  }

  #requireHeld() {
    this.signal.throwIfAborted();
    if (this.#released) throw new LockLost(`the lock ${stringify(this.name)} has been released`);
  }

  /** @param {string} why @param {unknown} [cause] */
  _lose(why, cause) {
    this.#stop();
    const error = new LockLost(`the lock ${stringify(this.name)} may have been lost: ${why}`);
    this.#lost.abort(cause === undefined ? error : Object.assign(error, { cause }));
  }

  #ageMs() {
    return msSince(this.#sentAt);
  }

  #remainingMs() {
    return this.#ttlMs * SAFE_SHARE - this.#ageMs();
  }

  #checkDeadline() {
    if (!this.#renewals.signal.aborted && this.#remainingMs() <= 0) this._lose("it was not renewed in time");
  }

  #schedule() {
    this.#renewAfter(this.#ttlMs / 3 - this.#ageMs());
    this.#watchDeadline();
  }

  /** @param {number} ms */
  #renewAfter(ms) {
    this.#renewalTimer = setTimeout(() => this.#renew(), Math.max(ms, 0)).unref();
  }

  #watchDeadline() {
    clearTimeout(this.#deadlineTimer);
    this.#checkDeadline();
    if (this.#renewals.signal.aborted) return;
    this.#deadlineTimer = setTimeout(() => this.#watchDeadline(), this.#remainingMs()).unref();
  }

  #stop() {
    clearTimeout(this.#renewalTimer);
    clearTimeout(this.#deadlineTimer);
    clearInterval(this.#checkTimer);
    this.#renewals.abort();
    this.#owner.onEnd();
  }

  async #renew() {
    const { signal } = this.#renewals;
    this.#checkDeadline();
    if (this.#overtakenTxns && this.#ageMs() < this.#ttlMs * YIELDING_SHARE) return this.#renewAfter(this.#ttlMs / 30);
    try {
      await this.#extend({ signal, inBackground: true });
      if (!signal.aborted) this.#schedule();
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof Unavailable || error instanceof MayHaveHappened) this.#renewAfter(this.#ttlMs / 30);
      else if (error instanceof ConditionFailed) this._lose("its key has expired, or was deleted or changed", error);
      else this._lose(`its renewal failed: ${/** @type {Error} */ (error).message}`, error);
    }
  }

  /** @param {Pick<Request, "signal" | "inBackground">} [how] */
  async #extend(how) {
    const sentAt = now();
    const reply = await this.#writeIfOwn(this.#put(), how);
    if (how) this.#checkDeadline(); // a renewal that succeeds too late still loses the lock
    this.#noteWrite(reply, sentAt);
  }

  async #release() {
    this.#checkDeadline();
    this.#stop();
    try {
      const { token } = await this.#writeIfOwn({ method: "DELETE", target: keyTarget(this.name) });
      if (token) this.#holder._advance([], token);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (error instanceof HistoryLost) {
        this._lose(error.message, error);
      } else if (!(error instanceof ConditionFailed)) {
        this._abandon();
        const what = `the lock ${stringify(this.name)} was not released, and will expire`;
        process.emitWarning(`${what}: ${error.message}`, "TidemarkWarning");
      } else if (this.#remainingMs() > 0) {
        this._lose("its key was deleted or changed", error); // the key cannot have expired yet
      }
    }
    return !this.signal.aborted;
  }

  #put() {
    return { method: "PUT", target: keyTarget(this.name, { ttl_ms: this.#ttlMs }), body: stringify(this.#value) };
  }

  /** @param {Reply} reply @param {number[]} sentAt */
  #noteWrite({ body }, sentAt) {
    this.modIndex = body.commit_index;
    this.#sentAt = sentAt;
  }

  /**
   * Sends `write` on condition that this holder still owns the lock's key. Otherwise rejects with ConditionFailed.
   * @param {Request} write @param {Pick<Request, "signal" | "inBackground">} [how]
   */
  async #writeIfOwn(write, how) {
    /** @param {Request} request */
    const call = (request) => this.#caller.call({ ...request, ...how, urgentMs: this.#ttlMs }, this.#session);
    const read = () => readLock(this.name, call);
    for (let index = this.modIndex; ;) {
      try {
        return await call({ ...write, writes: true, condition: ifUnchanged(index) });
      } catch (error) {
        // The read rejects with HistoryLost if a retry of the write has met another cluster.
        if (error instanceof MayHaveHappened && /^token_|^outcome_forgotten/.test(error.reason ?? "")) await read();
        if (!(error instanceof ConditionFailed)) throw error;
        // Reread the key. A renewal whose reply was lost may have changed its version, while the lock is still held.
        const entry = await read();
        if (entry?.value !== this.#value || entry.modIndex === index) throw error;
        index = entry.modIndex;
      }
    }
  }
}

module.exports = { Lock, ifUnchanged, readLock };

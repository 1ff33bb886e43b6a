"use strict";
// A held lock: its renewals, its deadline and its release. docs/locks.md describes the algorithm.

const { randomUUID } = require("node:crypto");
const { hostname } = require("node:os");
const { msSince, readClocks, timerDelay } = require("./clock.js");
const { ConditionFailed, HistoryLost, LockLost, MayHaveHappened, TidemarkError, Unavailable } = require("./errors.js");
const { stringify, stringifyTxn } = require("./json.js");
const { entryFromHeaders, keyTarget, rejectUnknownOptions, appendQuery } = require("./reads.js");
const { Session, resolveSession } = require("./session.js");

/**
 * @typedef {import("./caller.js").Caller} Caller
 * @import { Reply, Request } from "./messages.js"
 * @typedef {{name: string, ttlMs: number, session: Session, isSessionGiven: boolean,
 *   lateWrites: import("./late_writes.js").LateWrites}} LockSpec
 */

// A holder trusts its lock for this fraction of the TTL, because clock speeds may differ by a tenth.
const TRUSTED_TTL_FRACTION = 0.9;
// A renewal can force a `txn` under the lock to retry. The next renewal then waits for that `txn`, until this fraction
// of the TTL has passed.
const YIELD_TO_TXN_TTL_FRACTION = 2 / 3;
// Timers pause while the machine is suspended, so a holder also checks the lock's deadline at this interval.
const DEADLINE_CHECK_INTERVAL_MS = 250;

/** Makes `signal` call `check` whenever its state is read. @param {AbortSignal} signal @param {() => void} check */
function checkOnAccess(signal, check) {
  /** @param {string} name */
  const readAfterCheck = (name) => (check(), Reflect.get(AbortSignal.prototype, name, signal));
  Object.defineProperties(signal, {
    aborted: { get: () => readAfterCheck("aborted") },
    reason: { get: () => readAfterCheck("reason") },
    throwIfAborted: { value: () => readAfterCheck("throwIfAborted").call(signal) },
  });
}

/**
 * Reads a lock's key linearizably. Returns undefined if it is missing.
 * @param {string} name @param {(request: Request) => Promise<Reply>} call
 * @returns {Promise<{value: unknown, modIndex: number} | undefined>}
 */
async function readLockKey(name, call) {
  const { found, body, headers } = await call({ method: "GET", target: keyTarget(name, { max_staleness_ms: 0 }) });
  if (!found) return undefined;
  if (headers.etag) return entryFromHeaders(name, body, headers);
  // A proxy has dropped the ETag. A scan has the version in its body.
  const target = appendQuery("/v1/keys", { prefix: name, limit: 1, meta: true, max_staleness_ms: 0 });
  const [item] = (await call({ method: "GET", target })).body.items;
  return item?.key === name ? { value: item.value, modIndex: item.mod_index } : undefined;
}

/** @param {number} modIndex */
const ifMatchHeader = (modIndex) => ({ "If-Match": `"${modIndex}"` });

/** Represents one attempt to acquire a lock and, if it succeeds, the held lock. */
class Lock {
  fencingToken = 0;
  modIndex = 0;
  #caller;
  #ttlMs;
  #holderId = `${hostname()}:${process.pid}:${randomUUID()}`;
  /**
   * The session for renewals and the release. In the holder's session, they would delay the holder's HTTP response, and
   * be retried after HistoryLost.
   */
  #renewalSession = new Session();
  #holderSession;
  #isSessionGiven;
  #lateWrites;
  #callbacks;
  #txnRetryCount = 0;
  /** Of the first try of the last successful write. */
  #lastWriteSentAt = readClocks();
  #lostController = new AbortController();
  /** Aborted when the lock is lost or released. */
  #renewalController = new AbortController();
  /** @type {NodeJS.Timeout | undefined} */
  #renewalTimer;
  /** @type {NodeJS.Timeout | undefined} */
  #deadlineTimer;
  /** @type {NodeJS.Timeout | undefined} */
  #checkTimer;
  /** @type {Promise<boolean> | undefined} */
  #releaseResult;

  /**
   * @param {Caller} caller @param {LockSpec} spec
   * @param {{onEnd: () => void, onAbandon: (value: string) => void}} callbacks
   */
  constructor(caller, { name, ttlMs, session, isSessionGiven, lateWrites }, callbacks) {
    this.#caller = caller;
    this.name = name;
    this.#ttlMs = ttlMs;
    this.#holderSession = session;
    this.#isSessionGiven = isSessionGiven;
    this.#lateWrites = lateWrites;
    this.#callbacks = callbacks;
    this.signal = this.#lostController.signal;
    // Check the deadline whenever `signal` is read. After a blocked event loop, the holder may run before the timer.
    checkOnAccess(this.signal, () => this.#checkDeadline());
  }

  /** Creates the lock's key. Rejects with ConditionFailed if the key exists, or if it expired before the reply came. */
  async _acquire() {
    const sentAt = readClocks();
    const request = { ...this.#makePutRequest(), isWrite: true, condition: { "If-None-Match": "*" } };
    // Write in the holder's session, so that the holder's reads see all writes of the previous holder.
    const reply = await this.#holderSession._track(this.#caller.call(request, this.#holderSession));
    this.#lateWrites.lastWriteHeaders = reply.headers;
    this.#renewalSession = new Session(reply.token?.text);
    this.fencingToken = reply.body.commit_index;
    this.#recordWrite(reply, sentAt);
    // Renew at once if the reply is late. A retry returns the first try's result, so the key may have expired by now.
    if (this.#ageMs() > this.#ttlMs / 3) await this.#extendTtl();
    this.#checkTimer = setInterval(() => this.#checkDeadline(), DEADLINE_CHECK_INTERVAL_MS).unref();
    this.#scheduleTimers();
  }

  /** Records that the lock's key may exist without a holder, so that a waiter may delete it. */
  _abandon() {
    this.#callbacks.onAbandon(this.#holderId);
  }

  release() {
    return (this.#releaseResult ??= this.#release());
  }

  async [Symbol.asyncDispose]() {
    const wasReleased = this.#releaseResult; // an earlier release() has already reported any loss
    if (!(await this.release()) && !wasReleased) throw this.signal.reason;
  }

  /** @param {readonly unknown[]} operations @param {{session?: unknown}} [options] */
  async txn(operations, { session: givenSession, ...rest } = {}) {
    rejectUnknownOptions(rest);
    const session = resolveSession(givenSession ?? (this.#isSessionGiven ? this.#holderSession : undefined));
    return session._track(this.#guardedTxn([...operations], session)
      .then((results) => this.#lateWrites.afterWrite(session, results)));
  }

  /** @param {unknown[]} operations @param {Session} session @returns {Promise<any[]>} */
  async #guardedTxn(operations, session) {
    const deadline = this.#caller.deadlineOf();
    let retries = 0;
    try {
      for (let index = this.modIndex; ; ++retries, ++this.#txnRetryCount) {
        this.#requireHeld();
        const body = stringifyTxn([...operations, ["if_index", this.name, index]]);
        try {
          const request = { method: "POST", target: "/v1/txn", body, isWrite: true, deadline };
          return (await this.#caller.call(request, session)).body.txn.slice(0, -1);
        } catch (error) {
          if (!(error instanceof ConditionFailed)) throw error;
          const currentIndex = await this.#readOwnModIndex(deadline);
          if (currentIndex === index) throw error; // a condition in `operations` failed, not the lock's
          index = currentIndex;
        }
      }
    } finally {
      this.#txnRetryCount -= retries;
    }
  }

  /**
   * Reads the lock key's index from the cluster, since a renewal's reply may be late or lost. @param {number} deadline
   */
  async #readOwnModIndex(deadline) {
    const entry = await readLockKey(this.name,
      (read) => this.#caller.call({ ...read, deadline }, this.#renewalSession));
    if (entry?.value !== this.#holderId && !this.#releaseResult) {
      this._markLost("its key has expired, or was deleted or changed");
    }
    this.#requireHeld();
    return Number(entry?.modIndex);
  }

  #requireHeld() {
    this.signal.throwIfAborted();
    if (this.#releaseResult) throw new LockLost(`the lock ${stringify(this.name)} has been released`);
  }

  /** @param {string} reason @param {unknown} [cause] */
  _markLost(reason, cause) {
    this.#stopRenewing();
    const error = new LockLost(`the lock ${stringify(this.name)} may have been lost: ${reason}`);
    this.#lostController.abort(cause === undefined ? error : Object.assign(error, { cause }));
  }

  #ageMs() {
    return msSince(this.#lastWriteSentAt);
  }

  #remainingTrustMs() {
    return this.#ttlMs * TRUSTED_TTL_FRACTION - this.#ageMs();
  }

  #checkDeadline() {
    if (!this.#renewalController.signal.aborted && this.#remainingTrustMs() <= 0) {
      this._markLost("it was not renewed in time");
    }
  }

  #scheduleTimers() {
    this.#renewAfter(this.#ttlMs / 3 - this.#ageMs());
    this.#watchDeadline();
  }

  /** @param {number} delayMs */
  #renewAfter(delayMs) {
    this.#renewalTimer = setTimeout(() => this.#renew(), timerDelay(delayMs)).unref();
  }

  #watchDeadline() {
    clearTimeout(this.#deadlineTimer);
    this.#checkDeadline();
    if (this.#renewalController.signal.aborted) return;
    this.#deadlineTimer = setTimeout(() => this.#watchDeadline(), timerDelay(this.#remainingTrustMs())).unref();
  }

  #stopRenewing() {
    clearTimeout(this.#renewalTimer);
    clearTimeout(this.#deadlineTimer);
    clearInterval(this.#checkTimer);
    this.#renewalController.abort();
    this.#callbacks.onEnd();
  }

  async #renew() {
    const { signal } = this.#renewalController;
    this.#checkDeadline();
    if (this.#txnRetryCount && this.#ageMs() < this.#ttlMs * YIELD_TO_TXN_TTL_FRACTION) {
      return this.#renewAfter(this.#ttlMs / 30);
    }
    try {
      await this.#extendTtl({ signal, inBackground: true });
      if (!signal.aborted) this.#scheduleTimers();
    } catch (error) {
      if (signal.aborted) return;
      if (error instanceof Unavailable || error instanceof MayHaveHappened) {
        this.#renewAfter(this.#ttlMs / 30);
      } else if (error instanceof ConditionFailed) {
        this._markLost("its key has expired, or was deleted or changed", error);
      } else {
        this._markLost(`its renewal failed: ${/** @type {Error} */ (error).message}`, error);
      }
    }
  }

  /** @param {Pick<Request, "signal" | "inBackground">} [options] */
  async #extendTtl(options) {
    const sentAt = readClocks();
    const reply = await this.#writeIfStillHeld(this.#makePutRequest(), options);
    if (options) this.#checkDeadline(); // a renewal that succeeds too late still loses the lock
    this.#recordWrite(reply, sentAt);
  }

  async #release() {
    this.#checkDeadline();
    this.#stopRenewing();
    try {
      const { token } = await this.#writeIfStillHeld({ method: "DELETE", target: keyTarget(this.name) });
      if (token) this.#holderSession._advance([], token);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      if (error instanceof HistoryLost) {
        this._markLost(error.message, error);
      } else if (!(error instanceof ConditionFailed)) {
        this._abandon();
        const message = `the lock ${stringify(this.name)} was not released, and will expire`;
        process.emitWarning(`${message}: ${error.message}`, "TidemarkWarning");
      } else if (this.#remainingTrustMs() > 0) {
        this._markLost("its key was deleted or changed", error); // the key cannot have expired yet
      }
    }
    return !this.signal.aborted;
  }

  #makePutRequest() {
    return { method: "PUT", target: keyTarget(this.name, { ttl_ms: this.#ttlMs }), body: stringify(this.#holderId) };
  }

  /** @param {Reply} reply @param {number[]} sentAt */
  #recordWrite({ body }, sentAt) {
    this.modIndex = body.commit_index;
    this.#lastWriteSentAt = sentAt;
  }

  /**
   * Sends `write` on condition that this holder still owns the lock's key. Otherwise rejects with ConditionFailed.
   * @param {Request} write @param {Pick<Request, "signal" | "inBackground">} [options]
   */
  async #writeIfStillHeld(write, options) {
    /** @param {Request} request */
    const call = (request) =>
      this.#caller.call({ ...request, ...options, urgentTimeoutMs: this.#ttlMs }, this.#renewalSession);
    const read = () => readLockKey(this.name, call);
    for (let index = this.modIndex; ;) {
      try {
        return await call({ ...write, isWrite: true, condition: ifMatchHeader(index) });
      } catch (error) {
        // The read rejects with HistoryLost if a retry of the write has met another cluster.
        if (error instanceof MayHaveHappened && /^token_|^outcome_forgotten/.test(error.reason ?? "")) await read();
        if (!(error instanceof ConditionFailed)) throw error;
        // Reread the key. A renewal whose reply was lost may have changed its version, while the lock is still held.
        const entry = await read();
        if (entry?.value !== this.#holderId || entry.modIndex === index) throw error;
        index = entry.modIndex;
      }
    }
  }
}

module.exports = { Lock, ifMatchHeader, readLockKey };

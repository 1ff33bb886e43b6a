"use strict";
// The locks of one client, and the wait for them. docs/store.md has the recipe.

const { setTimeout: sleep } = require("node:timers/promises");
const { Compacted, ConditionFailed, HistoryLost, LockTimeout, MayHaveHappened, NoEffect, Unavailable } =
  require("./errors.js");
const { stringify } = require("./json.js");
const { Lock } = require("./lock.js");
const { POLL_MS } = require("./reads.js");
const { Session } = require("./session.js");

/** @typedef {{name: string, ttlMs: number, timeoutMs: number, session: Session, signal?: AbortSignal}} Wanted */

// With a bound, a node that is cut off ends the wait, instead of hiding a release.
const MAX_STALENESS_MS = 1000;
const RETRY_MS = 100;

/** @param {unknown} error */
const isOutage = (error) => error instanceof Unavailable || error instanceof MayHaveHappened;

/** @param {AbortSignal} signal @returns {Promise<never>} */
const rejectOnAbort = (signal) => new Promise((_, fail) => signal.addEventListener("abort", () => fail(signal.reason)));

class Locks {
  #caller;
  #reads;
  /** @type {Set<AbortController>} */
  #waits = new Set();
  /** @type {Set<Lock>} */
  #held = new Set();
  /** For each name, when its last waiter is done. @type {Map<string, Promise<unknown>>} */
  #queues = new Map();

  /** @param {import("./caller.js").Caller} caller @param {import("./reads.js").Reads} reads */
  constructor(caller, reads) {
    this.#caller = caller;
    this.#reads = reads;
  }

  /** The holders may still be working, so their locks are left to them, or to expire. */
  close() {
    for (const wait of this.#waits) wait.abort(new NoEffect("the client was closed"));
    for (const lock of this.#held) lock._lose("the client was closed");
  }

  /** @param {Wanted} wanted */
  async acquire(wanted) {
    const { name, timeoutMs, signal } = wanted;
    signal?.throwIfAborted();
    const wait = new AbortController();
    const abort = () => wait.abort(signal?.reason);
    const timeout = () => new LockTimeout(`the lock ${stringify(name)} was not acquired within ${timeoutMs} ms`);
    const timer = timeoutMs && timeoutMs < Infinity ? setTimeout(() => wait.abort(timeout()), timeoutMs) : undefined;
    signal?.addEventListener("abort", abort);
    this.#waits.add(wait);
    const work = timeoutMs ? this.#waitInTurn(wanted, wait.signal) : this.#try(wanted);
    try {
      const lock = await Promise.race([work, rejectOnAbort(wait.signal)]);
      wait.signal.throwIfAborted();
      if (!lock) throw timeout();
      return lock;
    } catch (error) {
      // A write that is in flight may still succeed.
      work.then((lock) => lock?.release()).catch(() => {});
      throw error;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      this.#waits.delete(wait);
    }
  }

  /**
   * Of this client's waiters, only the first asks the cluster. Otherwise each release would cost a write for each.
   * @param {Wanted} wanted @param {AbortSignal} signal
   */
  async #waitInTurn(wanted, signal) {
    const { name } = wanted;
    // If no node answers this first request, the call fails as any other does. Later outages only prolong the wait.
    const { since } = await this.#changes(name, undefined, signal);
    const previous = this.#queues.get(name);
    const work = previous?.then(() => this.#wait(wanted, undefined, signal)) ?? this.#wait(wanted, since, signal);
    const leave = () => this.#queues.get(name) === done && this.#queues.delete(name);
    /** @type {Promise<unknown>} */
    const done = work.then(leave, leave);
    this.#queues.set(name, done);
    return work;
  }

  /** @param {Wanted} wanted @param {string | undefined} since @param {AbortSignal} signal */
  async #wait(wanted, since, signal) {
    for (; ; since = undefined) {
      signal.throwIfAborted();
      try {
        // The position comes before the attempt, so that no release lies between them.
        since ??= (await this.#changes(wanted.name, undefined, signal)).since;
        while (since) {
          const lock = await this.#try(wanted);
          if (lock) return lock;
          since = await this.#untilFree(wanted.name, since, signal);
        }
      } catch (error) {
        if (!isOutage(error)) throw error;
        await sleep(RETRY_MS);
      }
    }
  }

  /** Returns nothing if the lock is not free. @param {Wanted} wanted */
  async #try({ name, ttlMs, session }) {
    /** @type {Lock} */
    const lock = new Lock(this.#caller, name, ttlMs, session, () => this.#held.delete(lock));
    try {
      await lock._acquire();
    } catch (error) {
      if (error instanceof ConditionFailed) return undefined;
      throw error;
    }
    if (lock.signal.aborted) {
      await lock.release();
      throw new Unavailable(`the lock ${stringify(name)} has expired before the cluster's answer came`);
    }
    this.#held.add(lock);
    return lock;
  }

  /**
   * Returns a position at which the lock was free, or nothing if the changes after `since` are gone.
   * @param {string} name @param {string} since @param {AbortSignal} signal
   */
  async #untilFree(name, since, signal) {
    try {
      for (;;) {
        const page = await this.#changes(name, since, signal);
        since = page.since;
        if (page.changes.length && page.changes.at(-1).kind !== "write") return since;
      }
    } catch (error) {
      if (error instanceof Compacted || error instanceof HistoryLost) return undefined;
      throw error;
    }
  }

  /**
   * Without `since`, it returns the current position at once.
   * @param {string} key @param {string | undefined} since @param {AbortSignal} signal
   * @returns {Promise<{since: string, changes: any[]}>}
   */
  async #changes(key, since, signal) {
    const waitsMs = since ? POLL_MS : 0;
    const how = { session: new Session(since), maxStalenessMs: MAX_STALENESS_MS, signal };
    const query = { key, since, keys_only: true, max_wait_ms: waitsMs };
    return (await this.#reads.page("/v1/changes", query, how, waitsMs)).body;
  }
}

module.exports = { Locks };

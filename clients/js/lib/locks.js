"use strict";
// Acquires and tracks the locks of one client. docs/locks.md describes the algorithm.

const { setTimeout: sleep } = require("node:timers/promises");
const { Compacted, ConditionFailed, HistoryLost, LockTimeout, MayHaveHappened, NoEffect, Unavailable } =
  require("./errors.js");
const { stringify } = require("./json.js");
const { Lock, ifUnchanged, readLock } = require("./lock.js");
const { POLL_MS, keyTarget } = require("./reads.js");
const { Session } = require("./session.js");

/**
 * @typedef {import("./lock.js").Terms & {timeoutMs: number, signal?: AbortSignal}} Options
 * @typedef {Options & {attempt?: Lock, mayHaveKey?: boolean, ended: AbortSignal}} Wanted
 */

// The staleness bound for watching a lock, so that a partitioned node fails the poll instead of hiding a release.
const MAX_STALENESS_MS = 1000;
const RETRY_MS = 100;
// After the wait times out, the cluster gets this much extra time to report whether the lock is held.
const GRACE_MS = 3000;
const MAX_ATTEMPTS = 3; // the limit on attempts to acquire a lock that nobody else holds
const MAX_ABANDONED = 1000;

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
  /** For each lock name, resolves when its last queued waiter is done. @type {Map<string, Promise<unknown>>} */
  #queues = new Map();
  /**
   * The name and value of each lock key that may exist without a holder. A waiter may delete these keys.
   * @type {[string, string][]}
   */
  #abandoned = [];
  /** The final read of each lock, shared by waiters that time out together. @type {Map<string, Promise<boolean>>} */
  #lastLooks = new Map();

  /** @param {import("./caller.js").Caller} caller @param {import("./reads.js").Reads} reads */
  constructor(caller, reads) {
    this.#caller = caller;
    this.#reads = reads;
  }

  /** Aborts all waits and marks held locks as lost. Their keys stay, because the holders may still be working. */
  close() {
    for (const wait of this.#waits) wait.abort(new NoEffect("the client was closed"));
    for (const lock of this.#held) lock._lose("the client was closed");
  }

  /** @param {Options} options */
  async acquire(options) {
    const { name, timeoutMs, signal } = options;
    signal?.throwIfAborted();
    const [call, wait] = [new AbortController(), new AbortController()];
    const abort = () => call.abort(signal?.reason);
    const giveUp = () => call.abort(new Unavailable(`no node served the lock ${stringify(name)} in time`));
    const endWait = () => {
      wait.abort();
      timer = setTimeout(giveUp, GRACE_MS);
    };
    let timer = timeoutMs && timeoutMs < Infinity ? setTimeout(endWait, timeoutMs) : undefined;
    signal?.addEventListener("abort", abort);
    this.#waits.add(call);
    /** @type {Wanted} */
    const wanted = { ...options, ended: call.signal };
    const work = timeoutMs ? this.#waitThenLook(wanted, wait.signal) : this.#try(wanted);
    try {
      const lock = await Promise.race([work, rejectOnAbort(call.signal)]);
      call.signal.throwIfAborted();
      if (lock) return lock;
      throw new LockTimeout(`the lock ${stringify(name)} was not acquired within ${timeoutMs} ms: it is held`);
    } catch (error) {
      wait.abort();
      // Mark the current attempt's key for deletion, because a write in flight may still create that key.
      wanted.attempt?._abandon();
      work.then((lock) => lock?.release(), () => this.#cleanUp(wanted)).catch(() => {});
      throw error;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
      this.#waits.delete(call);
    }
  }

  /** @param {Wanted} wanted @param {AbortSignal} signal ends the wait */
  async #waitThenLook(wanted, signal) {
    try {
      return await this.#waitInTurn(wanted, signal);
    } catch (error) {
      if (error !== signal.reason || wanted.ended.aborted) throw error;
    }
    // The wait has timed out. Read the lock once more, so that a timeout is reported only if the lock is held.
    const { name } = wanted;
    const look = this.#lastLooks.get(name) ?? this.#isFree(name, GRACE_MS).finally(() => this.#lastLooks.delete(name));
    this.#lastLooks.set(name, look);
    return (await look) ? this.#try(wanted) : undefined;
  }

  /**
   * Queues this client's waiters, so that only the first competes for the lock. Otherwise each release would cause one
   * write per waiter.
   * @param {Wanted} wanted @param {AbortSignal} signal
   */
  async #waitInTurn(wanted, signal) {
    const { name } = wanted;
    // If no node answers this first request, the call fails. Later outages only prolong the wait for the lock.
    const { since } = await this.#changes(name, undefined, signal);
    const previous = this.#queues.get(name);
    const work = previous?.then(() => this.#wait(wanted, undefined, signal)) ?? this.#wait(wanted, since, signal);
    const leave = () => this.#queues.get(name) === done && this.#queues.delete(name);
    /** @type {Promise<unknown>} */
    const done = work.then(leave, leave);
    this.#queues.set(name, done);
    signal.throwIfAborted();
    if (previous) await Promise.race([previous, rejectOnAbort(signal)]);
    return work;
  }

  /** @param {Wanted} wanted @param {string | undefined} since @param {AbortSignal} signal */
  async #wait(wanted, since, signal) {
    for (; ; since = undefined) {
      signal.throwIfAborted();
      try {
        // Get the position in the change stream before trying to acquire, so that no release is missed.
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

  /** Tries to acquire the lock. Returns undefined if someone else holds it. @param {Wanted} wanted */
  async #try(wanted) {
    const { name } = wanted;
    for (let attempts = 1; attempts <= MAX_ATTEMPTS; ++attempts) {
      wanted.ended.throwIfAborted();
      const lock = (wanted.attempt = this.#newLock(wanted));
      try {
        await lock._acquire();
        if (!lock.signal.aborted) {
          this.#held.add(lock);
          return lock;
        }
        await lock.release();
      } catch (error) {
        wanted.attempt = undefined;
        if (!(error instanceof ConditionFailed)) {
          if (lock.fencingToken || error instanceof MayHaveHappened) {
            wanted.mayHaveKey = true;
            lock._abandon();
          }
          throw error;
        }
        if (lock.fencingToken) continue; // the lock was acquired, but expired before the reply arrived
        if (attempts === MAX_ATTEMPTS || !this.#hasAbandoned(name) || !(await this.#isFree(name))) return undefined;
      }
    }
    throw new Unavailable(`the cluster answers too slowly for the ttlMs of the lock ${stringify(name)}`);
  }

  /** @param {Wanted} wanted */
  #newLock(wanted) {
    const { name } = wanted;
    /** @type {Lock} */
    const lock = new Lock(this.#caller, wanted, {
      onEnd: () => this.#held.delete(lock),
      onAbandon: (value) => this.#abandoned.push([name, value]) > MAX_ABANDONED && this.#abandoned.shift(),
    });
    return lock;
  }

  /** @param {string} name */
  #hasAbandoned(name) {
    return this.#abandoned.some(([one]) => one === name);
  }

  /**
   * Whether the lock is free. First deletes its key if this client left that key behind without a holder.
   * @param {string} name @param {number} [urgentMs]
   */
  async #isFree(name, urgentMs) {
    const entry = await readLock(name, (read) => this.#caller.call({ ...read, urgentMs }, new Session()));
    if (!entry || !this.#abandoned.some(([, value]) => value === entry.value)) return !entry;
    const condition = ifUnchanged(entry.modIndex);
    const deletion = { method: "DELETE", target: keyTarget(name), writes: true, condition, urgentMs };
    await this.#caller.call(deletion, new Session())
      .catch((error) => error instanceof ConditionFailed || Promise.reject(error));
    return true;
  }

  /** @param {Wanted} wanted */
  async #cleanUp({ name, mayHaveKey }) {
    if (!mayHaveKey) return;
    await this.#caller.forgetWrites(); // the write that creates the key may still be on its way
    await this.#isFree(name, GRACE_MS); // a short timeout, because the request keeps the process alive
  }

  /**
   * Waits until the lock is free, and returns the change stream's position at that point. Returns undefined if the
   * changes after `since` are no longer available.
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
   * Long-polls for changes of the key. Without `since`, returns the current position at once.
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

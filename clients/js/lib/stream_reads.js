"use strict";
// Handles reads whose session token may be outdated, as in a WebSocket. Such reads are linearizable while there is a
// leader, and otherwise fall back to the token.

const { Unavailable } = require("./errors.js");

/** @typedef {import("./reads.js").How} How */

const LEADER_WAIT_MS = 2000; // longer than both an election and the default staleness bound

class StreamReads {
  #caller;
  /** Whether the last read with the token got stale data. If so, reads try the token before waiting for a leader. */
  #isOutage = false;

  /** @param {import("./caller.js").Caller} caller */
  constructor(caller) {
    this.#caller = caller;
  }

  /** @template T @param {How} how @param {(how: How) => Promise<T>} read */
  run(how, read) {
    const { session, maxStalenessMs } = how;
    // A read without a token, or with a staleness bound of 0, is already linearizable.
    const isDue = session._exchange?.isOutdated() && session.token && maxStalenessMs !== 0;
    return isDue ? this.#latest(how, read) : read(how);
  }

  /** @template T @param {How} how @param {(how: How) => Promise<T>} read */
  async #latest(how, read) {
    if (this.#isOutage) {
      const { result, isStale } = await this.#withToken(how, read);
      if (isStale) return result;
    }
    try {
      return await this.#linearizable(how, read);
    } catch (error) {
      if (!(error instanceof Unavailable) || how.signal?.aborted) throw error;
      return (await this.#withToken(how, read)).result;
    }
  }

  /** @template T @param {How} how @param {(how: How) => Promise<T>} read */
  async #withToken(how, read) {
    let isStale = false;
    const result = await read({ ...how, onStale: (ageMs) => ((isStale = true), how.onStale?.(ageMs)) });
    this.#isOutage = isStale;
    return { result, isStale };
  }

  /**
   * Reads linearizably. Aborts a slow read instead of letting it time out, which would count as an endpoint failure.
   * @template T @param {How} how @param {(how: How) => Promise<T>} read
   */
  async #linearizable(how, read) {
    how.signal?.throwIfAborted();
    const stop = new AbortController();
    const abort = () => stop.abort(how.signal?.aborted ? how.signal.reason : new Unavailable("no leader has answered"));
    // At a lazy (test) replica, allow more time, so that tests do not depend on the machine's speed.
    const lazyMs = this.#caller.isLazy ? (this.#caller.deadlineOf() - performance.now()) / 5 : 0;
    const timer = setTimeout(abort, Math.max(LEADER_WAIT_MS, lazyMs));
    how.signal?.addEventListener("abort", abort);
    const { signal } = stop;
    try {
      return await read({ ...how, maxStalenessMs: 0, hasSoftBound: false, staleIfErrorMs: undefined, signal });
    } finally {
      clearTimeout(timer);
      how.signal?.removeEventListener("abort", abort);
    }
  }
}

module.exports = { StreamReads };

"use strict";
// Handles reads whose session token may be outdated, as in a WebSocket. Such reads are linearizable while there is a
// leader, and otherwise fall back to the token.

const { Unavailable } = require("./errors.js");

/** @typedef {import("./reads.js").ResolvedReadOptions} ResolvedReadOptions */

const LEADER_WAIT_MS = 2000; // longer than both an election and the default staleness bound

class StreamReads {
  #caller;
  /** Whether the last read with the token got stale data. If so, reads try the token before waiting for a leader. */
  #isOutage = false;

  /** @param {import("./caller.js").Caller} caller */
  constructor(caller) {
    this.#caller = caller;
  }

  /** @template T @param {ResolvedReadOptions} options @param {(options: ResolvedReadOptions) => Promise<T>} read */
  run(options, read) {
    const { session, maxStalenessMs } = options;
    // A read without a token, or with a staleness bound of 0, is already linearizable.
    const needsLatest = session._exchange?.isOutdated() && session.token && maxStalenessMs !== 0;
    return needsLatest ? this.#readLatest(options, read) : read(options);
  }

  /** @template T @param {ResolvedReadOptions} options @param {(options: ResolvedReadOptions) => Promise<T>} read */
  async #readLatest(options, read) {
    if (this.#isOutage) {
      const { result, isStale } = await this.#readWithToken(options, read);
      if (isStale) return result;
    }
    try {
      return await this.#readLinearizably(options, read);
    } catch (error) {
      if (!(error instanceof Unavailable) || options.signal?.aborted) throw error;
      return (await this.#readWithToken(options, read)).result;
    }
  }

  /** @template T @param {ResolvedReadOptions} options @param {(options: ResolvedReadOptions) => Promise<T>} read */
  async #readWithToken(options, read) {
    let isStale = false;
    const result = await read({ ...options, onStale: (ageMs) => ((isStale = true), options.onStale?.(ageMs)) });
    this.#isOutage = isStale;
    return { result, isStale };
  }

  /**
   * Reads linearizably. Aborts a slow read instead of letting it time out, which would count as an endpoint failure.
   * @template T @param {ResolvedReadOptions} options @param {(options: ResolvedReadOptions) => Promise<T>} read
   */
  async #readLinearizably(options, read) {
    options.signal?.throwIfAborted();
    const controller = new AbortController();
    const abort = () =>
      controller.abort(options.signal?.aborted ? options.signal.reason : new Unavailable("no leader has answered"));
    // At a lazy (test) replica, allow more time, so that tests do not depend on the machine's speed.
    const lazyReplicaWaitMs = this.#caller.hasSeenLazyReplica ? (this.#caller.deadlineOf() - performance.now()) / 5 : 0;
    const timer = setTimeout(abort, Math.max(LEADER_WAIT_MS, lazyReplicaWaitMs));
    options.signal?.addEventListener("abort", abort);
    const { signal } = controller;
    try {
      return await read({ ...options, maxStalenessMs: 0, omitsBoundIfLazy: false, staleIfErrorMs: undefined, signal });
    } finally {
      clearTimeout(timer);
      options.signal?.removeEventListener("abort", abort);
    }
  }
}

module.exports = { StreamReads };

"use strict";
// Tells an outage from a copy that is merely old, as after a suspended machine or a blocked event loop.

const { Unavailable } = require("./errors.js");

// Longer than two election timeouts of a node (600 ms by default), so that a change of leader is no outage.
const OUTAGE_AFTER_MS = 1000;

class Outage {
  hasBegun = false;
  /** They are called when it begins. @type {Set<() => void>} */
  #listeners = new Set();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /** The first request without an answer counts. @param {number} waitsMs how long a node may hold the request */
  noteRequest(waitsMs) {
    // In two steps. After a blocked event loop, a single timer would fire before the answer is read.
    this.#timer ??= setTimeout(() => {
      this.#timer = setTimeout(() => this.#begin(), OUTAGE_AFTER_MS / 2).unref();
    }, waitsMs + OUTAGE_AFTER_MS / 2).unref();
  }

  noteAnswer() {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.hasBegun = false;
  }

  /**
   * Runs a read, and aborts it with Unavailable if an outage begins and `condition` holds then.
   * @template T @param {() => unknown} condition @param {(signal: AbortSignal) => Promise<T>} read
   */
  async abortIf(condition, read) {
    const stop = new AbortController();
    const listener = () => condition() && stop.abort(new Unavailable("no node served the request"));
    this.#listeners.add(listener);
    try {
      return await read(stop.signal);
    } finally {
      this.#listeners.delete(listener);
    }
  }

  #begin() {
    this.hasBegun = true;
    for (const listener of this.#listeners) listener();
  }
}

module.exports = { Outage };

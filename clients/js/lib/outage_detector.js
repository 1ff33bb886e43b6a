"use strict";
// Detects a cluster outage for a mirror from unanswered requests. The age of the mirror's data is no evidence, because
// the process may have been paused.

const { Unavailable } = require("./errors.js");

// A request unanswered for this long means an outage. This exceeds two election timeouts (together 600 ms by default),
// so that a leader change does not count.
const OUTAGE_AFTER_MS = 1000;

class OutageDetector {
  isOngoing = false;
  /** The callbacks to run when an outage begins. @type {Set<() => void>} */
  #listeners = new Set();
  /** @type {NodeJS.Timeout | undefined} */
  #timer;

  /**
   * Starts the outage timer, unless an earlier unanswered request has started it.
   * @param {number} longPollMs how long a node may hold the request
   */
  onRequestSent(longPollMs) {
    // Split the wait into two timers. After a blocked event loop, one timer would fire before a waiting reply is read.
    this.#timer ??= setTimeout(() => {
      this.#timer = setTimeout(() => this.#beginOutage(), OUTAGE_AFTER_MS / 2).unref();
    }, longPollMs + OUTAGE_AFTER_MS / 2).unref();
  }

  onReplyReceived() {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.isOngoing = false;
  }

  /**
   * Runs a read, and aborts it with Unavailable if an outage begins and `shouldAbort` holds then.
   * @template T @param {() => unknown} shouldAbort @param {(signal: AbortSignal) => Promise<T>} read
   */
  async abortOnOutage(shouldAbort, read) {
    const controller = new AbortController();
    const listener = () => shouldAbort() && controller.abort(new Unavailable("no node served the request"));
    this.#listeners.add(listener);
    try {
      return await read(controller.signal);
    } finally {
      this.#listeners.delete(listener);
    }
  }

  #beginOutage() {
    this.isOngoing = true;
    for (const listener of this.#listeners) listener();
  }
}

module.exports = { OutageDetector };

"use strict";
// Tracks when rate-limit windows end. A node may report a TTL up to a second too high, so each window's end is computed
// once and then kept.

/**
 * @typedef {{hits: number, ttlMs: number, sentAt: number}} CounterReading
 * @typedef {{endsAt: number, hits: number, seenAt: number, hasSeenStart: boolean, previousEndsAt: number}} Window
 */

const MAX_TTL_ERROR_MS = 1500; // a reported TTL may be a second too high, plus the network delay
const LATE_EXPIRY_MS = 250; // a counter that still grows may outlive its window's computed end by this much

class RateWindows {
  /** The current window of each key, oldest first. @type {Map<string, Window>} */
  #windowsByKey = new Map();

  /** Returns the end of the window to which a new hit belongs. @param {string} key @param {CounterReading} reading */
  recordHit(key, reading) {
    let window = this.#windowsByKey.get(key);
    const isFirstHit = reading.hits === 1;
    if (!window || this.#hasWindowEnded(key, reading) ||
        (isFirstHit && !window.hasSeenStart && reading.sentAt > window.seenAt)) {
      this.forget(key);
      this.#dropEndedWindows();
      const now = Date.now();
      const previousEndsAt = window && !window.hasSeenStart ? Math.min(window.endsAt, now + MAX_TTL_ERROR_MS) : 0;
      window = { endsAt: now + reading.ttlMs, hits: 0, seenAt: now, hasSeenStart: false, previousEndsAt };
      this.#windowsByKey.set(key, window);
    }
    window.hasSeenStart ||= isFirstHit;
    window.hits = reading.hits;
    return new Date(window.endsAt);
  }

  /** @param {string} key @param {CounterReading} reading */
  resetTimeOf(key, reading) {
    return new Date((!this.#hasWindowEnded(key, reading) && this.#windowsByKey.get(key)?.endsAt) ||
      Date.now() + reading.ttlMs);
  }

  /**
   * Whether the hit to be undone may belong to an earlier window than `reading` does. express-rate-limit checks that
   * too, but it uses the reported end, which can be too late if another process began the window.
   * @param {string} key @param {CounterReading} reading
   */
  mayBeOfEarlierWindow(key, reading) {
    return this.#hasWindowEnded(key, reading) || reading.sentAt < (this.#windowsByKey.get(key)?.previousEndsAt ?? 0);
  }

  /**
   * Whether `reading` is from a later window than this process's last hit.
   * @param {string} key @param {CounterReading} reading
   */
  #hasWindowEnded(key, { hits, ttlMs, sentAt }) {
    const window = this.#windowsByKey.get(key);
    if (!window) return false;
    const { endsAt } = window;
    return sentAt + ttlMs > endsAt + MAX_TTL_ERROR_MS ||
      Date.now() >= endsAt + (hits > window.hits ? LATE_EXPIRY_MS : 0);
  }

  /** @param {string} key */
  forget(key) {
    this.#windowsByKey.delete(key);
  }

  forgetAll() {
    this.#windowsByKey.clear();
  }

  #dropEndedWindows() {
    for (const [key, { endsAt }] of this.#windowsByKey) {
      if (Date.now() < endsAt + MAX_TTL_ERROR_MS) return;
      this.#windowsByKey.delete(key);
    }
  }
}

module.exports = { RateWindows };

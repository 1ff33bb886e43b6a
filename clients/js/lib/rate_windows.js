"use strict";
// Tracks when rate-limit windows end. A node may report a TTL up to a second too high, so each window's end is computed
// once and then kept.

/**
 * @typedef {{hits: number, ttlMs: number, sentAt: number}} Count
 * @typedef {{end: number, hits: number, seenAt: number, hasSeenStart: boolean, previousEnd: number}} Window
 */

const TTL_ERROR_MS = 1500; // a reported TTL may be a second too high, plus the network delay
const LATE_EXPIRY_MS = 250;

class RateWindows {
  /** The current window of each key, oldest first. @type {Map<string, Window>} */
  #windows = new Map();

  /** Returns the end of the window to which a new hit belongs. @param {string} key @param {Count} count */
  noteHit(key, count) {
    let window = this.#windows.get(key);
    const starts = count.hits === 1;
    if (!window || this.#hasEnded(key, count) || (starts && !window.hasSeenStart && count.sentAt > window.seenAt)) {
      this.end(key);
      this.#dropOld();
      const now = Date.now();
      const previousEnd = window && !window.hasSeenStart ? Math.min(window.end, now + TTL_ERROR_MS) : 0;
      window = { end: now + count.ttlMs, hits: 0, seenAt: now, hasSeenStart: false, previousEnd };
      this.#windows.set(key, window);
    }
    window.hasSeenStart ||= starts;
    window.hits = count.hits;
    return new Date(window.end);
  }

  /** @param {string} key @param {Count} count */
  endOf(key, count) {
    return new Date((!this.#hasEnded(key, count) && this.#windows.get(key)?.end) || Date.now() + count.ttlMs);
  }

  /**
   * Whether the hit to be undone may belong to an earlier window than `count` does. express-rate-limit checks that too,
   * but it uses the reported end, which can be too late if another process began the window.
   * @param {string} key @param {Count} count
   */
  mayBeOfEarlierWindow(key, count) {
    return this.#hasEnded(key, count) || count.sentAt < (this.#windows.get(key)?.previousEnd ?? 0);
  }

  /** Whether `count` is from a later window than this process's last hit. @param {string} key @param {Count} count */
  #hasEnded(key, { hits, ttlMs, sentAt }) {
    const window = this.#windows.get(key);
    if (!window) return false;
    const { end } = window;
    return sentAt + ttlMs > end + TTL_ERROR_MS || Date.now() >= end + (hits > window.hits ? LATE_EXPIRY_MS : 0);
  }

  /** @param {string} key */
  end(key) {
    this.#windows.delete(key);
  }

  endAll() {
    this.#windows.clear();
  }

  #dropOld() {
    for (const [key, { end }] of this.#windows) {
      if (Date.now() < end + TTL_ERROR_MS) return;
      this.#windows.delete(key);
    }
  }
}

module.exports = { RateWindows };

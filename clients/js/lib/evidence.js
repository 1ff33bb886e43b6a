"use strict";
// What a client knows about one endpoint: a single address of an entry in the client's list.

const MARGIN_MS = 15; // endpoints whose round trips differ by no more are equally near
const STALE_HANDICAP_MS = 60_000; // any endpoint with fresh data is better
const [MAX_BACKOFF_MS, FORGIVE_AFTER_MS] = [32_000, 60_000];

/**
 * The result of a probe.
 * @typedef {object} Answer
 * @property {"ready" | "stale" | "unready" | "silent"} health "stale" if only stale-if-error keeps it ready
 * @property {number} ms is infinite if the endpoint is silent
 * @property {string} [cluster]
 * @property {boolean} [hasLeader]
 * @property {boolean} [isReplica]
 * @property {boolean} [isClosed] the endpoint has closed the connection
 */

class Backoff {
  until = -Infinity;
  #ms = 0;
  #leastMs;

  /** @param {number} leastMs */
  constructor(leastMs) {
    this.#leastMs = leastMs;
  }

  /** @param {number} now */
  begin(now) {
    this.#ms = now < this.until + FORGIVE_AFTER_MS ? Math.min(2 * this.#ms, MAX_BACKOFF_MS) : this.#leastMs;
    this.until = now + this.#ms;
  }
}

class Evidence {
  isProbed = false;
  /** The shortest time of any answer to a probe. */
  unloaded = Infinity;
  /** The last probe was answered, but not with "ready". */
  lags = false;
  isStale = false;
  isReplica = false;
  answeredAt = -Infinity;
  /** When a probe or a try last got no answer, unless a probe has been answered since. */
  silentAt = -Infinity;
  forwardsUntil = -Infinity;
  failing = new Backoff(2000);
  /**
   * A delay that reads have shown and probes miss. The delay is added to the times of probes while `handicapped`
   * lasts.
   */
  handicapMs = 0;
  handicapped = new Backoff(16_000);
  /** The kinds of call for which the endpoint has accepted the access token. @type {Set<string>} */
  accepted = new Set();
  deniedAt = -Infinity;

  /**
   * @param {number} at @param {number} rank the index of the endpoint's list entry
   * @param {number} lot random, drawn once, so that clients watch different endpoints @param {number} time
   */
  constructor(at, rank, lot, time) {
    this.at = at;
    this.rank = rank;
    this.lot = lot;
    /** The times of the last two probes; infinite unless the endpoint was ready. */
    this.older = this.newer = time;
  }

  get isReady() {
    return this.newer < Infinity;
  }

  get handicap() {
    return this.isStale ? STALE_HANDICAP_MS : this.handicapMs;
  }

  get best() {
    return Math.min(this.older, this.newer) + this.handicap;
  }

  get worst() {
    return Math.max(this.older, this.newer) + this.handicap;
  }

  /** @param {number} now */
  isUsable(now) {
    return this.isReady && now >= this.forwardsUntil && now >= this.failing.until;
  }

  /** @param {Answer} answer @param {number} now */
  probed({ health, ms, isReplica = false }, now) {
    const time = health === "ready" || health === "stale" ? ms : Infinity;
    this.older = this.isProbed ? this.newer : time;
    this.newer = time;
    this.isProbed = true;
    this.unloaded = Math.min(this.unloaded, ms);
    this.lags = health === "unready";
    this.isStale = health === "stale";
    if (now >= this.handicapped.until) this.handicapMs = 0;
    this.silentAt = health === "silent" ? now : -Infinity;
    if (health !== "silent") [this.answeredAt, this.isReplica] = [now, isReplica];
    else this.answeredAt = -Infinity;
  }
}

/**
 * Returns the items in the order of their keys, whose parts may be infinite. Equal items keep their order.
 * @template T @param {Iterable<T>} items @param {(item: T) => (number | boolean | string)[]} keyOf
 */
function sortedBy(items, keyOf) {
  return [...items].map((item) => ({ item, key: keyOf(item) })).sort(({ key: one }, { key: other }) => {
    for (let i = 0; i < one.length; ++i) if (one[i] !== other[i]) return one[i] < other[i] ? -1 : 1;
    return 0;
  }).map(({ item }) => item);
}

module.exports = { Backoff, Evidence, MARGIN_MS, STALE_HANDICAP_MS, sortedBy };

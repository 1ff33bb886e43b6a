"use strict";
// What a client knows about one endpoint. Each address of a configured host is a separate endpoint.

const MARGIN_MS = 15; // endpoints whose round trips differ by at most this much count as equally near
const STALE_HANDICAP_MS = 60_000; // a latency penalty so large that any endpoint with fresh data is preferred
const [MAX_BACKOFF_MS, FORGIVE_AFTER_MS] = [32_000, 60_000];

/**
 * The result of a probe.
 * @typedef {object} Answer
 * @property {"ready" | "stale" | "unready" | "silent"} health "stale" means that the node can serve only stale reads
 * @property {number} ms the round trip, or Infinity if there was no answer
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
  /** The shortest round trip of any probe so far. */
  unloaded = Infinity;
  /** Whether the last probe was answered with "unready", and no try has been reported as failed since. */
  lags = false;
  isStale = false;
  isReplica = false;
  answeredAt = -Infinity;
  servedAt = -Infinity;
  /** When a call last asked which cluster the endpoint belongs to. */
  checkedAt = -Infinity;
  /** When a probe or a try last went unanswered. An answered probe resets this to -Infinity. */
  silentAt = -Infinity;
  forwardsUntil = -Infinity;
  failing = new Backoff(2000);
  /**
   * A latency penalty for an endpoint that answers probes quickly but serves reads late or with stale data. The router
   * adds the penalty to the endpoint's round trips. The first probe after `handicapped.until` clears the penalty, and
   * so does a sampled read that is served promptly.
   */
  handicapMs = 0;
  handicapped = new Backoff(16_000);
  /** The kinds of call for which the endpoint has accepted the access token. @type {Set<string>} */
  accepted = new Set();
  deniedAt = -Infinity;

  /**
   * @param {number} at @param {number} rank the position of the endpoint's host in the configured list
   * @param {number} lot a fixed random tie-breaker, so that different clients probe different endpoints
   * @param {number} time
   */
  constructor(at, rank, lot, time) {
    this.at = at;
    this.rank = rank;
    this.lot = lot;
    /**
     * The round trips of the last two probes, or Infinity for an "unready" or "silent" one. The router also sets both
     * to Infinity after a failed try, and to 0 to assume readiness with the route "ordered".
     */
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
 * A stable sort by key. Each key is an array that is compared element by element, and may contain Infinity.
 * @template T @param {Iterable<T>} items @param {(item: T) => (number | boolean | string)[]} keyOf
 */
function sortedBy(items, keyOf) {
  return [...items].map((item) => ({ item, key: keyOf(item) })).sort(({ key: one }, { key: other }) => {
    for (let i = 0; i < one.length; ++i) if (one[i] !== other[i]) return one[i] < other[i] ? -1 : 1;
    return 0;
  }).map(({ item }) => item);
}

/** Adds up how long aborted tries have waited at an endpoint since its last answer. */
class Silence {
  #ms = 0;
  #countedUntil = -Infinity;

  /** @param {number} now */
  end(now) {
    this.#ms = 0;
    this.#countedUntil = now;
  }

  /**
   * Returns whether the endpoint counts as hung. Concurrent tries count once, and one try is never enough.
   * @param {number} began @param {number} patienceMs @param {number} now
   */
  add(began, patienceMs, now) {
    this.#ms += Math.min(now - Math.max(began, this.#countedUntil), patienceMs / 2);
    this.#countedUntil = now;
    if (this.#ms < patienceMs) return false;
    this.end(now);
    return true;
  }

  /** @param {number} patienceMs */
  isSuspicious(patienceMs) {
    return this.#ms >= patienceMs / 4;
  }
}

module.exports = { Backoff, Evidence, MARGIN_MS, STALE_HANDICAP_MS, Silence, sortedBy };

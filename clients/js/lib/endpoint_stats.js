"use strict";
// What a client knows about one endpoint. Each address of a configured host is a separate endpoint.

const RTT_TOLERANCE_MS = 15; // endpoints whose round trips differ by at most this much count as equally near
const STALE_PENALTY_MS = 60_000; // so large that any endpoint with fresh data is preferred
const MAX_BACKOFF_MS = 32_000;
const BACKOFF_RESET_AFTER_MS = 60_000; // a backoff that ended this long ago starts again at its shortest delay

/**
 * @typedef {object} ProbeResult
 * @property {"ready" | "stale" | "unready" | "silent"} health "stale" means that the node can serve only stale reads
 * @property {number} rttMs Infinity if there was no answer
 * @property {string} [cluster]
 * @property {boolean} [hasLeader]
 * @property {boolean} [isReplica]
 * @property {boolean} [isClosed] the endpoint has closed the connection
 */

class Backoff {
  endsAt = -Infinity;
  #delayMs = 0;
  #minDelayMs;

  /** @param {number} minDelayMs */
  constructor(minDelayMs) {
    this.#minDelayMs = minDelayMs;
  }

  /** @param {number} now */
  start(now) {
    this.#delayMs = now < this.endsAt + BACKOFF_RESET_AFTER_MS ? Math.min(2 * this.#delayMs, MAX_BACKOFF_MS)
      : this.#minDelayMs;
    this.endsAt = now + this.#delayMs;
  }
}

class EndpointStats {
  wasProbed = false;
  /** Of all probes so far. */
  minRttMs = Infinity;
  /** Whether the last probe was answered with "unready", and no try has been reported as failed since. */
  isLagging = false;
  isStale = false;
  isReplica = false;
  answeredAt = -Infinity;
  servedAt = -Infinity;
  clusterCheckedAt = -Infinity;
  /** When a probe or a try last went unanswered. An answered probe resets this to -Infinity. */
  unansweredAt = -Infinity;
  avoidAsForwarderUntil = -Infinity;
  failureBackoff = new Backoff(2000);
  /**
   * A latency penalty for an endpoint that answers probes quickly but serves reads late or with stale data. The router
   * adds the penalty to the endpoint's round trips. The first probe after `penaltyBackoff.endsAt` clears the penalty,
   * and so does a sampled read that is served promptly.
   */
  readPenaltyMs = 0;
  penaltyBackoff = new Backoff(16_000);
  /** The kinds of call for which the endpoint has accepted the access token. @type {Set<string>} */
  acceptedCallKinds = new Set();
  deniedAt = -Infinity;

  /**
   * @param {number} id @param {number} rank the position of the endpoint's host in the configured list
   * @param {number} tieBreaker fixed and random, so that different clients probe different endpoints
   * @param {number} initialRttMs
   */
  constructor(id, rank, tieBreaker, initialRttMs) {
    this.id = id;
    this.rank = rank;
    this.tieBreaker = tieBreaker;
    /**
     * The round trips of the last two probes, or Infinity for an "unready" or "silent" one. The router also sets both
     * to Infinity after a failed try, and to 0 to assume readiness with the route "ordered".
     */
    this.previousRttMs = this.latestRttMs = initialRttMs;
  }

  get isReady() {
    return this.latestRttMs < Infinity;
  }

  get latencyPenaltyMs() {
    return this.isStale ? STALE_PENALTY_MS : this.readPenaltyMs;
  }

  get bestLatencyMs() {
    return Math.min(this.previousRttMs, this.latestRttMs) + this.latencyPenaltyMs;
  }

  get worstLatencyMs() {
    return Math.max(this.previousRttMs, this.latestRttMs) + this.latencyPenaltyMs;
  }

  /** @param {number} now */
  isUsable(now) {
    return this.isReady && now >= this.avoidAsForwarderUntil && now >= this.failureBackoff.endsAt;
  }

  /** @param {ProbeResult} result @param {number} now */
  recordProbe({ health, rttMs, isReplica = false }, now) {
    const readyRttMs = health === "ready" || health === "stale" ? rttMs : Infinity;
    this.previousRttMs = this.wasProbed ? this.latestRttMs : readyRttMs;
    this.latestRttMs = readyRttMs;
    this.wasProbed = true;
    this.minRttMs = Math.min(this.minRttMs, rttMs);
    this.isLagging = health === "unready";
    this.isStale = health === "stale";
    if (now >= this.penaltyBackoff.endsAt) this.readPenaltyMs = 0;
    this.unansweredAt = health === "silent" ? now : -Infinity;
    if (health !== "silent") [this.answeredAt, this.isReplica] = [now, isReplica];
    else this.answeredAt = -Infinity;
  }
}

/**
 * A stable sort by key. Each key is an array that is compared element by element, and may contain Infinity.
 * @template T @param {Iterable<T>} items @param {(item: T) => (number | boolean | string)[]} keyOf
 */
function sortedBy(items, keyOf) {
  return [...items].map((item) => ({ item, key: keyOf(item) })).sort(({ key: a }, { key: b }) => {
    for (let i = 0; i < a.length; ++i) if (a[i] !== b[i]) return a[i] < b[i] ? -1 : 1;
    return 0;
  }).map(({ item }) => item);
}

/** Adds up how long aborted tries have waited at an endpoint since its last answer. */
class HangDetector {
  #unansweredMs = 0;
  #countedUntil = -Infinity;

  /** @param {number} now */
  reset(now) {
    this.#unansweredMs = 0;
    this.#countedUntil = now;
  }

  /**
   * Returns whether the endpoint counts as hung. Concurrent tries count once, and one try is never enough.
   * @param {number} startedAt @param {number} hedgeDelayMs @param {number} now
   */
  addAbortedTry(startedAt, hedgeDelayMs, now) {
    this.#unansweredMs += Math.min(now - Math.max(startedAt, this.#countedUntil), hedgeDelayMs / 2);
    this.#countedUntil = now;
    if (this.#unansweredMs < hedgeDelayMs) return false;
    this.reset(now);
    return true;
  }

  /** @param {number} hedgeDelayMs */
  isSuspicious(hedgeDelayMs) {
    return this.#unansweredMs >= hedgeDelayMs / 4;
  }
}

module.exports = { Backoff, EndpointStats, RTT_TOLERANCE_MS, STALE_PENALTY_MS, HangDetector, sortedBy };

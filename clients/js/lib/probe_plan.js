"use strict";
// Chooses which endpoints to probe, so that the cost of probing stays bounded however many endpoints there are.
//
// An endpoint is "watched" while the client keeps a probe connection to it. Watched endpoints are probed in every
// round. Occasionally the client sends an extra probe to an unwatched endpoint. If too many endpoints are then watched,
// the client stops watching the least useful one.

const { Backoff, RTT_TOLERANCE_MS, sortedBy } = require("./endpoint_stats.js");

/** @import { EndpointStats, ProbeResult } from "./endpoint_stats.js" */

const MAX_WATCHED = 5;
const CONNECT_INTERVAL_MS = 11_000; // between extra probes, each of which needs a new connection
const MIN_RECONNECT_DELAY_MS = 4000;

/** @param {ProbeResult} result */
const answersButIsNotReady = ({ health }) => health !== "ready" && health !== "silent";

/**
 * Sorts by `measure`, and breaks ties in a fixed way.
 * @param {EndpointStats[]} endpoints @param {(endpoint: EndpointStats) => number} measure
 */
const sortedWithTieBreak = (endpoints, measure) =>
  sortedBy(endpoints, (endpoint) => [measure(endpoint), endpoint.tieBreaker, endpoint.id]);

class ProbePlan {
  /** @type {Set<EndpointStats>} */
  watched = new Set();
  #prefersNearest;
  #nextConnectAt = -Infinity;
  #extraProbeCount = 0;
  /** @type {Map<EndpointStats, number>} */
  #probedAt = new Map();
  /** For each endpoint that is not ready, the backoff before the next reconnect. @type {Map<EndpointStats, Backoff>} */
  #reconnectBackoffs = new Map();

  /** @param {boolean} prefersNearest */
  constructor(prefersNearest) {
    this.#prefersNearest = prefersNearest;
  }

  /** @param {EndpointStats} endpoint */
  removeEndpoint(endpoint) {
    for (const table of [this.watched, this.#probedAt, this.#reconnectBackoffs]) table.delete(endpoint);
  }

  /**
   * Whether the client already probes this endpoint in every round and plans no reconnect to it. If so, a "ready"
   * answer from the endpoint does not change the probing schedule.
   * @param {EndpointStats} endpoint
   */
  hasStableConnection(endpoint) {
    return this.watched.has(endpoint) && !this.#reconnectBackoffs.has(endpoint);
  }

  /**
   * Returns the candidates to probe in this round.
   * @param {EndpointStats[]} candidates @param {EndpointStats} current @param {number} now
   */
  planRound(candidates, current, now) {
    if (candidates.length <= MAX_WATCHED) return candidates;
    const due = new Set(candidates.filter((endpoint) => this.#isDue(endpoint, current)));
    const isConnecting = !due.isSubsetOf(this.watched);
    const extraProbes = this.#countExtraProbes(due.size, isConnecting, current, now);
    if (isConnecting || extraProbes > 0) this.#nextConnectAt = now + CONNECT_INTERVAL_MS;
    for (let i = 0; i < extraProbes; ++i) {
      const unwatched = candidates.filter((endpoint) => !due.has(endpoint));
      if (unwatched.length) due.add(this.#chooseExtraProbe(unwatched, current));
    }
    for (const endpoint of due) this.#probedAt.set(endpoint, now);
    return candidates.filter((endpoint) => due.has(endpoint));
  }

  /**
   * Records the result of a probe of `endpoint`. Returns the endpoints whose probe connections the caller should close.
   * @param {EndpointStats} endpoint @param {ProbeResult} result @param {EndpointStats} current
   * @param {(endpoint: EndpointStats) => boolean} isUsable @param {number} now
   */
  onProbeResult(endpoint, result, current, isUsable, now) {
    const isConnected = result.health !== "silent" && !result.isClosed;
    if (isConnected) this.watched.add(endpoint);
    else this.watched.delete(endpoint);

    /** @type {Set<EndpointStats>} */
    const toClose = new Set();
    if (isConnected && this.#isReconnectDue(endpoint, result, now)) toClose.add(endpoint);
    this.#updateReconnectBackoff(endpoint, result, now);
    if (!this.#prefersNearest) { // watch only the endpoints to which the client could fail back
      for (const other of this.watched) if (other.rank >= current.rank) toClose.add(other);
    }
    if (!toClose.size && this.watched.size > MAX_WATCHED) toClose.add(this.#findLeastUseful(current, isUsable));

    for (const other of toClose) this.watched.delete(other);
    return sortedBy(toClose, ({ id }) => [id]);
  }

  /** Whether the endpoint needs no extra probe. @param {EndpointStats} endpoint @param {EndpointStats} current */
  #isDue(endpoint, current) {
    const isNew = !endpoint.wasProbed && !this.#probedAt.has(endpoint);
    return isNew || endpoint === current || this.watched.has(endpoint);
  }

  /**
   * @param {number} dueCount @param {boolean} isConnecting whether a probe that is due needs a new connection
   * @param {EndpointStats} current @param {number} now
   */
  #countExtraProbes(dueCount, isConnecting, current, now) {
    // If the current endpoint is not ready, a replacement is urgent. So use all free places at once.
    if (!current.isReady && dueCount < MAX_WATCHED) return MAX_WATCHED - dueCount;
    const mayConnect = !isConnecting && now >= this.#nextConnectAt;
    return mayConnect ? 1 : 0;
  }

  /**
   * Picks the endpoint that was probed longest ago. Every second pick considers only the most promising ones.
   * @param {EndpointStats[]} unwatched @param {EndpointStats} current
   */
  #chooseExtraProbe(unwatched, current) {
    this.#extraProbeCount += 1;
    const wantsBetter = this.#extraProbeCount % 2 === 1;
    const choices = wantsBetter ? this.#mostPromisingOf(unwatched, current) : unwatched;
    return sortedWithTieBreak(choices, (endpoint) => this.#probedAt.get(endpoint) ?? -Infinity)[0];
  }

  /** Never returns an empty list. @param {EndpointStats[]} unwatched @param {EndpointStats} current */
  #mostPromisingOf(unwatched, current) {
    if (!this.#prefersNearest) {
      const firstRank = Math.min(...unwatched.map(({ rank }) => rank));
      return unwatched.filter(({ rank }) => rank === firstRank);
    }
    const nearer = unwatched.filter(({ minRttMs }) => minRttMs + RTT_TOLERANCE_MS < current.bestLatencyMs);
    return nearer.length ? nearer : unwatched;
  }

  /**
   * Whether to reconnect to an endpoint that answers but is not ready. Behind a load balancer, a new connection may
   * reach a healthy node. The first such answer only starts the backoff.
   * @param {EndpointStats} endpoint @param {ProbeResult} result @param {number} now
   */
  #isReconnectDue(endpoint, result, now) {
    const backoff = this.#reconnectBackoffs.get(endpoint);
    return answersButIsNotReady(result) && backoff !== undefined && now >= backoff.endsAt;
  }

  /**
   * Reconnects back off, because a handshake costs a node far more than a probe.
   * @param {EndpointStats} endpoint @param {ProbeResult} result @param {number} now
   */
  #updateReconnectBackoff(endpoint, result, now) {
    if (result.health === "ready") {
      this.#reconnectBackoffs.delete(endpoint);
    } else if (answersButIsNotReady(result)) {
      const backoff = this.#reconnectBackoffs.getOrInsert(endpoint, new Backoff(MIN_RECONNECT_DELAY_MS));
      if (now >= backoff.endsAt) backoff.start(now);
    }
  }

  /** @param {EndpointStats} current @param {(endpoint: EndpointStats) => boolean} isUsable */
  #findLeastUseful(current, isUsable) {
    const others = [...this.watched].filter((endpoint) => endpoint !== current);
    if (!this.#prefersNearest) return sortedBy(others, ({ rank, id }) => [rank, id])[others.length - 1];

    const unusable = others.filter((endpoint) => !isUsable(endpoint));
    if (unusable.length) return sortedWithTieBreak(unusable, ({ minRttMs }) => minRttMs)[unusable.length - 1];

    // All endpoints within the tolerance of the nearest one count as equally near.
    const nearLimitMs = Math.min(...others.map(({ bestLatencyMs }) => bestLatencyMs)) + RTT_TOLERANCE_MS;
    return sortedWithTieBreak(others, ({ bestLatencyMs }) => Math.max(bestLatencyMs, nearLimitMs))[others.length - 1];
  }
}

module.exports = { ProbePlan };

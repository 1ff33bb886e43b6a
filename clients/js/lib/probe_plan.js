"use strict";
// Chooses which endpoints to probe, so that the cost of probing stays bounded however many endpoints there are.
//
// An endpoint is "watched" while the client keeps a probe connection to it. Watched endpoints are probed in every
// round. Occasionally the client sends an extra probe to an unwatched endpoint. If too many endpoints are then watched,
// the client stops watching the least useful one.

const { Backoff, RTT_TOLERANCE_MS, sortedBy } = require("./endpoint_stats.js");

/** @typedef {import("./endpoint_stats.js").EndpointStats} EndpointStats */

const MAX_WATCHED = 5;
const CONNECT_INTERVAL_MS = 11_000; // between extra probes, each of which needs a new connection
const MIN_RECONNECT_DELAY_MS = 4000;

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
  isSteady(endpoint) {
    return this.watched.has(endpoint) && !this.#reconnectBackoffs.has(endpoint);
  }

  /**
   * Returns the candidates to probe in this round.
   * @param {EndpointStats[]} candidates @param {EndpointStats} current @param {number} now
   */
  planRound(candidates, current, now) {
    if (candidates.length <= MAX_WATCHED) return candidates;
    const due = new Set(candidates.filter((endpoint) =>
      endpoint === current || this.watched.has(endpoint) || !(endpoint.wasProbed || this.#probedAt.has(endpoint))));
    const isConnecting = [...due].some((endpoint) => !this.watched.has(endpoint));
    let extraProbes = Number(!isConnecting && now >= this.#nextConnectAt);
    if (!current.isReady) extraProbes = Math.max(extraProbes, MAX_WATCHED - due.size);
    for (let i = 0; i < extraProbes && due.size < candidates.length; ++i) {
      due.add(this.#chooseExtraProbe(candidates.filter((endpoint) => !due.has(endpoint)), current));
    }
    if (isConnecting || extraProbes) this.#nextConnectAt = now + CONNECT_INTERVAL_MS;
    for (const endpoint of due) this.#probedAt.set(endpoint, now);
    return candidates.filter((endpoint) => due.has(endpoint));
  }

  /**
   * Records the result of a probe of `endpoint`. Returns the endpoints whose probe connections the caller should close.
   * @param {EndpointStats} endpoint @param {import("./endpoint_stats.js").ProbeResult} result
   * @param {EndpointStats} current
   * @param {(endpoint: EndpointStats) => boolean} isUsable @param {number} now
   */
  onProbeResult(endpoint, result, current, isUsable, now) {
    if (result.health === "silent" || result.isClosed) this.watched.delete(endpoint);
    else this.watched.add(endpoint);
    const toReconnect = this.#isReconnectDue(endpoint, result, now) ? endpoint : undefined;
    const isNeedless = (/** @type {EndpointStats} */ other) => !this.#prefersNearest && other.rank >= current.rank;
    const toClose = [...this.watched].filter((other) => other === toReconnect || isNeedless(other));
    if (!toClose.length && this.watched.size > MAX_WATCHED) toClose.push(this.#findLeastUseful(current, isUsable));
    for (const other of toClose) this.watched.delete(other);
    return sortedBy(toClose, ({ id }) => [id]);
  }

  /**
   * Whether to reconnect to an endpoint that is not ready. Behind a load balancer, a new connection may reach a healthy
   * node. Reconnects back off, because a handshake costs a node far more than a probe.
   * @param {EndpointStats} endpoint @param {import("./endpoint_stats.js").ProbeResult} result @param {number} now
   */
  #isReconnectDue(endpoint, { health }, now) {
    let backoff = this.#reconnectBackoffs.get(endpoint);
    if (health === "ready") this.#reconnectBackoffs.delete(endpoint);
    if (health === "ready" || health === "silent" || (backoff && now < backoff.endsAt)) return false;
    const isDue = Boolean(backoff);
    this.#reconnectBackoffs.set(endpoint, backoff ??= new Backoff(MIN_RECONNECT_DELAY_MS));
    backoff.start(now);
    return isDue;
  }

  /**
   * Picks an endpoint to probe from `others`, the endpoints that have no probe connection. The least recently probed
   * endpoint is picked. Every second pick prefers endpoints that might be better than the current one.
   * @param {EndpointStats[]} others @param {EndpointStats} current
   */
  #chooseExtraProbe(others, current) {
    const wantsBetter = ++this.#extraProbeCount % 2 === 1;
    return sortedBy(others, (endpoint) => {
      const potentialRank = this.#prefersNearest ? Number(endpoint.minRttMs + RTT_TOLERANCE_MS >= current.bestLatencyMs)
        : endpoint.rank;
      return [wantsBetter ? potentialRank : 0, this.#probedAt.get(endpoint) ?? -Infinity,
        endpoint.tieBreaker, endpoint.id];
    })[0];
  }

  /** @param {EndpointStats} current @param {(endpoint: EndpointStats) => boolean} isUsable */
  #findLeastUseful(current, isUsable) {
    const others = [...this.watched].filter((endpoint) => endpoint !== current);
    const nearLimitMs =
      Math.min(...others.filter(isUsable).map((endpoint) => endpoint.bestLatencyMs)) + RTT_TOLERANCE_MS;
    return sortedBy(others, (endpoint) => this.#prefersNearest
      ? [!isUsable(endpoint), isUsable(endpoint) ? Math.max(endpoint.bestLatencyMs, nearLimitMs) : endpoint.minRttMs,
        endpoint.tieBreaker, endpoint.id]
      : [endpoint.rank, endpoint.id])[others.length - 1];
  }
}

module.exports = { ProbePlan };

"use strict";
// Chooses which endpoints to probe, so that the cost of probing stays bounded however many endpoints there are.
//
// An endpoint is "watched" while the client keeps a probe connection to it. Watched endpoints are probed in every
// round. Occasionally the client also probes ("visits") an unwatched endpoint. If too many endpoints are then watched,
// the client stops watching the least useful one. The "home" is the endpoint that currently receives the client's
// calls.

const { Backoff, MARGIN_MS, sortedBy } = require("./evidence.js");

/** @typedef {import("./evidence.js").Evidence} Evidence */

const MAX_WATCHED = 5;
const CONNECT_EVERY_MS = 11_000;
const RENEW_AFTER_MS = 4000;

class ProbePlan {
  /** @type {Set<Evidence>} */
  watched = new Set();
  #isNearest;
  #connectAt = -Infinity;
  #visits = 0;
  /** @type {Map<Evidence, number>} */
  #probedAt = new Map();
  /** For each endpoint that is not ready, the backoff before the next reconnect. @type {Map<Evidence, Backoff>} */
  #renewals = new Map();

  /** @param {boolean} isNearest */
  constructor(isNearest) {
    this.#isNearest = isNearest;
  }

  /** @param {Evidence} one */
  remove(one) {
    for (const table of [this.watched, this.#probedAt, this.#renewals]) table.delete(one);
  }

  /**
   * Whether the client already probes this endpoint in every round and plans no reconnect to it. If so, a "ready"
   * answer from the endpoint does not change the probing schedule.
   * @param {Evidence} one
   */
  isSteady(one) {
    return this.watched.has(one) && !this.#renewals.has(one);
  }

  /**
   * Returns the candidates to probe in this round.
   * @param {Evidence[]} candidates @param {Evidence} home @param {number} now
   */
  round(candidates, home, now) {
    if (candidates.length <= MAX_WATCHED) return candidates;
    const due = new Set(candidates.filter((one) =>
      one === home || this.watched.has(one) || !(one.isProbed || this.#probedAt.has(one))));
    const isConnecting = [...due].some((one) => !this.watched.has(one));
    let visits = Number(!isConnecting && now >= this.#connectAt);
    if (!home.isReady) visits = Math.max(visits, MAX_WATCHED - due.size);
    for (let i = 0; i < visits && due.size < candidates.length; ++i) {
      due.add(this.#visit(candidates.filter((one) => !due.has(one)), home));
    }
    if (isConnecting || visits) this.#connectAt = now + CONNECT_EVERY_MS;
    for (const one of due) this.#probedAt.set(one, now);
    return candidates.filter((one) => due.has(one));
  }

  /**
   * Records the result of a probe of `one`. Returns the endpoints whose probe connections the caller should close.
   * @param {Evidence} one @param {import("./evidence.js").Answer} answer @param {Evidence} home
   * @param {(one: Evidence) => boolean} isUsable @param {number} now
   */
  probed(one, answer, home, isUsable, now) {
    if (answer.health === "silent" || answer.isClosed) this.watched.delete(one);
    else this.watched.add(one);
    const renewed = this.#isRenewalDue(one, answer, now) ? one : undefined;
    const isNeedless = (/** @type {Evidence} */ other) => !this.#isNearest && other.rank >= home.rank;
    const closed = [...this.watched].filter((other) => other === renewed || isNeedless(other));
    if (!closed.length && this.watched.size > MAX_WATCHED) closed.push(this.#leastUseful(home, isUsable));
    for (const other of closed) this.watched.delete(other);
    return sortedBy(closed, ({ at }) => [at]);
  }

  /**
   * Whether to reconnect to an endpoint that is not ready. Behind a load balancer, a new connection may reach a healthy
   * node. Reconnects back off, because a handshake costs a node far more than a probe.
   * @param {Evidence} one @param {import("./evidence.js").Answer} answer @param {number} now
   */
  #isRenewalDue(one, { health }, now) {
    let renewal = this.#renewals.get(one);
    if (health === "ready") this.#renewals.delete(one);
    if (health === "ready" || health === "silent" || (renewal && now < renewal.until)) return false;
    const isDue = Boolean(renewal);
    this.#renewals.set(one, renewal ??= new Backoff(RENEW_AFTER_MS));
    renewal.begin(now);
    return isDue;
  }

  /**
   * Picks an endpoint to probe from `others`, the endpoints that have no probe connection. The least recently probed
   * endpoint is picked. Every second pick prefers endpoints that might be better than the one in use, `home`.
   * @param {Evidence[]} others @param {Evidence} home
   */
  #visit(others, home) {
    const wantsBetter = ++this.#visits % 2 === 1;
    return sortedBy(others, (one) => {
      const promise = this.#isNearest ? Number(one.unloaded + MARGIN_MS >= home.best) : one.rank;
      return [wantsBetter ? promise : 0, this.#probedAt.get(one) ?? -Infinity, one.lot, one.at];
    })[0];
  }

  /** @param {Evidence} home @param {(one: Evidence) => boolean} isUsable */
  #leastUseful(home, isUsable) {
    const others = [...this.watched].filter((one) => one !== home);
    const near = Math.min(...others.filter(isUsable).map((one) => one.best)) + MARGIN_MS;
    return sortedBy(others, (one) => this.#isNearest
      ? [!isUsable(one), isUsable(one) ? Math.max(one.best, near) : one.unloaded, one.lot, one.at]
      : [one.rank, one.at])[others.length - 1];
  }
}

module.exports = { ProbePlan };

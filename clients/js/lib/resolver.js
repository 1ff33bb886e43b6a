"use strict";
// Resolves a host name, and caches and refreshes its addresses.

const { isIP } = require("node:net");
const { setTimeout: sleep } = require("node:timers/promises");
const { Fallbacks } = require("./fallbacks.js");
const { lookUp } = require("./lookups.js");

/** @typedef {import("node:dns").LookupAddress} Address */

const [LOOK_UP_EVERY_MS, AFTER_FAILURE_MS] = [50_000, 1000];
const MAX_HOLD_MS = 250;

class Resolver {
  /** The host's addresses, all of one IP family. A failed lookup leaves them unchanged. @type {Address[]} */
  addresses = [];
  fallbacks = new Fallbacks();
  /** When the next lookup is due. Initially never, because the first lookup happens on demand. */
  dueAt = Infinity;
  askedAt = -Infinity;
  /** Called after each lookup. */
  onEnd = () => {};
  #host;
  #family;
  /** @type {{ended: Promise<void>, start: () => void} | undefined} */
  #pending;
  /** @type {unknown} */
  #error;
  /**
   * If no lookup has succeeded yet, probes start no new lookup until this time, and fail with the last error instead.
   * Lookups share one queue, so a host name whose lookups keep hanging would otherwise delay all other names.
   */
  #restsUntil = -Infinity;

  /** @param {string} host @param {number} [family] */
  constructor(host, family) {
    this.#host = host;
    this.#family = family;
    this.isLiteral = isIP(host) !== 0;
    if (this.isLiteral) this.addresses = [{ address: host, family: isIP(host) }];
  }

  get isPending() {
    return this.#pending !== undefined;
  }

  /**
   * Whether the client has been idle for so long that the cached addresses may now belong to another service.
   * @param {number} now
   */
  isOutdated(now) {
    return now >= this.dueAt + LOOK_UP_EVERY_MS;
  }

  /** Schedules the next lookup sooner, because an address has failed and the name may point elsewhere by now. */
  hurry() {
    if (this.addresses.length && !this.isLiteral) this.dueAt = Math.min(this.dueAt, this.askedAt + AFTER_FAILURE_MS);
  }

  /**
   * Refreshes the host's addresses before a call opens a new connection to the address `own`. Waits only briefly for
   * the lookup, and starts none if the last one began within AFTER_FAILURE_MS. Throws if `own` is no longer among the
   * addresses, because a node of another cluster may have taken over that address.
   * @param {Address | undefined} own @param {number} patienceMs
   */
  async confirm(own, patienceMs) {
    if (!this.addresses.length) return;
    if (performance.now() >= this.askedAt + AFTER_FAILURE_MS && !this.#pending) this.lookUp(true);
    const holdMs = Math.min(this.askedAt + MAX_HOLD_MS - performance.now(), patienceMs / 4);
    if (this.#pending && holdMs > 0) {
      this.#pending.start();
      await Promise.race([this.#pending.ended, sleep(holdMs, undefined, { ref: false })]);
    }
    if (own && !this.addresses.some(({ address }) => address === own.address)) {
      throw new Error("the name no longer has this address");
    }
  }

  /**
   * Returns the addresses to try for a new connection of the endpoint `own`, by default the host's first one.
   * @param {Address | undefined} own @param {boolean} isUrgent whether a call is waiting for the result
   */
  async candidates(own, isUrgent) {
    if (!this.addresses.length && (isUrgent || performance.now() >= this.#restsUntil)) await this.lookUp(isUrgent);
    if (!this.addresses.length) throw this.#error;
    return this.fallbacks.candidates(own ?? this.addresses[0]);
  }

  /** Starts a DNS lookup, or joins the lookup in progress. The promise never rejects. @param {boolean} isUrgent */
  lookUp(isUrgent) {
    const began = this.askedAt = performance.now();
    this.dueAt = began + LOOK_UP_EVERY_MS;
    if (!this.#pending) {
      const { result, start } = lookUp(this.#host, this.#family);
      const ended = result.then((found) => this.#take(found)).catch((error) => {
        this.#error = error;
        this.#restsUntil = performance.now() + Math.min(2 * (performance.now() - began), LOOK_UP_EVERY_MS);
      }).then(() => {
        this.#pending = undefined;
        this.onEnd();
      });
      this.#pending = { ended, start };
    }
    if (isUrgent) this.#pending.start();
    return this.#pending.ended;
  }

  /** @param {Address[]} results */
  #take(results) {
    const found = [...new Map(results.map((one) => [one.address, one])).values()];
    if (!found.length) throw new Error("the name has no address");
    const { family } = found.find((one) => one.family === this.addresses[0]?.family) ?? found[0];
    this.addresses = found.filter((one) => one.family === family);
    this.fallbacks.assign(this.addresses, found.filter((one) => one.family !== family));
  }
}

module.exports = { Resolver };

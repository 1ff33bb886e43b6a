"use strict";
// Resolves a host name, and caches and refreshes its addresses.

const { isIP } = require("node:net");
const { setTimeout: sleep } = require("node:timers/promises");
const { FamilyFallbacks } = require("./family_fallbacks.js");
const { queueLookup } = require("./lookups.js");

/** @typedef {import("node:dns").LookupAddress} Address */

const LOOKUP_INTERVAL_MS = 50_000;
const MIN_LOOKUP_INTERVAL_MS = 1000; // for the early lookups after a failure or before a new connection
const MAX_LOOKUP_WAIT_MS = 250; // then a call uses the cached addresses

class Resolver {
  /** The host's addresses, all of one IP family. A failed lookup leaves them unchanged. @type {Address[]} */
  addresses = [];
  fallbacks = new FamilyFallbacks();
  /** Initially never, because the first lookup happens on demand. */
  nextLookupAt = Infinity;
  lastLookupAt = -Infinity;
  onLookupEnd = () => {};
  #host;
  #family;
  /** @type {{ended: Promise<void>, start: () => void} | undefined} */
  #pendingLookup;
  /** @type {unknown} */
  #lastError;
  /**
   * If no lookup has succeeded yet, probes start no new lookup until this time, and fail with the last error instead.
   * Lookups share one queue, so a host name whose lookups keep hanging would otherwise delay all other names.
   */
  #backoffUntil = -Infinity;

  /** @param {string} host @param {number} [family] */
  constructor(host, family) {
    this.#host = host;
    this.#family = family;
    this.isIpLiteral = isIP(host) !== 0;
    if (this.isIpLiteral) this.addresses = [{ address: host, family: isIP(host) }];
  }

  get isLookingUp() {
    return this.#pendingLookup !== undefined;
  }

  /**
   * Whether the client has been idle for so long that the cached addresses may now belong to another service.
   * @param {number} now
   */
  isOutdated(now) {
    return now >= this.nextLookupAt + LOOKUP_INTERVAL_MS;
  }

  /** Schedules the next lookup sooner, because an address has failed and the name may point elsewhere by now. */
  scheduleEarlyLookup() {
    if (this.addresses.length && !this.isIpLiteral) {
      this.nextLookupAt = Math.min(this.nextLookupAt, this.lastLookupAt + MIN_LOOKUP_INTERVAL_MS);
    }
  }

  /**
   * Refreshes the host's addresses before a call opens a new connection to `endpointAddress`. Waits only briefly for
   * the lookup, and starts none if the last one began within MIN_LOOKUP_INTERVAL_MS. Throws if `endpointAddress` is no
   * longer among the addresses, because a node of another cluster may have taken over that address.
   * @param {Address | undefined} endpointAddress @param {number} timeoutMs
   */
  async confirmAddress(endpointAddress, timeoutMs) {
    if (!this.addresses.length) return;
    if (performance.now() >= this.lastLookupAt + MIN_LOOKUP_INTERVAL_MS && !this.#pendingLookup) this.lookUp(true);
    const waitMs = Math.min(this.lastLookupAt + MAX_LOOKUP_WAIT_MS - performance.now(), timeoutMs / 4);
    if (this.#pendingLookup && waitMs > 0) {
      this.#pendingLookup.start();
      await Promise.race([this.#pendingLookup.ended, sleep(waitMs, undefined, { ref: false })]);
    }
    if (endpointAddress && !this.addresses.some(({ address }) => address === endpointAddress.address)) {
      throw new Error("the name no longer has this address");
    }
  }

  /**
   * Returns the addresses to try for a new connection to `endpointAddress`, by default the host's first one.
   * @param {Address | undefined} endpointAddress @param {boolean} isUrgent whether a call is waiting for the result
   */
  async addressesToTry(endpointAddress, isUrgent) {
    if (!this.addresses.length && (isUrgent || performance.now() >= this.#backoffUntil)) await this.lookUp(isUrgent);
    if (!this.addresses.length) throw this.#lastError;
    return this.fallbacks.addressesToTry(endpointAddress ?? this.addresses[0]);
  }

  /** Starts a DNS lookup, or joins the lookup in progress. The promise never rejects. @param {boolean} isUrgent */
  lookUp(isUrgent) {
    const startedAt = this.lastLookupAt = performance.now();
    this.nextLookupAt = startedAt + LOOKUP_INTERVAL_MS;
    if (!this.#pendingLookup) {
      const { result, start } = queueLookup(this.#host, this.#family);
      const ended = result.then((results) => this.#setAddresses(results)).catch((error) => {
        this.#lastError = error;
        this.#backoffUntil = performance.now() + Math.min(2 * (performance.now() - startedAt), LOOKUP_INTERVAL_MS);
      }).then(() => {
        this.#pendingLookup = undefined;
        this.onLookupEnd();
      });
      this.#pendingLookup = { ended, start };
    }
    if (isUrgent) this.#pendingLookup.start();
    return this.#pendingLookup.ended;
  }

  /** @param {Address[]} results */
  #setAddresses(results) {
    const unique = [...new Map(results.map((entry) => [entry.address, entry])).values()];
    if (!unique.length) throw new Error("the name has no address");
    const { family } = unique.find((entry) => entry.family === this.addresses[0]?.family) ?? unique[0];
    this.addresses = unique.filter((entry) => entry.family === family);
    this.fallbacks.assign(this.addresses, unique.filter((entry) => entry.family !== family));
  }
}

module.exports = { Resolver };

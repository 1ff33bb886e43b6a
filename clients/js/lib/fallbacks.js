"use strict";
// Chooses the IP family for a host name that has both IPv4 and IPv6 addresses.
//
// The addresses of one family are the name's endpoints, and those of the other family are divided among the endpoints
// as fallbacks. DNS does not tell which addresses belong to the same node. So all endpoints change to their fallbacks
// together, for calls and for probes. Otherwise a healthy node could answer the probes of an endpoint whose node is
// down.

/** @typedef {import("node:dns").LookupAddress} Address */

/** Sorts the addresses, because DNS may return them in a different order each time. @param {Address[]} all */
const sorted = (all) => [...all].sort((a, b) => a.address.localeCompare(b.address));

class Fallbacks {
  /** How many times the endpoints have switched to their next address, usually of the other IP family. */
  turn = 0;
  #turnedAt = -Infinity;
  /** Each endpoint's own and fallback addresses. Empty if the name has one IP family. @type {Map<string, Address[]>} */
  #choices = new Map();
  /** The endpoints that have failed since the last switch of addresses or successful call. @type {Set<string>} */
  #failed = new Set();
  /** Whether any endpoint has connected to its preferred address since the last switch of addresses. */
  #isReachable = false;

  /** @param {Address[]} endpoints @param {Address[]} others */
  assign(endpoints, others) {
    const [fallbacks, shares] = [sorted(others), Math.min(endpoints.length, others.length)];
    this.#choices = new Map(sorted(shares ? endpoints : []).map((own, place) =>
      [own.address, [own, ...fallbacks.filter((_, i) => i % shares === place % shares)]]));
  }

  /** Returns the addresses that a new connection of the endpoint `own` tries, in order. @param {Address} own */
  candidates(own) {
    const choices = this.#choices.get(own.address) ?? [own];
    // Rotate backwards, so that the last address comes next. If the first address refused the connection, then the
    // second was tried and has failed too.
    const first = -this.turn % choices.length;
    const rotated = [...choices.slice(first), ...choices.slice(0, first)];
    // If this IP family works and the name has several endpoints, return only the first address. A fallback address
    // could hide that this node is down.
    return this.#isReachable && this.#choices.size > 1 ? rotated.slice(0, 1) : rotated;
  }

  /** @param {Address | undefined} own */
  hasFallback(own) {
    return own !== undefined && this.#choices.has(own.address);
  }

  /**
   * Whether the endpoint `own` may reuse a connection to `address`. It may not if the endpoints have switched addresses
   * since `turn`.
   * @param {Address | undefined} own @param {{address?: string, turn: number}} connection
   */
  isCurrent(own, { address, turn }) {
    if (!this.#choices.size) return true;
    return turn === this.turn && (!own || !address || this.candidates(own).some((one) => one.address === address));
  }

  /** @param {number} turn */
  reachedFirstChoice(turn) {
    this.#isReachable ||= turn === this.turn;
  }

  served() {
    if (this.#failed.size) this.#failed.clear();
  }

  /**
   * Records the failure of a request sent at `began`. Once all endpoints have failed, each switches to its next
   * address.
   * @param {Address | undefined} own @param {number} began @param {number} now
   */
  failed(own, began, now) {
    // Ignore requests sent before the last switch of addresses. Two concurrent failures would otherwise switch back to
    // the bad address.
    if (!own || !this.#choices.has(own.address) || began < this.#turnedAt) return;
    this.#failed.add(own.address);
    if (![...this.#choices.keys()].every((address) => this.#failed.has(address))) return;
    [this.turn, this.#turnedAt, this.#failed, this.#isReachable] = [this.turn + 1, now, new Set(), false];
  }
}

const noAddress = () => undefined;

/** The address that one try connects to, and the state of that connection attempt. */
class Dial {
  /** Whether the TCP connection is still being established. */
  isConnecting = false;
  /** When the connection was accepted. A try that reuses a connection does not set this time. */
  connectedAt = -Infinity;
  /** Whether a failure of this try counts toward switching between IPv4 and IPv6. */
  counts = true;
  /** Returns the try's IP address, or undefined during the DNS lookup. @type {() => string | undefined} */
  address = noAddress;
  #taken;

  /** @param {(string | undefined)[]} taken the addresses at which the call is already waiting */
  constructor(taken = []) {
    this.#taken = taken;
  }

  /** @param {Address[]} candidates */
  choose(candidates) {
    const free = candidates.filter(({ address }) => !this.#taken.includes(address));
    this.counts = !free.length || free[0] === candidates[0];
    return free.length ? free : candidates;
  }
}

module.exports = { Dial, Fallbacks };

"use strict";
// Chooses the IP family for a host name that has both IPv4 and IPv6 addresses.
//
// The addresses of one family are the name's endpoints, and those of the other family are divided among the endpoints
// as fallbacks. DNS does not tell which addresses belong to the same node. So all endpoints change to their fallbacks
// together, for calls and for probes. Otherwise a healthy node could answer the probes of an endpoint whose node is
// down.

/** @typedef {import("node:dns").LookupAddress} Address */

/** Sorts the addresses, because DNS may return them in a different order each time. @param {Address[]} addresses */
const sortedAddresses = (addresses) => [...addresses].sort((a, b) => a.address.localeCompare(b.address));

class FamilyFallbacks {
  /** How many times the endpoints have switched to their next address, usually of the other IP family. */
  switchCount = 0;
  #switchedAt = -Infinity;
  /** Each endpoint's own and fallback addresses. Empty if the name has one IP family. @type {Map<string, Address[]>} */
  #choicesByEndpoint = new Map();
  /** The endpoints that have failed since the last switch of addresses or successful call. @type {Set<string>} */
  #failedEndpoints = new Set();
  /** Whether any endpoint has connected to its preferred address since the last switch of addresses. */
  #isFamilyReachable = false;

  /** @param {Address[]} primaries @param {Address[]} otherFamily */
  assign(primaries, otherFamily) {
    const [fallbacks, shareCount] = [sortedAddresses(otherFamily), Math.min(primaries.length, otherFamily.length)];
    this.#choicesByEndpoint = new Map(sortedAddresses(shareCount ? primaries : []).map((primary, position) =>
      [primary.address, [primary, ...fallbacks.filter((_, i) => i % shareCount === position % shareCount)]]));
  }

  /** Returns the addresses that a new connection of the endpoint `primary` tries, in order. @param {Address} primary */
  addressesToTry(primary) {
    const choices = this.#choicesByEndpoint.get(primary.address) ?? [primary];
    // Rotate backwards, so that the last address comes next. If the first address refused the connection, then the
    // second was tried and has failed too.
    const first = -this.switchCount % choices.length;
    const rotated = [...choices.slice(first), ...choices.slice(0, first)];
    // If this IP family works and the name has several endpoints, return only the first address. A fallback address
    // could hide that this node is down.
    return this.#isFamilyReachable && this.#choicesByEndpoint.size > 1 ? rotated.slice(0, 1) : rotated;
  }

  /** @param {Address | undefined} primary */
  hasFallback(primary) {
    return primary !== undefined && this.#choicesByEndpoint.has(primary.address);
  }

  /**
   * Whether the endpoint `primary` may reuse a connection to `address`. It may not if the endpoints have switched
   * addresses since `switchCount`.
   * @param {Address | undefined} primary @param {{address?: string, switchCount: number}} connection
   */
  mayReuse(primary, { address, switchCount }) {
    if (!this.#choicesByEndpoint.size) return true;
    return switchCount === this.switchCount &&
      (!primary || !address || this.addressesToTry(primary).some((choice) => choice.address === address));
  }

  /** @param {number} switchCount */
  onFirstChoiceConnected(switchCount) {
    this.#isFamilyReachable ||= switchCount === this.switchCount;
  }

  onCallServed() {
    if (this.#failedEndpoints.size) this.#failedEndpoints.clear();
  }

  /**
   * Records the failure of a request sent at `startedAt`. Once all endpoints have failed, each switches to its next
   * address.
   * @param {Address | undefined} primary @param {number} startedAt @param {number} now
   */
  onRequestFailed(primary, startedAt, now) {
    // Ignore requests sent before the last switch of addresses. Two concurrent failures would otherwise switch back to
    // the bad address.
    if (!primary || !this.#choicesByEndpoint.has(primary.address) || startedAt < this.#switchedAt) return;
    this.#failedEndpoints.add(primary.address);
    if (![...this.#choicesByEndpoint.keys()].every((address) => this.#failedEndpoints.has(address))) return;
    [this.switchCount, this.#switchedAt, this.#failedEndpoints, this.#isFamilyReachable] =
      [this.switchCount + 1, now, new Set(), false];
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
  countsTowardSwitch = true;
  /** Returns the try's IP address, or undefined during the DNS lookup. @type {() => string | undefined} */
  address = noAddress;
  #takenAddresses;

  /** @param {(string | undefined)[]} takenAddresses the addresses at which the call is already waiting */
  constructor(takenAddresses = []) {
    this.#takenAddresses = takenAddresses;
  }

  /** @param {Address[]} candidates */
  preferUntaken(candidates) {
    const free = candidates.filter(({ address }) => !this.#takenAddresses.includes(address));
    this.countsTowardSwitch = !free.length || free[0] === candidates[0];
    return free.length ? free : candidates;
  }
}

module.exports = { Dial, FamilyFallbacks };

"use strict";
// Chooses the IP family for a host name that has both IPv4 and IPv6 addresses.
//
// The addresses of one family are the name's endpoints, and those of the other family are divided among the endpoints
// as fallbacks. DNS does not tell which addresses belong to the same node. So all endpoints change to their fallbacks
// together, for calls and for probes. Otherwise a healthy node could answer the probes of an endpoint whose node is
// down.

/** @typedef {import("node:dns").LookupAddress} Address */

/** A name server may answer in another order each time. @param {Address[]} all */
const sorted = (all) => [...all].sort((a, b) => a.address.localeCompare(b.address));

class Fallbacks {
  /** How often the addresses have been rotated. */
  turn = 0;
  #turnedAt = -Infinity;
  /** By endpoint. Empty if the name has only one family. @type {Map<string, Address[]>} */
  #choices = new Map();
  /** The endpoints that have failed in this turn, since a call was last served. @type {Set<string>} */
  #failed = new Set();
  /** Whether an endpoint has connected to its first choice in this turn. */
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
    // Rotate backwards. The first choice may have refused the connection, and then the second one has failed too.
    const first = -this.turn % choices.length;
    const rotated = [...choices.slice(first), ...choices.slice(0, first)];
    // If the family works, the router must learn that this node is down.
    return this.#isReachable && this.#choices.size > 1 ? rotated.slice(0, 1) : rotated;
  }

  /** @param {Address | undefined} own */
  hasFallback(own) {
    return own !== undefined && this.#choices.has(own.address);
  }

  /**
   * Whether the endpoint `own` may reuse a connection that was opened to `address` in the given turn.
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
   * Records the failure of a request that was sent at `began`. Rotates once every endpoint has failed.
   * @param {Address | undefined} own @param {number} began @param {number} now
   */
  failed(own, began, now) {
    // Ignore the requests of earlier turns, or two concurrent failures would rotate back to the bad address.
    if (!own || !this.#choices.has(own.address) || began < this.#turnedAt) return;
    this.#failed.add(own.address);
    if (![...this.#choices.keys()].every((address) => this.#failed.has(address))) return;
    [this.turn, this.#turnedAt, this.#failed, this.#isReachable] = [this.turn + 1, now, new Set(), false];
  }
}

const noAddress = () => undefined;

/** Which of an endpoint's addresses one try uses, and how far the try has got. */
class Dial {
  /** The machine has not accepted the connection yet. */
  isConnecting = false;
  /** When the connection was accepted. A try that reuses a connection does not set this time. */
  connectedAt = -Infinity;
  /** Whether a failure says that the present choice of the IP family is bad. */
  counts = true;
  /** Returns nothing while the name is being looked up. @type {() => string | undefined} */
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

"use strict";
// The tries of one call that are under way. A slow try stays open while the next endpoint is asked.

/**
 * @typedef {import("./connection.js").Response | import("./connection.js").Broken} Result
 *
 * @typedef {object} Start
 * @property {number} at
 * @property {number} began
 * @property {number} overdueAt
 * @property {import("./slots.js").Slots} [slots] of which it holds one
 * @property {boolean} byPath
 * @property {boolean} withStale
 * @property {boolean} wasLazy
 * @property {Result} [result]
 *
 * @typedef {Start & import("./connection.js").Handle} Try
 */

class Tries {
  /** The oldest first. @type {Try[]} */
  open = [];
  #endpoints;
  #routing;
  #hasFailure = false;
  /** @type {(() => void) | undefined} */
  #wake;
  /** Its exchange ends the wait when it is overdue, which saves most calls a timer. @type {Try | undefined} */
  #timed;

  /** @param {import("./endpoint.js").Endpoint[]} endpoints @param {import("./routing.js").Routing} routing */
  constructor(endpoints, routing) {
    this.#endpoints = endpoints;
    this.#routing = routing;
  }

  /**
   * Returns the best endpoint that was not asked in this round. If there is none, a new round begins.
   * @param {number[]} asked
   */
  choose(asked) {
    if (new Set(asked).size === this.#endpoints.length) asked.length = 0;
    const [at] = this.#routing.router.order(performance.now()).filter((one) => !asked.includes(one));
    // Only the connection, or one address of the name, may be silent.
    if (this.open.some((one) => one.at === at)) this.#endpoints[at].leave();
    return at;
  }

  /**
   * @param {Try} one @param {import("./caller.js").Request} request @param {Record<string, string>} headers
   * @param {number} overdueMs
   */
  start(one, request, headers, overdueMs) {
    this.open.push(one);
    this.#timed = one;
    one.onTimeout = () => {
      if (this.#timed !== one) return;
      this.#timed = undefined;
      this.#wake?.();
    };
    this.#endpoints[one.at].exchange(request, headers, overdueMs, one).then((result) => {
      one.result = result;
      this.#wake?.();
    });
  }

  /**
   * Ends when a try has ended, the time has come, or the request is aborted.
   * @param {number} until @param {{signal?: AbortSignal, inBackground?: boolean}} request @returns {Promise<void>}
   */
  wait(until, { signal, inBackground }) {
    return new Promise((resolve) => {
      if (this.open.some((one) => one.result)) return resolve();
      this.#wake = resolve;
      if (this.#timed?.overdueAt === until) return;
      this.#timed = undefined;
      const finish = this.#wake = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", finish);
        resolve();
      };
      const timer = setTimeout(finish, Math.max(until - performance.now(), 0));
      if (inBackground) timer.unref();
      signal?.addEventListener("abort", finish);
    });
  }

  /** Returns a try that has ended, if there is one. */
  take() {
    const index = this.open.findIndex((one) => one.result);
    if (index < 0) return undefined;
    const [ended] = this.open.splice(index, 1);
    if (this.#timed === ended) this.#timed = undefined;
    ended.slots?.release();
    return /** @type {Try & {result: Result}} */ (ended);
  }

  /** @param {number} at */
  failed(at) {
    this.#hasFailure = true;
    this.#endpoints[at].leave();
    this.#routing.change((now) => this.#routing.router.failed(at, now));
  }

  /** An endpoint that was asked earlier, and is still silent, has failed. @param {Try} winner */
  decidedBy(winner) {
    for (const one of this.open) if (one.began < winner.began && one.at !== winner.at) this.failed(one.at);
    if (this.#hasFailure) this.#routing.change((now) => this.#routing.router.rescued(winner.at, now));
  }

  /** Ends all tries. Returns whether one of them may have arrived. @param {number} deadline */
  giveUp(deadline) {
    const overdueBy = Math.min(performance.now() + 5, deadline); // a timer may be a little early
    // The newest first, so that the home stays where it is if all are silent.
    for (const { at, overdueAt } of [...this.open].reverse()) if (overdueAt < overdueBy) this.failed(at);
    return this.close();
  }

  /** Returns whether a try that was open may have arrived. */
  close() {
    let wasSent = false;
    for (let one; (one = this.open.pop()); one.slots?.release()) wasSent = (one.cancel?.() ?? true) || wasSent;
    return wasSent;
  }
}

module.exports = { Tries };

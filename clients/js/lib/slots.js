"use strict";
// Limits the requests in flight. An HTTP agent's maxSockets would not do, because its queueing time would be mistaken
// for the node's latency.

const { timerDelay } = require("./clock.js");

class Slots {
  #freeCount;
  /**
   * One callback per waiter. It offers a slot, and returns false if the waiter has given up.
   * @type {(() => boolean)[]}
   */
  #waiters = [];

  /** @param {number} count */
  constructor(count) {
    this.#freeCount = count;
  }

  tryTake() {
    if (!this.#freeCount) return false;
    --this.#freeCount;
    return true;
  }

  /**
   * Waits for a free slot. Returns false if none was free in time, or the request was aborted.
   * @param {{signal?: AbortSignal, inBackground?: boolean}} request @param {number} timeoutMs
   * @param {boolean} hasPriority @returns {boolean | Promise<boolean>}
   */
  take({ signal, inBackground }, timeoutMs, hasPriority) {
    if (this.tryTake()) return true;
    return new Promise((resolve) => {
      let isWaiting = true;
      /** @param {boolean} hasSlot */
      const finish = (hasSlot) => {
        if (!isWaiting) return false;
        isWaiting = false;
        clearTimeout(timer);
        signal?.removeEventListener("abort", giveUp);
        resolve(hasSlot);
        return true;
      };
      const giveUp = () => finish(false);
      const timer = setTimeout(giveUp, timerDelay(timeoutMs));
      if (inBackground) timer.unref();
      signal?.addEventListener("abort", giveUp);
      this.#waiters[hasPriority ? "unshift" : "push"](() => finish(true));
    });
  }

  release() {
    for (let offer; (offer = this.#waiters.shift());) if (offer()) return;
    ++this.#freeCount;
  }
}

module.exports = { Slots };

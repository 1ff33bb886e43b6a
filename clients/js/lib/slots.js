"use strict";
// Limits the requests in flight. An HTTP agent's maxSockets would not do, because its queueing time would be mistaken
// for the node's latency.

class Slots {
  #free;
  /**
   * One callback per waiter. It offers a slot, and returns false if the waiter has given up.
   * @type {(() => boolean)[]}
   */
  #waiting = [];

  /** @param {number} count */
  constructor(count) {
    this.#free = count;
  }

  tryTake() {
    if (!this.#free) return false;
    --this.#free;
    return true;
  }

  /**
   * Waits for a free slot. Returns false if none was free in time, or the request was aborted.
   * @param {{signal?: AbortSignal, inBackground?: boolean}} request @param {number} timeoutMs
   * @param {boolean} goesFirst @returns {boolean | Promise<boolean>}
   */
  take({ signal, inBackground }, timeoutMs, goesFirst) {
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
      const timer = setTimeout(giveUp, Math.max(timeoutMs, 0));
      if (inBackground) timer.unref();
      signal?.addEventListener("abort", giveUp);
      this.#waiting[goesFirst ? "unshift" : "push"](() => finish(true));
    });
  }

  release() {
    for (let offer; (offer = this.#waiting.shift());) if (offer()) return;
    ++this.#free;
  }
}

module.exports = { Slots };

"use strict";
// Divides a mirror's staleness bound between the lag allowed to the node and the duration of the long polls. The
// mirror's data can be as old as that lag plus two polls and two round trips.

const MAX_QUARTERS = 3;
const MAX_WAIT_MS = 5000;
const [MIN_HOLD_MS, MAX_HOLD_MS] = [10_000, 600_000];

class Pace {
  #boundMs;
  #quarters = 1; // the node's share of the staleness bound, in quarters
  #roundTripMs = 0;
  #changedAt = -Infinity;
  #holdMs = MIN_HOLD_MS;

  /** @param {number} boundMs */
  constructor(boundMs) {
    this.#boundMs = boundMs;
  }

  get nodeBoundMs() {
    return Math.floor(this.#boundMs / 4) * this.#quarters;
  }

  get waitMs() {
    const rest = this.#boundMs - this.nodeBoundMs;
    return Math.floor(Math.min(Math.max(rest * 0.45 - this.#roundTripMs, this.#boundMs / 32), rest / 3, MAX_WAIT_MS));
  }

  /**
   * Adapts the node's share of the staleness bound after a poll. A node far from the leader cannot meet a short bound,
   * and marks its replies as incomplete.
   * @param {boolean} isComplete @param {number} roundTripMs
   */
  note(isComplete, roundTripMs) {
    const isRecent = performance.now() - this.#changedAt < this.#holdMs;
    if (isComplete) {
      this.#roundTripMs = Math.max(roundTripMs, this.#roundTripMs * 0.95);
      // Try allowing the node less staleness again. That leaves time for longer, and so fewer, polls.
      if (this.#quarters > 1 && !isRecent) this.#change(-1);
    } else if (this.#quarters < MAX_QUARTERS) {
      this.#holdMs = isRecent ? Math.min(this.#holdMs * 4, MAX_HOLD_MS) : MIN_HOLD_MS;
      this.#change(1);
    }
  }

  /** @param {number} quarters */
  #change(quarters) {
    this.#quarters += quarters;
    this.#changedAt = performance.now();
  }
}

module.exports = { Pace };

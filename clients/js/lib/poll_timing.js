"use strict";
// Divides a mirror's staleness bound between the lag allowed to the node and the duration of the long polls. The
// mirror's data can be as old as that lag plus two polls and two round trips.

const MAX_NODE_QUARTERS = 3; // the polls need the last quarter of the staleness bound
const MAX_POLL_WAIT_MS = 5000;
// After a change, the node's share is not reduced for a while. That time grows if the node needs more again.
const MIN_COOLDOWN_MS = 10_000;
const MAX_COOLDOWN_MS = 600_000;

class PollTiming {
  #maxStalenessMs;
  #nodeQuarters = 1; // the node's share of the staleness bound, in quarters
  #roundTripMs = 0;
  #changedAt = -Infinity;
  #cooldownMs = MIN_COOLDOWN_MS;

  /** @param {number} maxStalenessMs */
  constructor(maxStalenessMs) {
    this.#maxStalenessMs = maxStalenessMs;
  }

  get nodeStalenessMs() {
    return Math.floor(this.#maxStalenessMs / 4) * this.#nodeQuarters;
  }

  get pollWaitMs() {
    const pollBudgetMs = this.#maxStalenessMs - this.nodeStalenessMs;
    return Math.floor(Math.min(Math.max(pollBudgetMs * 0.45 - this.#roundTripMs, this.#maxStalenessMs / 32),
      pollBudgetMs / 3, MAX_POLL_WAIT_MS));
  }

  /**
   * Adapts the node's share of the staleness bound after a poll. A node far from the leader cannot meet a short bound,
   * and marks its replies as incomplete.
   * @param {boolean} isComplete @param {number} roundTripMs
   */
  onPollFinished(isComplete, roundTripMs) {
    const isInCooldown = performance.now() - this.#changedAt < this.#cooldownMs;
    if (isComplete) {
      this.#roundTripMs = Math.max(roundTripMs, this.#roundTripMs * 0.95);
      // Try allowing the node less staleness again. That leaves time for longer, and so fewer, polls.
      if (this.#nodeQuarters > 1 && !isInCooldown) this.#changeNodeShare(-1);
    } else if (this.#nodeQuarters < MAX_NODE_QUARTERS) {
      this.#cooldownMs = isInCooldown ? Math.min(this.#cooldownMs * 4, MAX_COOLDOWN_MS) : MIN_COOLDOWN_MS;
      this.#changeNodeShare(1);
    }
  }

  /** @param {number} quarters */
  #changeNodeShare(quarters) {
    this.#nodeQuarters += quarters;
    this.#changedAt = performance.now();
  }
}

module.exports = { PollTiming };

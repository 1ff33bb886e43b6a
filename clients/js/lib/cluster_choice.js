"use strict";
// Decides which cluster to use if a client's endpoints belong to different clusters. Only clients with the `route`
// option "nearest" make this choice.

const { sortedBy } = require("./evidence.js");

const GONE_AFTER_PROBES = 2;
// The client chooses a cluster again if its cluster has had no leader for more than this many rounds of probes, which
// is about 30 s for an active client. The limit counts rounds instead of time, because an idle client sends no probes.
const LEADERLESS_ROUNDS = 15;
const FOUNDER_VOTES = 1_000_000;

/**
 * @typedef {object} Voice
 * @property {number} rank
 * @property {number} votes
 * @property {boolean} [isHeard] at least one probe of this endpoint has been answered or has failed
 * @property {string} [cluster] the cluster id that the endpoint last reported
 * @property {boolean} [hasLeader]
 * @property {boolean} [isNameless] the endpoint is ready but reports no cluster id, as a proxy may
 * @property {number} misses the number of consecutive unanswered probes
 */

class ClusterChoice {
  /** @type {string | undefined} */
  cluster;
  /**
   * Whether enough endpoints have answered to choose a cluster, or a write has stopped waiting for their answers. Until
   * then, `cluster` is provisional and writes wait.
   */
  isAgreed = false;
  /** @type {Map<number, Voice>} */
  #voices = new Map();
  #leaderlessRounds = 0;

  /** @param {number} at @param {number} rank */
  add(at, rank) {
    this.#voices.set(at, { rank, votes: 1, misses: 0 });
  }

  /** @param {number} at */
  remove(at) {
    this.#voices.delete(at);
    this.#decide();
  }

  /**
   * The client chooses its cluster by a vote among its endpoints. Call this when the client's only endpoint, `at`, is
   * about to be joined by a second. If no cluster is chosen yet, `at` gets so many votes that new endpoints cannot
   * outvote it.
   * @param {number} at
   */
  found(at) {
    if (!this.cluster) /** @type {Voice} */ (this.#voices.get(at)).votes = FOUNDER_VOTES;
  }

  /** Returns the endpoint's cluster id if that id differs from the chosen cluster's. @param {number} at */
  foreign(at) {
    const cluster = this.#voices.get(at)?.cluster;
    return this.cluster && cluster !== this.cluster ? cluster : undefined;
  }

  round() {
    const isLed = [...this.#voices.values()].some((voice) => voice.hasLeader && voice.cluster === this.cluster);
    this.#leaderlessRounds = isLed ? 0 : this.#leaderlessRounds + 1;
  }

  /** @param {number} at @param {import("./evidence.js").Answer} answer */
  heard(at, { health, cluster, hasLeader }) {
    const voice = /** @type {Voice} */ (this.#voices.get(at));
    voice.isHeard = true;
    voice.isNameless = !cluster && health === "ready";
    voice.hasLeader = Boolean(cluster && hasLeader);
    // Only unanswered probes count as misses. An overloaded node may answer without a cluster id, but it is still up.
    voice.misses = health === "silent" ? voice.misses + 1 : 0;
    if (cluster || voice.isNameless) voice.cluster = cluster;
    if (this.isAgreed && voice.hasLeader && cluster === this.cluster) this.#leaderlessRounds = 0;
    else if (this.cluster || cluster || !this.isAgreed) this.#decide();
  }

  #decide() {
    const voices = [...this.#voices.values()];
    if (this.isAgreed && this.cluster) {
      const isNamed = voices.some((voice) => voice.cluster === this.cluster && voice.misses < GONE_AFTER_PROBES);
      if (isNamed && this.#leaderlessRounds <= LEADERLESS_ROUNDS) return;
      for (const voice of voices) voice.votes = 1;
    }
    /** @param {(voice: Voice) => unknown} counts */
    const votesOf = (counts) => voices.filter(counts).reduce((sum, voice) => sum + voice.votes, 0);
    /** @param {string | undefined} cluster */
    const votesFor = (cluster) => votesOf((voice) => voice.hasLeader && voice.cluster === cluster);
    // Sort by position in the endpoint list, so that all clients with the same list break a tie in the same way.
    const led = sortedBy(voices.filter((voice) => voice.hasLeader), ({ rank, cluster = "" }) => [rank, cluster]);
    const [first, second] = sortedBy(new Set(led.map((voice) => voice.cluster)), (cluster) => [-votesFor(cluster)]);
    if (first && first !== this.cluster) [this.cluster, this.#leaderlessRounds] = [first, 0];
    if (voices.every((voice) => voice.cluster && voice.cluster !== this.cluster)) this.cluster = undefined;
    const open = votesOf((voice) => !voice.isHeard);
    this.isAgreed ||= !open || votesFor(first) + votesOf((voice) => voice.isNameless) > votesFor(second) + open;
  }
}

module.exports = { ClusterChoice };

"use strict";
// Keeps a client at one cluster, even if its endpoints belong to several. With the route "nearest", the endpoints vote.
// With "ordered", the client keeps to the cluster that first serves it.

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
 * @property {boolean} [isTrusted] the chosen cluster has answered here, so another that answers here later has taken
 *   its place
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
  /**
   * For each other cluster that was asked, whether it was restored or forced from the chosen one.
   * @type {Map<string, boolean>}
   */
  #isSuccessor = new Map();
  #isNearest;

  /** @param {boolean} isNearest */
  constructor(isNearest) {
    this.#isNearest = isNearest;
  }

  /** @param {number} at @param {number} rank */
  add(at, rank) {
    this.#voices.set(at, { rank, votes: 1, misses: 0 });
  }

  /** @param {number} at */
  remove(at) {
    const { rank, isTrusted } = this.#voice(at);
    this.#voices.delete(at);
    const sameName = [...this.#voices.values()].filter((voice) => voice.rank === rank);
    if (isTrusted && !sameName.some((voice) => voice.isTrusted)) {
      for (const voice of sameName) voice.isTrusted = true; // the host name has moved
    }
    this.#decide();
  }

  /**
   * The client chooses its cluster by a vote among its endpoints. Call this when the client's only endpoint, `at`, is
   * about to be joined by a second. If no cluster is chosen yet, `at` gets so many votes that new endpoints cannot
   * outvote it.
   * @param {number} at
   */
  found(at) {
    if (!this.cluster) this.#voice(at).votes = FOUNDER_VOTES;
  }

  /** Returns the endpoint's cluster id if that id differs from the chosen cluster's. @param {number} at */
  foreign(at) {
    const cluster = this.#voices.get(at)?.cluster;
    return this.cluster && cluster !== this.cluster ? cluster : undefined;
  }

  /** Whether the endpoint has yet to say which cluster it belongs to. @param {number} at */
  isUnknown(at) {
    const voice = this.#voices.get(at);
    return !(voice?.isTrusted || voice?.isNameless);
  }

  /**
   * Whether `cluster` is the chosen one, and has answered at this endpoint.
   * @param {number} at @param {string} cluster
   */
  isConfirmed(at, cluster) {
    const voice = this.#voices.get(at);
    return cluster === this.cluster && (!voice || Boolean(voice.isTrusted && voice.cluster === cluster));
  }

  /** Whether the endpoint has another cluster, which the client should ask if it is a successor. @param {number} at */
  needsJudging(at) {
    const other = this.foreign(at);
    return other !== undefined && !this.#isSuccessor.has(other) && !this.#mayFollow(other) && this.#mayLeave();
  }

  /** Whether the endpoint has another cluster, which the client may follow. @param {number} at */
  isReplacement(at) {
    return this.#mayFollow(this.foreign(at));
  }

  /** @param {string} cluster @param {boolean} isSuccessor */
  judged(cluster, isSuccessor) {
    this.#isSuccessor.set(cluster, isSuccessor);
    this.#decide();
  }

  /** @param {number} at @param {string} cluster */
  served(at, cluster) {
    this.#note(this.#voice(at), cluster);
    this.reached(at);
  }

  /**
   * Records that a call has got as far as this endpoint. With "ordered", only that changes the cluster.
   * @param {number} at
   */
  reached(at) {
    const { cluster } = this.#voice(at);
    if (!this.#isNearest && cluster !== this.cluster && (!this.cluster || this.#mayFollow(cluster))) {
      this.#adopt(cluster);
    }
  }

  round() {
    const isLed = [...this.#voices.values()].some((voice) => voice.hasLeader && voice.cluster === this.cluster);
    this.#leaderlessRounds = isLed ? 0 : this.#leaderlessRounds + 1;
  }

  /** @param {number} at @param {import("./evidence.js").Answer} answer */
  heard(at, { health, cluster, hasLeader }) {
    const voice = this.#voice(at);
    voice.isHeard = true;
    voice.isNameless = !cluster && health === "ready";
    voice.hasLeader = Boolean(cluster && hasLeader);
    // Only unanswered probes count as misses. An overloaded node may answer without a cluster id, but it is still up.
    voice.misses = health === "silent" ? voice.misses + 1 : 0;
    if (cluster || (voice.isNameless && this.#isNearest)) this.#note(voice, cluster);
    if (this.isAgreed && voice.hasLeader && cluster === this.cluster) this.#leaderlessRounds = 0;
    else if (this.cluster || cluster || !this.isAgreed) this.#decide();
  }

  /** @param {number} at */
  #voice(at) {
    return /** @type {Voice} */ (this.#voices.get(at));
  }

  /** @param {Voice} voice @param {string | undefined} cluster */
  #note(voice, cluster) {
    voice.cluster = cluster;
    voice.isTrusted ||= cluster !== undefined && cluster === this.cluster;
  }

  /** @param {string | undefined} cluster */
  #mayFollow(cluster) {
    return cluster !== undefined && (this.#isSuccessor.get(cluster) ||
      [...this.#voices.values()].some((voice) => voice.isTrusted && voice.cluster === cluster));
  }

  /** With "nearest", the client stays with its cluster until that is gone or has long had no leader. */
  #mayLeave() {
    const voices = [...this.#voices.values()];
    const isNamed = voices.some((voice) => voice.cluster === this.cluster && voice.misses < GONE_AFTER_PROBES);
    return !this.#isNearest || !isNamed || this.#leaderlessRounds > LEADERLESS_ROUNDS;
  }

  /** @param {string | undefined} cluster */
  #adopt(cluster) {
    [this.cluster, this.#leaderlessRounds] = [cluster, 0];
    this.#isSuccessor.clear();
    for (const voice of this.#voices.values()) voice.isTrusted = cluster !== undefined && voice.cluster === cluster;
  }

  #decide() {
    const isBound = this.cluster !== undefined && (this.isAgreed || !this.#isNearest);
    if (this.#isNearest && (!isBound || this.#mayLeave())) this.#vote(isBound);
    const voices = [...this.#voices.values()];
    if (voices.every((voice) => voice.cluster && voice.cluster !== this.cluster)) {
      this.#adopt(voices.find((voice) => isBound && voice.isTrusted)?.cluster);
    }
  }

  /** @param {boolean} isBound whether the client has a cluster, and may follow only one that replaces it */
  #vote(isBound) {
    const voices = [...this.#voices.values()];
    if (isBound) for (const voice of voices) voice.votes = 1;
    /** @param {(voice: Voice) => unknown} counts */
    const votesOf = (counts) => voices.filter(counts).reduce((sum, voice) => sum + voice.votes, 0);
    /** @param {string | undefined} cluster */
    const votesFor = (cluster) => votesOf((voice) => voice.hasLeader && voice.cluster === cluster);
    // Sort by position in the endpoint list, so that all clients with the same list break a tie in the same way.
    const led = sortedBy(voices.filter((voice) => voice.hasLeader && (!isBound || this.#mayFollow(voice.cluster))),
      ({ rank, cluster = "" }) => [rank, cluster]);
    const [first, second] = sortedBy(new Set(led.map((voice) => voice.cluster)), (cluster) => [-votesFor(cluster)]);
    if (first && first !== this.cluster) this.#adopt(first);
    const open = votesOf((voice) => !voice.isHeard);
    this.isAgreed ||= !open || votesFor(first) + votesOf((voice) => voice.isNameless) > votesFor(second) + open;
  }
}

module.exports = { ClusterChoice };

"use strict";
// Chooses the endpoint that a client uses. The caller passes in the time and the random generator.
// docs/internals/clients.md explains the rules.

const { ClusterChoice } = require("./cluster_choice.js");
const { Backoff, EndpointStats, RTT_TOLERANCE_MS, STALE_PENALTY_MS, sortedBy } = require("./endpoint_stats.js");
const { ProbePlan } = require("./probe_plan.js");

/**
 * @typedef {import("../index.js").Route["reason"]} Reason
 * @typedef {import("./endpoint_stats.js").ProbeResult} ProbeResult
 * @typedef {"broken" | "slow" | "error"} FailureKind
 */

const PROBE_INTERVAL_MS = 2000;
const REBALANCE_INTERVAL_MS = 60_000; // the average time between the random switches that spread the load
const REBALANCE_TRIAL_MS = 10_000; // how long a random switch may be corrected, since many may pick one node
const QUIET_AFTER_WRITE_MS = 1000; // postpones a random switch, because the next read may need the write
const SAMPLE_INTERVAL_MS = 100;
const SAMPLES_PER_WINDOW = 20;
const BAD_SAMPLES_TO_LEAVE = 12; // the forwarded reads, or the slow ones, among SAMPLES_PER_WINDOW
const LONG_WAIT_MS = 100; // a read's wait at the node for the session's writes
const LONG_WAITS_FOR_PENALTY = 5; // in a row
const AVOID_FORWARDER_MS = 10_000;
const INITIAL_LEAVE_PROBABILITY = 0.04; // small, because a crowd that left at once would overload the next node
const LEAVE_PROBABILITY_GROWTH = 1.5; // the factor for each further slow probe
const SHRINKING_RTT_RATIO = 0.9; // below this fraction of the previous round trip, a queue is draining
const OVERLOAD_QUEUE_DELAY_MS = 500; // a probe this much slower than the endpoint's fastest shows an overload
const OVERLOAD_DURATION_MS = 30_000;
const OVERLOAD_HEDGE_INTERVAL_MS = 5000; // more hedged requests would make the queues longer
const PROBE_TIMEOUT_MS = 1500;
const OVERLOAD_PROBE_TIMEOUT_MS = 10_000; // a probe may wait in a long queue too
const UNREADY_PROBE_TIMEOUT_MS = 3000; // a voter waits two seconds for a leader before it says that it is not ready
const CLUSTER_CHECK_VALID_MS = 10_000; // after this time, an address may belong to another cluster
const SUSPECT_HANG_MS = 10_000; // how long all endpoints are probed after aborted calls have waited
const REMEMBER_DENIAL_MS = 30_000; // how long a confirmed refusal of access makes further ones final
const SKIP_SILENT_MS = 5000; // how long an endpoint that did not answer is not asked to confirm a refusal

/**
 * Whether the endpoint has answered a probe of the latest round, be it ready or not.
 * @param {EndpointStats} endpoint @param {number} now
 */
const hasAnsweredRecently = (endpoint, now) => now < endpoint.answeredAt + PROBE_INTERVAL_MS + UNREADY_PROBE_TIMEOUT_MS;

class Router {
  currentEndpoint = 0;
  /** @type {Reason} */
  switchReason = "first";
  /** The time from which `onReadSampled` accepts the next latency sample of a read with a session token. */
  nextSampleAt = Infinity;
  lastWriteAt = -Infinity;
  nextProbeRoundAt = Infinity;
  #prefersNearest;
  #random;
  /** @type {Map<number, EndpointStats>} */
  #statsById = new Map();
  #nextId = 0;
  #probePlan;
  #clusterChoice;
  #switchedAt = -Infinity;
  /** Until this time, aborted calls need probes of all endpoints. */
  #suspectsHangUntil = -Infinity;
  #nextRebalanceAt = Infinity;
  #isAtLazyReplica = false;
  #nextHedgeAt = -Infinity;
  #leftSilentEndpointAt = -Infinity;
  #overloadedUntil = -Infinity;
  /** The base probability of leaving the current endpoint if its next probe is slow. */
  #leaveProbability = INITIAL_LEAVE_PROBABILITY;
  /** Applies only to the latest switch. */
  #hasLeftSlowEndpoint = false;
  /**
   * If the network path to its endpoint is congested, the client may switch to a nearer endpoint that lags. This
   * backoff keeps the client there for a while, even if another endpoint is faster or fresher.
   */
  #stayBackoff = new Backoff(2000);
  /** @type {{ms: number, isForwarded: boolean, isSlow: boolean}[]} */
  #readSamples = [];
  /** The waits at the node of the latest sampled reads, as long as each reached LONG_WAIT_MS. @type {number[]} */
  #longWaitsMs = [];
  /** For each kind of call, when a second endpoint last confirmed a refusal of access. @type {Map<string, number>} */
  #denialConfirmedAt = new Map();

  /**
   * Starts with one endpoint for each of the `hostCount` configured hosts.
   * @param {number} hostCount @param {boolean} prefersNearest @param {() => number} random
   */
  constructor(hostCount, prefersNearest, random) {
    this.#prefersNearest = prefersNearest;
    this.#random = random;
    this.#probePlan = new ProbePlan(prefersNearest);
    this.#clusterChoice = new ClusterChoice(prefersNearest);
    /** Until this is set, calls wait for probes. */
    this.hasInitialEndpoint = !prefersNearest;
    for (let rank = 0; rank < hostCount; ++rank) this.addEndpoint(rank);
  }

  /** Until this is true, writes wait for probe results. */
  get isClusterCommitted() {
    return !this.#probesAllEndpoints || this.#clusterChoice.isCommitted;
  }

  /** Whether the probes have chosen a cluster. */
  get hasCluster() {
    return this.#probesAllEndpoints && this.#clusterChoice.cluster !== undefined;
  }

  /** Whether the client has a cluster, and another endpoint to turn to if one leaves that cluster. */
  get mustStayInCluster() {
    return this.#statsById.size > 1 && this.#clusterChoice.cluster !== undefined;
  }

  get cluster() {
    return this.#clusterChoice.cluster;
  }

  get #probesAllEndpoints() {
    return this.#prefersNearest && this.#statsById.size > 1;
  }

  get #currentStats() {
    return /** @type {EndpointStats} */ (this.#statsById.get(this.currentEndpoint));
  }

  /**
   * Adds an endpoint for a new address of the configured host at position `rank`. Returns the endpoint's id. Ids are
   * never reused.
   * @param {number} rank
   */
  addEndpoint(rank) {
    if (this.#prefersNearest && this.hasInitialEndpoint && this.#statsById.size === 1) {
      this.#clusterChoice.pinClusterOf(this.currentEndpoint);
    }
    const endpointId = this.#nextId++;
    this.#statsById.set(endpointId,
      new EndpointStats(endpointId, rank, this.#random(), this.#prefersNearest ? Infinity : 0));
    this.#clusterChoice.addEndpoint(endpointId, rank);
    if (this.#probesAllEndpoints) this.nextProbeRoundAt = -Infinity;
    return endpointId;
  }

  /** REQUIRES: at least one other endpoint remains. @param {number} endpointId @param {number} now */
  removeEndpoint(endpointId, now) {
    this.#probePlan.removeEndpoint(/** @type {EndpointStats} */ (this.#statsById.get(endpointId)));
    this.#statsById.delete(endpointId);
    this.#clusterChoice.removeEndpoint(endpointId);
    if (endpointId === this.currentEndpoint || this.otherClusterOf(this.currentEndpoint)) {
      this.#leaveCurrentEndpoint(now);
    }
  }

  /** Returns the endpoints that a call may try: the current one, then the others, best first. @param {number} now */
  rankEndpoints(now) {
    return sortedBy(this.#endpointsInChosenCluster(), (endpoint) => {
      const isUsable = endpoint.isUsable(now);
      const distance = !this.#prefersNearest ? endpoint.rank : isUsable ? endpoint.bestLatencyMs : endpoint.minRttMs;
      return [endpoint.id !== this.currentEndpoint, !isUsable, distance];
    }).concat([...this.#statsById.values()].filter((endpoint) => this.#isLastResort(endpoint, now)))
      .map(({ id }) => id);
  }

  /**
   * Whether a call should check an endpoint of another cluster, once those of the client's own have failed.
   * @param {EndpointStats} endpoint @param {number} now
   */
  #isLastResort({ id: endpointId, clusterCheckedAt }, now) {
    if (this.#prefersNearest || !this.otherClusterOf(endpointId)) return this.needsSuccessorCheck(endpointId);
    // "ordered" may not probe this endpoint, so only a check can notice that its cluster has changed.
    return now >= clusterCheckedAt + CLUSTER_CHECK_VALID_MS || this.needsSuccessorCheck(endpointId) ||
      this.#clusterChoice.hasReplacementCluster(endpointId);
  }

  #endpointsInChosenCluster() {
    return [...this.#statsById.values()].filter((endpoint) => !this.otherClusterOf(endpoint.id));
  }

  /** @param {EndpointStats} endpoint @param {number} now */
  #isUsable(endpoint, now) {
    return endpoint.isUsable(now) && !this.otherClusterOf(endpoint.id);
  }

  /** @param {number} now */
  #usableEndpoints(now) {
    return [...this.#statsById.values()].filter((endpoint) => this.#isUsable(endpoint, now));
  }

  /**
   * Returns the usable endpoints whose round trips were measured recently.
   * @param {number} now @param {EndpointStats} [justProbed]
   */
  #watchedEndpoints(now, justProbed) {
    return this.#usableEndpoints(now).filter((endpoint) =>
      endpoint === justProbed || endpoint.id === this.currentEndpoint || this.#probePlan.watched.has(endpoint));
  }

  /** @param {number} now */
  #hasFasterEndpoint(now) {
    const limitMs = this.#currentStats.bestLatencyMs - RTT_TOLERANCE_MS;
    for (const endpoint of this.#probePlan.watched) {
      if (endpoint.worstLatencyMs < limitMs && this.#isUsable(endpoint, now)) return true;
    }
    return false;
  }

  /** Returns undefined unless the endpoint's cluster differs from the client's. @param {number} endpointId */
  otherClusterOf(endpointId) {
    return this.#clusterChoice.otherClusterOf(endpointId);
  }

  /**
   * Whether a try must first ask which cluster the endpoint belongs to, and pass the answer to `onClusterChecked`.
   * @param {number} endpointId @param {number} now
   */
  needsClusterCheck(endpointId, now) {
    if (this.otherClusterOf(endpointId)) return true;
    if (!this.#prefersNearest) return this.cluster !== undefined && this.#clusterChoice.isClusterUnknown(endpointId);
    if (!this.hasCluster) return false;
    const answeredAt = this.#statsById.get(endpointId)?.answeredAt ?? -Infinity;
    return answeredAt + CLUSTER_CHECK_VALID_MS <= (endpointId === this.currentEndpoint ? this.#switchedAt : now);
  }

  /** @param {number} endpointId @param {ProbeResult} result @param {number} now */
  onClusterChecked(endpointId, result, now) {
    const endpoint = this.#statsById.get(endpointId);
    if (!endpoint) return;
    endpoint.answeredAt = endpoint.clusterCheckedAt = now;
    this.#clusterChoice.onProbeResult(endpointId, result);
    if (this.otherClusterOf(endpointId)) this.#clusterChoice.onCallReached(endpointId);
    this.#leaveIfInOtherCluster(now);
  }

  /**
   * Whether to ask the endpoint if its cluster is a successor of the client's, and to pass that to
   * `onSuccessorChecked`.
   * @param {number} endpointId
   */
  needsSuccessorCheck(endpointId) {
    return this.#clusterChoice.needsSuccessorCheck(endpointId);
  }

  /** @param {number} endpointId @param {boolean} isSuccessor @param {number} now */
  onSuccessorChecked(endpointId, isSuccessor, now) {
    const otherCluster = this.otherClusterOf(endpointId);
    if (!otherCluster) return;
    this.#clusterChoice.onSuccessorChecked(otherCluster, isSuccessor);
    this.#clusterChoice.onCallReached(endpointId);
    this.#leaveIfInOtherCluster(now);
  }

  /**
   * If true, a reply of `cluster` from this endpoint need not be passed to `onClusterReported`.
   * @param {number} endpointId @param {string} cluster
   */
  isExpectedCluster(endpointId, cluster) {
    return this.#prefersNearest || this.#clusterChoice.isConfirmed(endpointId, cluster);
  }

  /**
   * Records the cluster in a reply's session token, from which "ordered" learns it without a probe.
   * @param {number} endpointId @param {string} cluster @param {number} now
   */
  onClusterReported(endpointId, cluster, now) {
    if (!this.#statsById.has(endpointId)) return;
    this.#clusterChoice.onClusterReported(endpointId, cluster);
    this.#leaveIfInOtherCluster(now);
  }

  /** Accepts the cluster chosen so far. Called when the first write has waited long enough for probe results. */
  commitToCluster() {
    this.#clusterChoice.isCommitted = true;
  }

  /** @param {number} now */
  #leaveIfInOtherCluster(now) {
    if (this.otherClusterOf(this.currentEndpoint)) this.#leaveCurrentEndpoint(now);
  }

  /**
   * Returns the endpoints to probe now. May change `currentEndpoint`, so call this before reading that.
   * @param {number} now
   */
  takeDueProbes(now) {
    if (now < this.nextProbeRoundAt) return [];
    const candidates = [...this.#statsById.values()].filter((endpoint) => this.#shouldProbe(endpoint, now));
    this.nextProbeRoundAt = candidates.length ? now + PROBE_INTERVAL_MS : Infinity;
    if (this.#probesAllEndpoints) {
      this.#clusterChoice.beginProbeRound();
      // To spread load, the client periodically switches to a random nearby endpoint. The switch is postponed just
      // after a write. The next read may have to see that write, and the current endpoint is likely to have it first.
      const isQuiet =
        now >= Math.min(this.lastWriteAt + QUIET_AFTER_WRITE_MS, this.#nextRebalanceAt + REBALANCE_INTERVAL_MS);
      if (now >= this.#nextRebalanceAt && isQuiet && this.#maySwitch(now) && this.#currentStats.isReady) {
        this.#scheduleRebalance(now);
        this.#switchToBestOf("spread", this.#watchedEndpoints(now), now);
      }
    }
    return this.#probePlan.planRound(candidates, this.#currentStats, now).map(({ id }) => id);
  }

  /** @param {EndpointStats} endpoint @param {number} now */
  #shouldProbe(endpoint, now) {
    return this.#probesAllEndpoints || now < this.#suspectsHangUntil || endpoint.rank < this.#currentStats.rank;
  }

  /** @param {number} now */
  probeTimeoutMs(now) {
    if (this.isOverloaded(now)) return OVERLOAD_PROBE_TIMEOUT_MS;
    return now < this.#suspectsHangUntil ? UNREADY_PROBE_TIMEOUT_MS : PROBE_TIMEOUT_MS;
  }

  /**
   * Records a probe's result. Returns the endpoints whose probe connections the caller should close.
   * @param {number} endpointId @param {ProbeResult} result @param {number} now
   */
  onProbeResult(endpointId, result, now) {
    const endpoint = this.#statsById.get(endpointId);
    // Ignore the result if the endpoint was removed while the probe was in flight. With the route "ordered", also
    // ignore the result if the client no longer probes this endpoint.
    if (!endpoint || !(this.#prefersNearest || this.#shouldProbe(endpoint, now))) return [endpointId];
    endpoint.recordProbe(result, now);
    const hasLongQueue = endpointId === this.currentEndpoint && endpoint.isReady &&
      result.rttMs > endpoint.minRttMs + OVERLOAD_QUEUE_DELAY_MS;
    if (this.#prefersNearest && hasLongQueue) this.recordOverload(now);
    this.#clusterChoice.onProbeResult(endpointId, result);
    this.#leaveIfInOtherCluster(now);
    if (this.#prefersNearest) {
      if (this.hasInitialEndpoint && this.#maySwitch(now)) this.#maybeSwitchAfterProbe(endpoint, now);
      if (result.health === "ready" && !result.isClosed && this.#probePlan.hasStableConnection(endpoint)) return [];
    } else if (endpoint.rank < this.#currentStats.rank && this.#isUsable(endpoint, now)) {
      this.#switchTo(endpoint, "returned", now);
      // The client has failed back to this endpoint, and now probes only the endpoints listed before it. Mark this
      // endpoint and those listed after it as ready, because no probe will clear their earlier failures.
      for (const later of this.#statsById.values()) {
        if (later.rank >= endpoint.rank) later.previousRttMs = later.latestRttMs = 0;
      }
    } else if (result.health === "unready" && this.#isCurrentEndpointAGuess(now) && !this.otherClusterOf(endpointId)) {
      this.#switchTo(endpoint, "failed", now);
    }
    return this.#probePlan
      .onProbeResult(endpoint, result, this.#currentStats, (other) => this.#isUsable(other, now), now)
      .map(({ id }) => id);
  }

  /** Call this after the wait for the first probes. @param {number} now */
  chooseInitialEndpoint(now) {
    if (this.hasInitialEndpoint) return;
    this.hasInitialEndpoint = true;
    this.nextSampleAt = now;
    this.#scheduleRebalance(now);
    if (!this.#probesAllEndpoints) return;
    this.#leaveCurrentEndpoint(now);
    this.switchReason = "nearest";
  }

  /**
   * Whether aborted calls have made the client switch to an endpoint that has shown no sign of life since.
   * @param {number} now
   */
  #isCurrentEndpointAGuess(now) {
    const hasSwitched = now < this.#suspectsHangUntil && this.switchReason === "failed";
    return hasSwitched && this.#currentStats.servedAt < this.#switchedAt &&
      !hasAnsweredRecently(this.#currentStats, now);
  }

  /** @param {EndpointStats} endpoint the one that was probed @param {number} now */
  #maybeSwitchAfterProbe(endpoint, now) {
    const current = this.#currentStats;
    if (current.bestLatencyMs === Infinity || current.latencyPenaltyMs) {
      const usable = this.#watchedEndpoints(now, endpoint);
      if (!usable.some((other) => other.worstLatencyMs + RTT_TOLERANCE_MS < current.bestLatencyMs)) return;
      this.#switchToBestOf("unready", usable, now);
      if (!current.isLagging && !current.isReady) this.#onLeftSilentEndpoint(now);
    } else if (endpoint !== current) {
      const isNearer = endpoint.minRttMs + RTT_TOLERANCE_MS < current.minRttMs &&
        endpoint.worstLatencyMs + RTT_TOLERANCE_MS < current.bestLatencyMs;
      if (isNearer && !this.#hasLeftSlowEndpoint && this.#isUsable(endpoint, now)) {
        this.#switchToBestOf("faster", this.#watchedEndpoints(now, endpoint), now);
      }
    } else {
      this.#maybeLeaveSlowEndpoint(now);
    }
  }

  /**
   * Requests are probably queuing at a node that is slower than another. If all clients left at once, they would
   * overload the next node. So each client leaves only with some probability. The faster the probes' round trips are
   * growing, the more clients have to leave, so the higher the probability is.
   * @param {number} now
   */
  #maybeLeaveSlowEndpoint(now) {
    const faster = this.#fasterAfterRebalance(now);
    if (faster.length) return this.#switchToBestOf("faster", faster, now);
    if (!this.#hasFasterEndpoint(now)) {
      this.#leaveProbability = INITIAL_LEAVE_PROBABILITY;
      return;
    }
    const current = this.#currentStats;
    const rttGrowthMs = current.isReady ? Math.max(current.latestRttMs - current.previousRttMs, 0) : 0;
    const probability = this.#leaveProbability + rttGrowthMs / (rttGrowthMs + PROBE_INTERVAL_MS);
    this.#leaveProbability = Math.min(this.#leaveProbability * LEAVE_PROBABILITY_GROWTH, 1);
    const isShrinking = current.latestRttMs + RTT_TOLERANCE_MS < SHRINKING_RTT_RATIO * current.previousRttMs;
    if (isShrinking || this.#random() >= probability) return;
    this.#switchToBestOf("faster", this.#watchedEndpoints(now), now);
    this.#hasLeftSlowEndpoint = true;
  }

  /**
   * Returns the endpoints that are as near as the current endpoint but answer faster. To spread load, clients
   * periodically switch to a random endpoint, and too many may pick the same node. This list lets a client correct such
   * a choice. The list is empty unless the client made a random switch within the last REBALANCE_TRIAL_MS.
   * @param {number} now
   */
  #fasterAfterRebalance(now) {
    const current = this.#currentStats;
    if (this.switchReason !== "spread" || now >= this.#switchedAt + REBALANCE_TRIAL_MS || !current.isReady) return [];
    return this.#watchedEndpoints(now)
      .filter((endpoint) => endpoint.worstLatencyMs + RTT_TOLERANCE_MS < current.latestRttMs &&
        endpoint.minRttMs <= current.minRttMs + RTT_TOLERANCE_MS);
  }

  /**
   * Records that the client has left an endpoint because the endpoint did not answer. If this happens twice within
   * OVERLOAD_DURATION_MS, the client treats the cluster as overloaded. Two nodes rarely hang one after the other. It is
   * more likely that many clients are switching at the same time and overloading one node after another.
   * @param {number} now
   */
  #onLeftSilentEndpoint(now) {
    if (now < this.#leftSilentEndpointAt + OVERLOAD_DURATION_MS) this.#overloadedUntil = now + OVERLOAD_DURATION_MS;
    this.#leftSilentEndpointAt = now;
  }

  /**
   * Whether the nodes seem overloaded. If so, a slow try may just be waiting in a long queue, and extra tries would
   * make that queue longer.
   * @param {number} now
   */
  isOverloaded(now) {
    return this.#probesAllEndpoints && now < this.#overloadedUntil;
  }

  /** Records that an answer came very late, so the cluster counts as overloaded for a while. @param {number} now */
  recordOverload(now) {
    this.#overloadedUntil = now + OVERLOAD_DURATION_MS;
  }

  /**
   * Whether a call whose try at this endpoint is slow may start a second try in parallel.
   * @param {number} endpointId @param {number} now
   */
  tryStartHedge(endpointId, now) {
    if (!this.isOverloaded(now) || this.#statsById.get(endpointId)?.unansweredAt !== -Infinity) return true;
    if (now < this.#nextHedgeAt) return false;
    this.#nextHedgeAt = now + OVERLOAD_HEDGE_INTERVAL_MS;
    return true;
  }

  /**
   * Records that a try at this endpoint has failed. Either the try got no answer, or the try got an error and another
   * endpoint then served the call.
   * @param {number} endpointId @param {number} startedAt @param {FailureKind} failure @param {number} now
   */
  onAttemptFailed(endpointId, startedAt, failure, now) {
    const endpoint = this.#statsById.get(endpointId);
    if (!endpoint || (endpointId === this.currentEndpoint && startedAt < this.#switchedAt)) return;
    this.#markFailed(endpoint, failure, now);
    if (endpointId !== this.currentEndpoint) return;
    this.#switchToBestOf("failed", this.#usableEndpoints(now), now);
    if (failure === "slow" && endpointId !== this.currentEndpoint) this.#onLeftSilentEndpoint(now);
  }

  /** @param {EndpointStats} endpoint @param {FailureKind} failure @param {number} now */
  #markFailed(endpoint, failure, now) {
    if (endpoint.id === this.currentEndpoint && endpoint.isReady && now >= endpoint.failureBackoff.endsAt) {
      endpoint.failureBackoff.start(now);
    }
    Object.assign(endpoint, { previousRttMs: Infinity, latestRttMs: Infinity, wasProbed: true, isLagging: false });
    if (failure === "error") return;
    [endpoint.unansweredAt, endpoint.answeredAt] = [now, -Infinity];
    this.#clusterChoice.onCallUnanswered(endpoint.id);
  }

  /**
   * Records that aborted calls have waited for a while, and starts the probes for `onHangDetected`.
   * @param {number} now
   */
  onHangSuspected(now) {
    if (this.#statsById.size === 1) return;
    this.nextProbeRoundAt =
      Math.min(this.nextProbeRoundAt, now + (now < this.#suspectsHangUntil ? PROBE_INTERVAL_MS : 0));
    this.#suspectsHangUntil = now + SUSPECT_HANG_MS;
  }

  /**
   * Records that aborted calls have waited too long at this endpoint. Such calls end before they try another endpoint,
   * so the client must switch for them. It prefers an endpoint that is ready, then one that answers but is not ready,
   * and then a silent one.
   * @param {number} endpointId @param {number} startedAt @param {number} now
   */
  onHangDetected(endpointId, startedAt, now) {
    const endpoint = this.#statsById.get(endpointId);
    if (!endpoint || (endpointId === this.currentEndpoint && startedAt < this.#switchedAt)) return;
    const answering = this.#endpointsInChosenCluster().filter((other) => hasAnsweredRecently(other, now));
    const ready = answering.filter((other) => other !== endpoint && other.isUsable(now));
    // No node can serve these calls, but this one may serve others, such as reads with stale-if-error.
    if ((answering.includes(endpoint) || endpoint.servedAt > startedAt) && !ready.length) return;
    this.#markFailed(endpoint, "slow", now);
    if (endpointId !== this.currentEndpoint) return;
    const usable = this.#usableEndpoints(now);
    if (ready.length || (this.#prefersNearest && usable.length)) {
      this.#switchToBestOf("failed", ready.length ? ready : usable, now);
      this.#onLeftSilentEndpoint(now);
    } else if (answering.length) {
      this.#switchTo(this.#findNearest(answering), "failed", now);
    } else if (usable.length) {
      this.#switchToBestOf("failed", usable, now);
    } else if (!this.#prefersNearest) { // with "nearest", overloaded clients would all switch from node to node
      this.#switchTo(this.#endpointsInChosenCluster()
        .reduce((best, other) => (other.unansweredAt < best.unansweredAt ? other : best)), "failed", now);
    }
  }

  /** @param {number} endpointId @param {number} now */
  onCallServed(endpointId, now) {
    const endpoint = this.#statsById.get(endpointId);
    if (endpoint) endpoint.servedAt = now;
  }

  /**
   * Records that this endpoint served a call after another endpoint had failed it.
   * @param {number} endpointId @param {number} now
   */
  onCallRescued(endpointId, now) {
    const endpoint = this.#statsById.get(endpointId);
    if (endpoint && !this.#currentStats.isReady && !this.otherClusterOf(endpointId)) {
      this.#switchTo(endpoint, "failed", now);
    }
  }

  /**
   * Records that the endpoint is a lazy replica, which lags on purpose for tests. A client that uses this replica then
   * stays there, except to fail over, or to fail back with the route "ordered".
   * @param {number} endpointId
   */
  onLazyReply(endpointId) {
    this.#isAtLazyReplica ||= endpointId === this.currentEndpoint;
  }

  /**
   * Records a reply that was marked as stale, so that the client prefers endpoints with fresh data.
   * @param {number} endpointId @param {number} now
   */
  onStaleReply(endpointId, now) {
    if (endpointId === this.currentEndpoint && this.#probesAllEndpoints && this.#maySwitch(now)) {
      this.#penalizeCurrentEndpoint(STALE_PENALTY_MS, now);
    }
  }

  /**
   * Records the latency of a read that had a session token and returned fresh data. `ms` is the total latency, and
   * `waitedMs` is the part that the read spent waiting at the node.
   * @param {number} endpointId @param {number} ms @param {number} waitedMs @param {boolean} isForwarded
   * @param {number} now
   */
  onReadSampled(endpointId, ms, waitedMs, isForwarded, now) {
    if (endpointId !== this.currentEndpoint || now < this.nextSampleAt) return;
    this.nextSampleAt = now + SAMPLE_INTERVAL_MS;
    if (!this.#probesAllEndpoints || !this.#maySwitch(now)) return;
    const current = this.#currentStats;
    const isSlow = !isForwarded && ms - waitedMs > 2 * current.minRttMs + RTT_TOLERANCE_MS;
    this.#readSamples.push({ ms, isForwarded, isSlow });
    if (this.#readSamples.length === SAMPLES_PER_WINDOW) this.#evaluateReadSamples(now);
    if (endpointId !== this.currentEndpoint) return;
    if (waitedMs < LONG_WAIT_MS) {
      [this.#longWaitsMs, current.readPenaltyMs] = [[], 0];
      return;
    }
    this.#longWaitsMs.push(waitedMs);
    if (this.#longWaitsMs.length < LONG_WAITS_FOR_PENALTY) return;
    this.#penalizeCurrentEndpoint(Math.min(...this.#longWaitsMs.splice(0)), now);
  }

  /** @param {number} now */
  #evaluateReadSamples(now) {
    const samples = this.#readSamples.splice(0);
    const forwardedMs = samples.filter((sample) => sample.isForwarded).map((sample) => sample.ms);
    if (forwardedMs.length >= BAD_SAMPLES_TO_LEAVE) this.#maybeLeaveForwarder(Math.min(...forwardedMs), now);
    if (samples.filter((sample) => sample.isSlow).length >= BAD_SAMPLES_TO_LEAVE) this.#maybeLeaveCongestedLink(now);
  }

  /** @param {number} minForwardedMs @param {number} now */
  #maybeLeaveForwarder(minForwardedMs, now) {
    const others = this.#usableEndpoints(now).filter((other) => other !== this.#currentStats);
    if (!others.some((other) => other.bestLatencyMs <= minForwardedMs + RTT_TOLERANCE_MS)) return;
    this.#currentStats.avoidAsForwarderUntil = now + AVOID_FORWARDER_MS;
    this.#switchToBestOf("forwards", others, now);
  }

  /** A nearer endpoint may lag only because this client's own reads congest the link. @param {number} now */
  #maybeLeaveCongestedLink(now) {
    const lagging = this.#endpointsInChosenCluster().filter((other) =>
      other.minRttMs + RTT_TOLERANCE_MS < this.#currentStats.minRttMs && now >= other.failureBackoff.endsAt &&
      (other.isLagging || (other.isReady && now < other.avoidAsForwarderUntil)));
    if (!lagging.length) return;
    this.#switchTo(sortedBy(lagging, (other) => [other.minRttMs])[0], "congested", now);
    this.#currentStats.avoidAsForwarderUntil = -Infinity;
    this.#stayBackoff.start(now);
  }

  /** @param {number} penaltyMs @param {number} now */
  #penalizeCurrentEndpoint(penaltyMs, now) {
    const current = this.#currentStats;
    current.readPenaltyMs = penaltyMs;
    if (now >= current.penaltyBackoff.endsAt) current.penaltyBackoff.start(now);
    if (this.#hasFasterEndpoint(now)) this.#switchToBestOf("unready", this.#watchedEndpoints(now), now);
  }

  /**
   * Records that the endpoint has accepted the access token for this kind of call.
   * @param {number} endpointId @param {string} kind
   */
  onAccessGranted(endpointId, kind) {
    const kinds = this.#statsById.get(endpointId)?.acceptedCallKinds;
    if (!kinds || kinds.has(kind)) return;
    kinds.add(kind);
    this.#denialConfirmedAt.delete(kind);
  }

  /** @param {number} endpointId @param {string} kind */
  hasGrantedAccess(endpointId, kind) {
    return Boolean(this.#statsById.get(endpointId)?.acceptedCallKinds.has(kind));
  }

  /**
   * Records a refusal of access. Returns whether the refusal is final, so that no other endpoint needs to be asked.
   * @param {number} endpointId @param {string} kind
   * @param {boolean} isSecondDenial whether another endpoint has refused this call
   * @param {number} now
   */
  onAccessDenied(endpointId, kind, isSecondDenial, now) {
    const endpoint = this.#statsById.get(endpointId);
    if (endpoint) endpoint.deniedAt = now;
    if (isSecondDenial) this.#denialConfirmedAt.set(kind, now);
    const isRevoked = this.hasGrantedAccess(endpointId, kind);
    return isRevoked || now < (this.#denialConfirmedAt.get(kind) ?? -Infinity) + REMEMBER_DENIAL_MS;
  }

  /**
   * Returns the endpoints that could confirm another endpoint's refusal of access, best first.
   * @param {string} kind @param {number} now
   */
  confirmingEndpoints(kind, now) {
    const alive = this.#endpointsInChosenCluster()
      .filter((endpoint) => endpoint.acceptedCallKinds.has(kind) || now >= endpoint.unansweredAt + SKIP_SILENT_MS);
    return sortedBy(alive, (endpoint) =>
      [!endpoint.acceptedCallKinds.has(kind), endpoint.deniedAt, endpoint.isReplica, !endpoint.isReady, endpoint.rank])
      .map(({ id }) => id);
  }

  /** Forgets which endpoints accepted the access token and which refusals were confirmed, because the token changed. */
  resetAccessRecords() {
    this.#denialConfirmedAt.clear();
    for (const endpoint of this.#statsById.values()) endpoint.acceptedCallKinds.clear();
  }

  /** @param {number} now */
  #maySwitch(now) {
    return !this.#isAtLazyReplica && now >= this.#stayBackoff.endsAt;
  }

  /** @param {number} now */
  #scheduleRebalance(now) {
    this.#nextRebalanceAt = now + REBALANCE_INTERVAL_MS * (0.75 + this.#random() / 2);
  }

  /**
   * Switches to the best usable endpoint of the client's cluster. If no endpoint is usable, switches to the nearest
   * endpoint, or to the first in the list with the route "ordered".
   * @param {number} now
   */
  #leaveCurrentEndpoint(now) {
    const usable = this.#usableEndpoints(now);
    if (usable.length) this.#switchToBestOf("unready", usable, now);
    else this.#switchTo(this.#findNearest(this.#endpointsInChosenCluster()), "unready", now);
  }

  /** @param {EndpointStats[]} candidates */
  #findNearest(candidates) {
    return sortedBy(candidates, (endpoint) => [this.#prefersNearest ? endpoint.minRttMs : endpoint.rank])[0];
  }

  /**
   * Switches to the best endpoint in `candidates`, choosing at random if several are about equally good. Does nothing
   * if `candidates` is empty.
   * @param {Reason} reason @param {EndpointStats[]} candidates @param {number} now
   */
  #switchToBestOf(reason, candidates, now) {
    if (!candidates.length) return;
    const distanceOf = (/** @type {EndpointStats} */ endpoint) =>
      (this.#prefersNearest ? endpoint.bestLatencyMs : endpoint.rank);
    const limit = Math.min(...candidates.map(distanceOf)) + (this.#prefersNearest ? RTT_TOLERANCE_MS : 0);
    const near = candidates.filter((endpoint) => distanceOf(endpoint) <= limit);
    const watched = near.filter((endpoint) => this.#probePlan.watched.has(endpoint));
    const best = watched.length ? watched : near;
    this.#switchTo(best[Math.floor(this.#random() * best.length)], reason, now);
  }

  /** @param {EndpointStats} target @param {Reason} reason @param {number} now */
  #switchTo(target, reason, now) {
    if (target.id === this.currentEndpoint) return;
    [this.currentEndpoint, this.switchReason, this.#switchedAt, this.#leaveProbability] =
      [target.id, reason, now, INITIAL_LEAVE_PROBABILITY];
    this.#isAtLazyReplica = this.#hasLeftSlowEndpoint = false;
    [this.#readSamples, this.#longWaitsMs] = [[], []];
    this.#stayBackoff.endsAt = Math.min(this.#stayBackoff.endsAt, now);
    if (!this.#prefersNearest) this.nextProbeRoundAt = target.rank ? now + PROBE_INTERVAL_MS : Infinity;
  }
}

module.exports = { Router };

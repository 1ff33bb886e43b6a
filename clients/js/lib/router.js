"use strict";
// Chooses the endpoint that a client uses. The caller passes in the time and the random generator.
// docs/internals/clients.md explains the rules.

const { ClusterChoice } = require("./cluster_choice.js");
const { Backoff, Evidence, MARGIN_MS, STALE_HANDICAP_MS, sortedBy } = require("./evidence.js");
const { ProbePlan } = require("./probe_plan.js");

/**
 * @typedef {import("../index.js").Route["reason"]} Reason
 * @typedef {import("./evidence.js").Answer} Answer
 */

const PROBE_EVERY_MS = 2000;
const [DRAW_EVERY_MS, TRIAL_MS] = [60_000, 10_000];
const QUIET_AFTER_WRITE_MS = 1000;
const [SAMPLE_EVERY_MS, SAMPLES, MOST] = [100, 20, 12];
const [LONG_WAIT_MS, WAITS] = [100, 5];
const AVOID_FORWARDER_MS = 10_000;
const [FIRST_CHANCE, CHANCE_GROWTH, SHRUNK] = [0.04, 1.5, 0.9];
const [LONG_QUEUE_MS, OVERLOAD_MS] = [500, 30_000];
const HEDGE_EVERY_MS = 5000;
const [SILENT_AFTER_MS, SILENT_IN_OVERLOAD_MS] = [1500, 10_000];
const UNREADY_AFTER_MS = 3000; // a voter waits two seconds for a leader before it says that it is not ready
const [TRUST_ANSWER_MS, SUSPECT_MS] = [10_000, 10_000];
const [REMEMBER_DENIAL_MS, SKIP_SILENT_MS] = [30_000, 5000];

/**
 * Whether the endpoint has answered a probe of the latest round, be it ready or not.
 * @param {Evidence} one @param {number} now
 */
const answers = (one, now) => now < one.answeredAt + PROBE_EVERY_MS + UNREADY_AFTER_MS;

class Router {
  home = 0;
  /** @type {Reason} */
  reason = "first";
  /** The time from which `sampled` accepts the next latency sample of a read with a session token. */
  sampleAt = Infinity;
  wroteAt = -Infinity;
  probesAt = Infinity;
  #isNearest;
  #random;
  /** @type {Map<number, Evidence>} */
  #all = new Map();
  #nextId = 0;
  #plan;
  #clusters;
  #movedAt = -Infinity;
  /** Until this time, aborted calls need probes of all endpoints. */
  #suspectsUntil = -Infinity;
  #drawAt = Infinity;
  #isLazy = false;
  #hedgeAt = -Infinity;
  #leftSilenceAt = -Infinity;
  #overloadedUntil = -Infinity;
  /** The base probability of leaving the current endpoint if its next probe is slow. */
  #chance = FIRST_CHANCE;
  /** Whether the client left its previous endpoint because that endpoint was slow. */
  #hasFled = false;
  /**
   * If the network path to its endpoint is congested, the client may switch to a nearer endpoint that lags. This
   * backoff keeps the client there for a while, even if another endpoint is faster or fresher.
   */
  #staying = new Backoff(2000);
  /** @type {{ms: number, isForwarded: boolean, isSlow: boolean}[]} */
  #samples = [];
  /**
   * How long each of the latest sampled reads waited at the node. Any wait shorter than LONG_WAIT_MS clears the list,
   * so the list holds only consecutive long waits.
   * @type {number[]}
   */
  #waits = [];
  /**
   * For each kind of call, when a second endpoint last confirmed a refusal of the access token.
   * @type {Map<string, number>}
   */
  #deniedTwiceAt = new Map();

  /**
   * Starts with one endpoint for each of the `count` configured hosts.
   * @param {number} count @param {boolean} isNearest @param {() => number} random
   */
  constructor(count, isNearest, random) {
    this.#isNearest = isNearest;
    this.#random = random;
    this.#plan = new ProbePlan(isNearest);
    this.#clusters = new ClusterChoice(isNearest);
    /** Whether the client has made its initial choice of endpoint. Until then, calls wait for probes. */
    this.isSettled = !isNearest;
    for (let rank = 0; rank < count; ++rank) this.add(rank);
  }

  /** Whether the client has decided which cluster to use. Until it has, writes wait for probe results. */
  get isAgreed() {
    return !this.#probesAll || this.#clusters.isAgreed;
  }

  /** Whether the probes have chosen a cluster. */
  get hasCluster() {
    return this.#probesAll && this.#clusters.cluster !== undefined;
  }

  get cluster() {
    return this.#clusters.cluster;
  }

  get #probesAll() {
    return this.#isNearest && this.#all.size > 1;
  }

  get #home() {
    return /** @type {Evidence} */ (this.#all.get(this.home));
  }

  /**
   * Adds an endpoint for a new address of the configured host at position `rank`. Returns the endpoint's id. Ids are
   * never reused.
   * @param {number} rank
   */
  add(rank) {
    if (this.#isNearest && this.isSettled && this.#all.size === 1) this.#clusters.found(this.home);
    const at = this.#nextId++;
    this.#all.set(at, new Evidence(at, rank, this.#random(), this.#isNearest ? Infinity : 0));
    this.#clusters.add(at, rank);
    if (this.#probesAll) this.probesAt = -Infinity;
    return at;
  }

  /** REQUIRES: at least one other endpoint remains. @param {number} at @param {number} now */
  remove(at, now) {
    this.#plan.remove(/** @type {Evidence} */ (this.#all.get(at)));
    this.#all.delete(at);
    this.#clusters.remove(at);
    if (at === this.home || this.foreign(this.home)) this.#leave(now);
  }

  /** Returns the endpoint's cluster id if that id differs from the id of the client's cluster. @param {number} at */
  foreign(at) {
    return this.#clusters.foreign(at);
  }

  /**
   * Whether the nodes seem overloaded. If so, a slow try may just be waiting in a long queue, and extra tries would
   * make that queue longer.
   * @param {number} now
   */
  isOverloaded(now) {
    return this.#probesAll && now < this.#overloadedUntil;
  }

  /** Records that an answer came very late, so the cluster counts as overloaded for a while. @param {number} now */
  foundQueue(now) {
    this.#overloadedUntil = now + OVERLOAD_MS;
  }

  /** How long to wait for a probe that is sent now. @param {number} now */
  silentAfterMs(now) {
    if (this.isOverloaded(now)) return SILENT_IN_OVERLOAD_MS;
    return now < this.#suspectsUntil ? UNREADY_AFTER_MS : SILENT_AFTER_MS;
  }

  /**
   * Whether a call whose try at this endpoint is slow may start a second try in parallel.
   * @param {number} at @param {number} now
   */
  allowHedge(at, now) {
    if (!this.isOverloaded(now) || this.#all.get(at)?.silentAt !== -Infinity) return true;
    if (now < this.#hedgeAt) return false;
    this.#hedgeAt = now + HEDGE_EVERY_MS;
    return true;
  }

  /** Returns the endpoints that a call may try: the current one, then the others, best first. @param {number} now */
  order(now) {
    return sortedBy(this.#own(), (one) => {
      const isUsable = one.isUsable(now);
      const distance = !this.#isNearest ? one.rank : isUsable ? one.best : one.unloaded;
      return [one.at !== this.home, !isUsable, distance];
    }).concat([...this.#all.values()].filter((one) => this.#isLastResort(one, now))).map(({ at }) => at);
  }

  /**
   * Whether a try must first ask which cluster the endpoint belongs to, and pass the answer to `checked`.
   * @param {number} at @param {number} now
   */
  needsCheck(at, now) {
    if (this.foreign(at)) return true;
    if (!this.#isNearest) return this.cluster !== undefined && this.#clusters.isUnknown(at);
    if (!this.hasCluster) return false;
    const answeredAt = this.#all.get(at)?.answeredAt ?? -Infinity;
    return answeredAt + TRUST_ANSWER_MS <= (at === this.home ? this.#movedAt : now);
  }

  /** @param {number} at @param {Answer} answer @param {number} now */
  checked(at, answer, now) {
    const one = this.#all.get(at);
    if (!one) return;
    one.answeredAt = one.checkedAt = now;
    this.#clusters.heard(at, answer);
    if (this.foreign(at)) this.#clusters.reached(at);
    this.#keepToCluster(now);
  }

  /**
   * Whether to ask the endpoint if its cluster is a successor of the client's, and to pass that to `judged`.
   * @param {number} at
   */
  needsJudging(at) {
    return this.#clusters.needsJudging(at);
  }

  /** @param {number} at @param {boolean} isSuccessor @param {number} now */
  judged(at, isSuccessor, now) {
    const other = this.foreign(at);
    if (!other) return;
    this.#clusters.judged(other, isSuccessor);
    this.#clusters.reached(at);
    this.#keepToCluster(now);
  }

  /** Whether a reply of `cluster` there is no news for `served`. @param {number} at @param {string} cluster */
  isExpected(at, cluster) {
    return this.#isNearest || this.#clusters.isConfirmed(at, cluster);
  }

  /**
   * Records the cluster in a reply's session token, from which "ordered" learns it without a probe.
   * @param {number} at @param {string} cluster @param {number} now
   */
  served(at, cluster, now) {
    if (!this.#all.has(at)) return;
    this.#clusters.served(at, cluster);
    this.#keepToCluster(now);
  }

  /**
   * Returns the endpoints to probe now. May switch the current endpoint (`home`), so call this before reading `home`.
   * @param {number} now
   */
  due(now) {
    if (now < this.probesAt) return [];
    const candidates = [...this.#all.values()].filter((one) => this.#isProbed(one, now));
    this.probesAt = candidates.length ? now + PROBE_EVERY_MS : Infinity;
    if (this.#probesAll) {
      this.#clusters.round();
      // To spread load, the client periodically switches to a random nearby endpoint. The switch is postponed just
      // after a write. The next read may have to see that write, and the current endpoint is likely to have it first.
      const isQuiet = now >= Math.min(this.wroteAt + QUIET_AFTER_WRITE_MS, this.#drawAt + DRAW_EVERY_MS);
      if (now >= this.#drawAt && isQuiet && this.#isFree(now) && this.#home.isReady) {
        this.#planDraw(now);
        this.#choose("spread", this.#watched(now), now);
      }
    }
    return this.#plan.round(candidates, this.#home, now).map(({ at }) => at);
  }

  /**
   * Records a probe's result. Returns the endpoints whose probe connections the caller should close.
   * @param {number} at @param {Answer} answer @param {number} now
   */
  probed(at, answer, now) {
    const one = this.#all.get(at);
    // Ignore the result if the endpoint was removed while the probe was in flight. With the route "ordered", also
    // ignore the result if the client no longer probes this endpoint.
    if (!one || !(this.#isNearest || this.#isProbed(one, now))) return [at];
    one.probed(answer, now);
    const hasQueue = at === this.home && one.isReady && answer.ms > one.unloaded + LONG_QUEUE_MS;
    if (this.#isNearest && hasQueue) this.foundQueue(now);
    this.#clusters.heard(at, answer);
    this.#keepToCluster(now);
    if (this.#isNearest) {
      if (this.isSettled && this.#isFree(now)) this.#compare(one, now);
      if (answer.health === "ready" && !answer.isClosed && this.#plan.isSteady(one)) return [];
    } else if (one.rank < this.#home.rank && this.#isUsable(one, now)) {
      this.#move(one, "returned", now);
      // The client has failed back to this endpoint, and now probes only the endpoints listed before it. Mark this
      // endpoint and those listed after it as ready, because no probe will clear their earlier failures.
      for (const later of this.#all.values()) if (later.rank >= one.rank) later.older = later.newer = 0;
    } else if (answer.health === "unready" && this.#isHomeAGuess(now) && !this.foreign(at)) {
      this.#move(one, "failed", now);
    }
    return this.#plan.probed(one, answer, this.#home, (other) => this.#isUsable(other, now), now).map(({ at }) => at);
  }

  /** Makes the client's initial choice of endpoint, after the wait for the first probes. @param {number} now */
  settle(now) {
    if (this.isSettled) return;
    this.isSettled = true;
    this.sampleAt = now;
    this.#planDraw(now);
    if (!this.#probesAll) return;
    this.#leave(now);
    this.reason = "nearest";
  }

  /** Accepts the cluster chosen so far. Called when the first write has waited long enough for probe results. */
  agree() {
    this.#clusters.isAgreed = true;
  }

  /**
   * Records that a try at this endpoint has failed. Either the try got no answer, or the try got an error and another
   * endpoint then served the call.
   * @param {number} at @param {number} began @param {"broken" | "slow" | "error"} how @param {number} now
   */
  failed(at, began, how, now) {
    const one = this.#all.get(at);
    if (!one || (at === this.home && began < this.#movedAt)) return;
    this.#markFailed(one, how, now);
    if (at !== this.home) return;
    this.#choose("failed", this.#usable(now), now);
    if (how === "slow" && at !== this.home) this.#leftSilence(now);
  }

  /** Records that aborted calls have waited for a while, and starts the probes for `hung`. @param {number} now */
  suspect(now) {
    if (this.#all.size === 1) return;
    this.probesAt = Math.min(this.probesAt, now + (now < this.#suspectsUntil ? PROBE_EVERY_MS : 0));
    this.#suspectsUntil = now + SUSPECT_MS;
  }

  /**
   * Records that aborted calls have waited too long at this endpoint. Such calls end before they try another endpoint,
   * so the client must move for them. It prefers an endpoint that is ready, then one that answers but is not ready, and
   * then a silent one.
   * @param {number} at @param {number} began @param {number} now
   */
  hung(at, began, now) {
    const one = this.#all.get(at);
    if (!one || (at === this.home && began < this.#movedAt)) return;
    const answering = this.#own().filter((other) => answers(other, now));
    const ready = answering.filter((other) => other !== one && other.isUsable(now));
    // No node can serve these calls, but this one may serve others, such as reads with stale-if-error.
    if ((answering.includes(one) || one.servedAt > began) && !ready.length) return;
    this.#markFailed(one, "slow", now);
    if (at !== this.home) return;
    const usable = this.#usable(now);
    if (ready.length || (this.#isNearest && usable.length)) {
      this.#choose("failed", ready.length ? ready : usable, now);
      this.#leftSilence(now);
    } else if (answering.length) {
      this.#move(this.#closest(answering), "failed", now);
    } else if (usable.length) {
      this.#choose("failed", usable, now);
    } else if (!this.#isNearest) { // with "nearest", overloaded clients would all move from node to node
      this.#move(this.#own().reduce((best, other) => (other.silentAt < best.silentAt ? other : best)), "failed", now);
    }
  }

  /**
   * Records that this endpoint served a call after another endpoint had failed it.
   * @param {number} at @param {number} now
   */
  rescued(at, now) {
    const one = this.#all.get(at);
    if (one && !this.#home.isReady && !this.foreign(at)) this.#move(one, "failed", now);
  }

  /**
   * Records that the endpoint has accepted the access token for this kind of call.
   * @param {number} at @param {string} kind
   */
  accepted(at, kind) {
    const kinds = this.#all.get(at)?.accepted;
    if (!kinds || kinds.has(kind)) return;
    kinds.add(kind);
    this.#deniedTwiceAt.delete(kind);
  }

  /** Records that the endpoint has served a call. @param {number} at @param {number} now */
  noteReply(at, now) {
    const one = this.#all.get(at);
    if (one) one.servedAt = now;
  }

  /** @param {number} at @param {string} kind */
  hasAccepted(at, kind) {
    return Boolean(this.#all.get(at)?.accepted.has(kind));
  }

  /**
   * Records a refusal of access. Returns whether the refusal is final, so that no other endpoint needs to be asked.
   * @param {number} at @param {string} kind @param {boolean} isSecond whether another endpoint has refused this call
   * @param {number} now
   */
  denied(at, kind, isSecond, now) {
    const one = this.#all.get(at);
    if (one) one.deniedAt = now;
    if (isSecond) this.#deniedTwiceAt.set(kind, now);
    const isRevoked = this.hasAccepted(at, kind);
    return isRevoked || now < (this.#deniedTwiceAt.get(kind) ?? -Infinity) + REMEMBER_DENIAL_MS;
  }

  /**
   * Returns the endpoints that could confirm another endpoint's refusal of access, best first.
   * @param {string} kind @param {number} now
   */
  witnesses(kind, now) {
    const alive = this.#own().filter((one) => one.accepted.has(kind) || now >= one.silentAt + SKIP_SILENT_MS);
    return sortedBy(alive, (one) => [!one.accepted.has(kind), one.deniedAt, one.isReplica, !one.isReady, one.rank])
      .map(({ at }) => at);
  }

  /** Forgets which endpoints accepted the access token and which refusals were confirmed, because the token changed. */
  forgetAccess() {
    this.#deniedTwiceAt.clear();
    for (const one of this.#all.values()) one.accepted.clear();
  }

  /**
   * Records that the endpoint is a lazy replica, which lags on purpose for tests. A client that uses this replica then
   * stays there, except to fail over, or to fail back with the route "ordered".
   * @param {number} at
   */
  foundLazy(at) {
    this.#isLazy ||= at === this.home;
  }

  /**
   * Records a reply that was marked as stale, so that the client prefers endpoints with fresh data.
   * @param {number} at @param {number} now
   */
  foundStale(at, now) {
    if (at === this.home && this.#probesAll && this.#isFree(now)) this.#handicap(STALE_HANDICAP_MS, now);
  }

  /**
   * Records the latency of a read that had a session token and returned fresh data. `ms` is the total latency, and
   * `waitedMs` is the part that the read spent waiting at the node.
   * @param {number} at @param {number} ms @param {number} waitedMs @param {boolean} isForwarded @param {number} now
   */
  sampled(at, ms, waitedMs, isForwarded, now) {
    if (at !== this.home || now < this.sampleAt) return;
    this.sampleAt = now + SAMPLE_EVERY_MS;
    if (!this.#probesAll || !this.#isFree(now)) return;
    const home = this.#home;
    const isSlow = !isForwarded && ms - waitedMs > 2 * home.unloaded + MARGIN_MS;
    if (this.#samples.push({ ms, isForwarded, isSlow }) === SAMPLES) this.#judgeSamples(now);
    if (at !== this.home) return;
    if (waitedMs < LONG_WAIT_MS) [this.#waits, home.handicapMs] = [[], 0];
    else if (this.#waits.push(waitedMs) === WAITS) this.#handicap(Math.min(...this.#waits.splice(0)), now);
  }

  /** @param {number} now */
  #judgeSamples(now) {
    const [home, samples] = [this.#home, this.#samples.splice(0)];
    const forwarded = samples.filter((one) => one.isForwarded).map((one) => one.ms);
    if (forwarded.length >= MOST) {
      const others = this.#usable(now).filter((other) => other !== home);
      if (!others.some((other) => other.best <= Math.min(...forwarded) + MARGIN_MS)) return;
      home.forwardsUntil = now + AVOID_FORWARDER_MS;
      this.#choose("forwards", others, now);
    } else if (samples.filter((one) => one.isSlow).length >= MOST) {
      const lagging = this.#own().filter((other) => other.unloaded + MARGIN_MS < home.unloaded &&
        now >= other.failing.until && (other.lags || (other.isReady && now < other.forwardsUntil)));
      if (!lagging.length) return;
      this.#move(sortedBy(lagging, (other) => [other.unloaded])[0], "congested", now);
      this.#home.forwardsUntil = -Infinity;
      this.#staying.begin(now);
    }
  }

  /** @param {number} ms @param {number} now */
  #handicap(ms, now) {
    const home = this.#home;
    home.handicapMs = ms;
    if (now >= home.handicapped.until) home.handicapped.begin(now);
    if (this.#hasBetter(now)) this.#choose("unready", this.#watched(now), now);
  }

  /** Decides whether to switch endpoints, after a probe of `one`. @param {Evidence} one @param {number} now */
  #compare(one, now) {
    const home = this.#home;
    if (home.best === Infinity || home.handicap) {
      const usable = this.#watched(now, one);
      if (!usable.some((other) => other.worst + MARGIN_MS < home.best)) return;
      this.#choose("unready", usable, now);
      if (!home.lags && !home.isReady) this.#leftSilence(now);
    } else if (one !== home) {
      const isNearer = one.unloaded + MARGIN_MS < home.unloaded && one.worst + MARGIN_MS < home.best;
      if (isNearer && !this.#hasFled && this.#isUsable(one, now)) this.#choose("faster", this.#watched(now, one), now);
    } else if (this.#betterThanDraw(now).length) {
      this.#choose("faster", this.#betterThanDraw(now), now);
    } else if (!this.#hasBetter(now)) {
      this.#chance = FIRST_CHANCE;
    } else {
      // The current node is slower than another node, probably because requests are queuing. If all clients left at
      // once, they would overload the next node. So each client leaves only with some probability. The faster the
      // probes' round trips are growing, the more clients have to leave, so the higher the probability is.
      const growth = home.isReady ? Math.max(home.newer - home.older, 0) : 0;
      const chance = this.#chance + growth / (growth + PROBE_EVERY_MS);
      this.#chance = Math.min(this.#chance * CHANCE_GROWTH, 1);
      const isShrinking = home.newer + MARGIN_MS < SHRUNK * home.older;
      if (isShrinking || this.#random() >= chance) return;
      this.#choose("faster", this.#watched(now), now);
      this.#hasFled = true;
    }
  }

  /**
   * Returns the endpoints that are as near as the current endpoint but answer faster. To spread load, clients
   * periodically switch to a random endpoint, and too many may pick the same node. This list lets a client correct such
   * a choice. The list is empty unless the client made a random switch within the last TRIAL_MS.
   * @param {number} now
   */
  #betterThanDraw(now) {
    const home = this.#home;
    if (this.reason !== "spread" || now >= this.#movedAt + TRIAL_MS || !home.isReady) return [];
    return this.#watched(now)
      .filter((one) => one.worst + MARGIN_MS < home.newer && one.unloaded <= home.unloaded + MARGIN_MS);
  }

  /**
   * Records that the client has left an endpoint because the endpoint did not answer. If this happens twice within
   * OVERLOAD_MS, the client treats the cluster as overloaded. Two nodes rarely hang one after the other. It is more
   * likely that many clients are switching at the same time and overloading one node after another.
   * @param {number} now
   */
  #leftSilence(now) {
    if (now < this.#leftSilenceAt + OVERLOAD_MS) this.#overloadedUntil = now + OVERLOAD_MS;
    this.#leftSilenceAt = now;
  }

  /** @param {Evidence} one @param {"broken" | "slow" | "error"} how @param {number} now */
  #markFailed(one, how, now) {
    if (one.at === this.home && one.isReady && now >= one.failing.until) one.failing.begin(now);
    Object.assign(one, { older: Infinity, newer: Infinity, isProbed: true, lags: false });
    if (how !== "error") [one.silentAt, one.answeredAt] = [now, -Infinity];
  }

  /** @param {Evidence} one @param {number} now */
  #isProbed(one, now) {
    return this.#probesAll || now < this.#suspectsUntil || one.rank < this.#home.rank;
  }

  /**
   * Whether aborted calls have moved the client to an endpoint that has shown no sign of life since.
   * @param {number} now
   */
  #isHomeAGuess(now) {
    const isMoved = now < this.#suspectsUntil && this.reason === "failed";
    return isMoved && this.#home.servedAt < this.#movedAt && !answers(this.#home, now);
  }

  /** @param {Evidence[]} among */
  #closest(among) {
    return sortedBy(among, (one) => [this.#isNearest ? one.unloaded : one.rank])[0];
  }

  /** @param {number} now */
  #keepToCluster(now) {
    if (this.foreign(this.home)) this.#leave(now);
  }

  /**
   * Whether a call should check an endpoint of another cluster, once those of the client's own have failed.
   * @param {Evidence} one @param {number} now
   */
  #isLastResort({ at, checkedAt }, now) {
    if (this.#isNearest || !this.foreign(at)) return this.needsJudging(at);
    // "ordered" may not probe this endpoint, so only a check can notice that its cluster has changed.
    return now >= checkedAt + TRUST_ANSWER_MS || this.needsJudging(at) || this.#clusters.isReplacement(at);
  }

  /** @param {number} now */
  #hasBetter(now) {
    const limit = this.#home.best - MARGIN_MS;
    for (const one of this.#plan.watched) if (one.worst < limit && this.#isUsable(one, now)) return true;
    return false;
  }

  #own() {
    return [...this.#all.values()].filter((one) => !this.foreign(one.at));
  }

  /** @param {Evidence} one @param {number} now */
  #isUsable(one, now) {
    return one.isUsable(now) && !this.foreign(one.at);
  }

  /** @param {number} now */
  #usable(now) {
    return [...this.#all.values()].filter((one) => this.#isUsable(one, now));
  }

  /**
   * Returns the usable endpoints whose round trips were measured recently.
   * @param {number} now @param {Evidence} [probed]
   */
  #watched(now, probed) {
    return this.#usable(now).filter((one) => one === probed || one.at === this.home || this.#plan.watched.has(one));
  }

  /** @param {number} now */
  #isFree(now) {
    return !this.#isLazy && now >= this.#staying.until;
  }

  /** @param {number} now */
  #planDraw(now) {
    this.#drawAt = now + DRAW_EVERY_MS * (0.75 + this.#random() / 2);
  }

  /**
   * Switches to the best usable endpoint of the client's cluster. If no endpoint is usable, switches to the nearest
   * endpoint, or to the first in the list with the route "ordered".
   * @param {number} now
   */
  #leave(now) {
    const usable = this.#usable(now);
    if (usable.length) this.#choose("unready", usable, now);
    else this.#move(this.#closest(this.#own()), "unready", now);
  }

  /**
   * Switches to the best endpoint in `among`, choosing at random if several are about equally good. Does nothing if
   * `among` is empty.
   * @param {Reason} reason @param {Evidence[]} among @param {number} now
   */
  #choose(reason, among, now) {
    if (!among.length) return;
    const distanceOf = (/** @type {Evidence} */ one) => (this.#isNearest ? one.best : one.rank);
    const limit = Math.min(...among.map(distanceOf)) + (this.#isNearest ? MARGIN_MS : 0);
    const near = among.filter((one) => distanceOf(one) <= limit);
    const watched = near.filter((one) => this.#plan.watched.has(one));
    const best = watched.length ? watched : near;
    this.#move(best[Math.floor(this.#random() * best.length)], reason, now);
  }

  /** @param {Evidence} to @param {Reason} reason @param {number} now */
  #move(to, reason, now) {
    if (to.at === this.home) return;
    [this.home, this.reason, this.#movedAt, this.#chance] = [to.at, reason, now, FIRST_CHANCE];
    this.#isLazy = this.#hasFled = false;
    [this.#samples, this.#waits] = [[], []];
    this.#staying.until = Math.min(this.#staying.until, now);
    if (!this.#isNearest) this.probesAt = to.rank ? now + PROBE_EVERY_MS : Infinity;
  }
}

module.exports = { Router };

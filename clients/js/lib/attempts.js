"use strict";
// Holds the retry logic of one client call: which endpoint to try next, when to try it, and which result to report. The
// caller passes in the time and the random generator.

/**
 * How one try (one HTTP request) of a call has ended:
 * - "served": the try got the call's final result. That is a success, or a definite error such as a missing key.
 * - "again": the same endpoint should be tried again, for example with a new connection or a new access token.
 * - "broken": the try got no answer.
 * - "untrusted": the endpoint's certificate failed verification.
 * - "busy": the try got a temporary error, so another endpoint or a later try may succeed.
 * - "lacks": the endpoint has already compacted the change history that the call asked for.
 * - "denied": the endpoint refused access.
 * - "outside": the endpoint refused access to these keys. It may be a replica that can access only one key prefix.
 * - "refused": the try got any other error.
 * @typedef {"served" | "again" | "broken" | "untrusted" | "busy" | "lacks" | "denied" | "outside" | "refused"} Outcome
 *
 * The result of the whole call. "unknown" is the only failure after which a write may have taken effect.
 * @typedef {"served" | "unknown" | "refused" | "lacks" | "unavailable"} Verdict
 *
 * @typedef {{at: number, began: number, overdueAt: number}} Attempt
 *
 * @typedef {object} Plan
 * @property {"read" | "write" | "open"} kind "open" requests a client id for writes, and is always safe to retry
 * @property {number} deadline
 * @property {number} patienceMs how long to wait for a try before also asking the next endpoint
 * @property {number} waitsMs how long a node may hold the request
 * @property {boolean} [hasFallback] give up early, to leave the caller time for a fallback such as single reads
 * @property {boolean} [isUrgent] the request is rare and must not wait behind a queue, like a lock's renewal
 */

// A try normally counts as slow after a fifth of the call's timeout. This factor extends that time to half the timeout.
const LONG_PATIENCE = 2.5;
// After one endpoint refuses access, the call may ask a second endpoint to confirm the refusal. If the second endpoint
// has served this kind of call before, it may just be restarting, so the call waits this long for its answer.
const AWAIT_WITNESS_MS = 5000;
// Pause after this many "busy" errors. Otherwise a long endpoint list would multiply the load on a struggling cluster.
const ERRORS_BEFORE_PAUSE = 5;
// A call's last round of tries begins `LAST_ROUND * patienceMs` before the deadline. That is 2.8 s by default.
const LAST_ROUND = 1.4;

class Attempts {
  /** The tries in flight, oldest first. @type {Attempt[]} */
  open = [];
  /** When to send the next try. */
  nextAt = -Infinity;
  /** @type {Attempt | undefined} */
  latest;
  #router;
  #plan;
  #random;
  #patienceMs;
  #isOver = false;
  #isServed = false;
  #isRefused = false;
  #mayHaveEffect = false;
  #hasFailure = false;
  #fallBackAt = Infinity;
  #pauses = 0;
  #errors = 0;
  /** The endpoints asked in the current pass through the list. @type {number[]} */
  #asked = [];
  /** @type {number | undefined} */
  #again;
  /**
   * For each endpoint, the first try that got a temporary error, was denied access or was replaced.
   * @type {Map<number, Attempt> | undefined}
   */
  #suspects;
  /** The endpoints that have refused access. @type {Set<number> | undefined} */
  #denying;
  #deniedAt = Infinity;
  /**
   * The endpoints that could not be reached when the call asked them to confirm another endpoint's refusal of access.
   * The call does not ask them again, unless the call is a write that may have been applied.
   * @type {Set<number> | undefined}
   */
  #unreachable;
  /** @type {Set<number> | undefined} */
  #lacking;
  /** @type {Set<number> | undefined} */
  #untrusted;

  /** @param {import("./router.js").Router} router @param {Plan} plan @param {() => number} random */
  constructor(router, plan, random) {
    this.#router = router;
    this.#plan = plan;
    this.#random = random;
    this.#patienceMs = plan.patienceMs;
    this.lastRoundAt = plan.deadline - LAST_ROUND * plan.patienceMs;
  }

  /** @returns {Verdict} */
  get verdict() {
    if (this.#isServed) return "served";
    if (this.#plan.kind === "write" && (this.#mayHaveEffect || this.open.length)) return "unknown";
    return this.#isRefused || this.#denying ? "refused" : this.#lacking ? "lacks" : "unavailable";
  }

  /** @param {number} now */
  isOver(now) {
    return this.#isOver || now >= this.#plan.deadline;
  }

  /**
   * Whether any endpoint may still have the changes that the call asked for. An endpoint is ruled out once it answers
   * that those changes were compacted.
   * @param {number} now
   */
  mayFindChanges(now) {
    return this.#router.order(now).some((at) => !this.#lacking?.has(at));
  }

  /**
   * Call this once `nextAt` is reached. Returns the endpoint to ask, which the caller must pass to `begin` or `skip`.
   * Returns undefined if the call is over or should wait for the tries in flight.
   * @param {number} now
   */
  choose(now) {
    if (!this.#asked.length) return this.#router.home;
    if (this.#again !== undefined && !this.#router.foreign(this.#again)) return this.#again;
    const slow = this.open.at(-1);
    this.#isOver ||= slow !== undefined && now >= this.#fallBackAt;
    if (this.#isOver) return undefined;
    const until = this.#witnessesUntil();
    if (until < Infinity && (this.#isRefused || !this.#candidates(now).length)) {
      [this.#isOver, this.nextAt] = [now >= until, until];
      return undefined;
    }
    if (slow && this.#isFirstHedge() && !this.#plan.isUrgent && !this.#router.allowHedge(slow.at, now)) {
      this.nextAt = now + this.#patienceMs / 4;
      return undefined;
    }
    const candidates = this.#candidates(now);
    const isSlow = this.latest !== undefined && this.open.includes(this.latest);
    if (isSlow) this.#patienceMs *= 2 ** (1 / Math.max(candidates.length, 1));
    const next = candidates.find((at) => !this.#asked.includes(at));
    this.#isOver = next === undefined && (Boolean(this.#lacking) || !(candidates.length || this.open.length));
    this.nextAt = Infinity;
    if (this.#isOver) return undefined;
    if (next === undefined && candidates.length) this.#asked = [candidates[0]];
    return next ?? candidates[0];
  }

  /** @param {number} at @param {number} now */
  begin(at, now) {
    const { kind, patienceMs, waitsMs, hasFallback, isUrgent } = this.#plan;
    if (hasFallback) {
      // Decide when to give up and let the caller use its fallback, such as single reads instead of a batch. The
      // fallback is expensive, so wait longer for an endpoint that has served this kind of call before. Do not wait
      // longer for other endpoints, because they may be slow only because they have to forward the request.
      const stretch = this.#router.hasAccepted(at, kind) ? LONG_PATIENCE : 1;
      this.#fallBackAt = Math.min(this.#fallBackAt, now + stretch * patienceMs);
    }
    const stretch = !this.latest && !isUrgent && this.#router.isOverloaded(now) ? LONG_PATIENCE : 1;
    const overdueAt = now + waitsMs + stretch * this.#patienceMs;
    this.nextAt = Math.min(overdueAt, this.#fallBackAt);
    this.#asked.push(at);
    this.#again = undefined;
    this.open.push(this.latest = { at, began: now, overdueAt });
    return this.latest;
  }

  /**
   * Makes the latest try count as slow early enough that two more tries can start before the deadline. The wait grows
   * with each slow try, so the call could otherwise miss an address that recovers late. Does nothing for a long poll,
   * or under overload unless `despiteOverload` is set.
   * @param {Attempt} one @param {boolean} despiteOverload @param {number} now
   */
  keepLastRound(one, despiteOverload, now) {
    const { deadline, patienceMs, waitsMs } = this.#plan;
    const at = Math.max(this.lastRoundAt, now + patienceMs / 2);
    if (waitsMs || at >= Math.min(one.overdueAt, deadline - patienceMs / 4)) return;
    if (despiteOverload || !this.#router.isOverloaded(now)) this.nextAt = Math.min(this.nextAt, one.overdueAt = at);
  }

  /**
   * Whether the call is in its last round of tries before the deadline. False for a long poll or under overload.
   * @param {number} now
   */
  isLastRound(now) {
    return now >= this.lastRoundAt && !this.#plan.waitsMs && !this.#router.isOverloaded(now);
  }

  /**
   * Skips this endpoint in the current pass through the list, and delays the next try until `until`.
   * @param {number} at @param {number} until
   */
  skip(at, until) {
    this.#asked.push(at);
    this.#again = undefined;
    this.nextAt = until;
  }

  /**
   * Records how a try ended. Returns the endpoints that have failed, so that the caller replaces their connections.
   * @param {Attempt} one @param {Outcome} outcome @param {boolean} mayHaveEffect whether this try may have been applied
   * @param {number} retryAfterMs @param {number} now @returns {number[]}
   */
  ended(one, outcome, mayHaveEffect, retryAfterMs, now) {
    this.open.splice(this.open.indexOf(one), 1);
    if (outcome === "served") return this.#servedBy(one, now);
    this.#mayHaveEffect ||= mayHaveEffect;
    this.#note(one, outcome, now);
    const untrusted = this.#untrusted;
    const hasFailed = outcome === "broken" || outcome === "untrusted" || outcome === "busy";
    if (this.#plan.hasFallback && (this.#isRefused || (hasFailed && !this.open.length))) {
      this.#isOver = true;
    } else if (this.#isRefused) {
      // One try was refused, but a slow endpoint may still serve the call. So wait for the tries that began before the
      // refused one. A write waits for all of its tries.
      this.#isOver = !this.open.some((other) => this.#plan.kind === "write" || other.began < one.began);
      this.nextAt = this.#witnessesUntil();
    } else if (outcome === "again") {
      [this.#again, this.nextAt] = [one.at, now];
    } else if (untrusted && !this.open.length && this.#candidates(now).every((at) => untrusted.has(at))) {
      this.#isOver = true;
    } else if (one === this.latest || !this.open.length) {
      this.nextAt = now + this.#pauseMs(outcome, retryAfterMs, now);
    }
    return hasFailed ? [one.at] : [];
  }

  /**
   * Call this after cancelling a try in order to send another one to the same endpoint.
   * @param {Attempt} one @param {boolean} wasSent
   */
  replaced(one, wasSent) {
    this.open.splice(this.open.indexOf(one), 1);
    this.#mayHaveEffect ||= wasSent;
    if (!this.#suspects?.has(one.at)) (this.#suspects ??= new Map()).set(one.at, one);
  }

  /**
   * Call this after cancelling all tries in flight. Returns the endpoints that have failed.
   * @param {boolean} wasSent whether any try may have reached a node @param {number} now
   */
  abandon(wasSent, now) {
    this.#mayHaveEffect ||= wasSent;
    // Report the overdue tries to the router newest first, so that the failure of the current endpoint comes last. That
    // failure makes the router switch endpoints. By then, the router knows which other endpoints to avoid.
    const overdue = this.open.splice(0).reverse().filter((one) => one.overdueAt <= now);
    // Do not report the endpoints as failed. The caller sends fallback requests next, which will detect any failure.
    if (this.#plan.hasFallback) return [];
    for (const one of overdue) this.#blame(one, "slow", now);
    return overdue.map(({ at }) => at);
  }

  /**
   * After one endpoint refuses access, the call asks other endpoints to confirm the refusal. Returns the time at which
   * the call stops waiting for that confirmation. Returns Infinity if there was no refusal, the call is a write, no try
   * is in flight, or a try in flight began before the refusal.
   */
  #witnessesUntil() {
    const { kind } = this.#plan;
    if (kind === "write" || !this.open.length || this.open[0].began < this.#deniedAt) return Infinity;
    const isAwaited = this.open.some(({ at }) => this.#router.hasAccepted(at, kind));
    return Math.max(this.#deniedAt + (isAwaited ? AWAIT_WITNESS_MS : 0), ...this.open.map((one) => one.overdueAt));
  }

  /**
   * Whether the next try would be the call's first hedged request, which is a second try sent while the first is still
   * unanswered. Under overload, the router rate-limits first hedged requests. Later ones are not limited, so that a
   * call does not time out just because two endpoints hang.
   */
  #isFirstHedge() {
    return this.open.length === 1 && !this.#hasFailure &&
      [...(this.#suspects?.values() ?? [])].every((one) => one.began <= this.open[0].began);
  }

  /** @param {Attempt} one @param {Exclude<Outcome, "served">} outcome @param {number} now */
  #note(one, outcome, now) {
    if (outcome === "broken" || outcome === "untrusted") {
      this.#blame(one, "broken", now);
      const isAwaited = this.#router.hasAccepted(one.at, this.#plan.kind) && now < this.#deniedAt + AWAIT_WITNESS_MS;
      if (this.#denying && !isAwaited) (this.#unreachable ??= new Set()).add(one.at);
    }
    const isDenial = outcome === "denied" || outcome === "outside";
    if ((outcome === "busy" || isDenial) && !this.#suspects?.has(one.at)) {
      (this.#suspects ??= new Map()).set(one.at, one);
    }
    if (outcome === "untrusted") (this.#untrusted ??= new Set()).add(one.at);
    if (outcome === "lacks") (this.#lacking ??= new Set()).add(one.at);
    if (outcome === "refused") this.#isRefused = true;
    if (isDenial) {
      const isSecond = this.#denying !== undefined && !this.#denying.has(one.at);
      // A refusal is normally final if this endpoint has accepted the access token before. But after "outside" (the
      // keys lack an allowed prefix), ask a second endpoint. This one may be a replica that can access fewer keys than
      // the client can.
      const needsWitness = outcome === "outside" && !isSecond && this.#router.hasAccepted(one.at, this.#plan.kind);
      if (this.#router.denied(one.at, this.#plan.kind, isSecond, now) && !needsWitness) this.#isRefused = true;
      (this.#denying ??= new Set()).add(one.at);
      this.#deniedAt = Math.min(this.#deniedAt, now);
    }
  }

  /** @param {Attempt} winner @param {number} now */
  #servedBy(winner, now) {
    this.#isServed = this.#isOver = true;
    this.#router.accepted(winner.at, this.#plan.kind);
    this.#router.noteReply(winner.at, now);
    const { kind, waitsMs, patienceMs } = this.#plan;
    if (kind === "read" && now > winner.began + waitsMs + patienceMs) this.#router.foundQueue(now);
    if (!this.open.length && !this.#suspects && !this.#hasFailure) return [];
    const overtaken = this.open.filter((one) => one.began < winner.began && one.at !== winner.at);
    for (const one of overtaken) this.#blame(one, "slow", now);
    // Report the endpoints that returned errors to the router as failed. Skip this if the endpoint that finally served
    // the call had returned an error too, because the problem was then probably cluster-wide.
    if (!this.#suspects?.has(winner.at)) this.#suspects?.forEach((one) => this.#blame(one, "error", now));
    if (this.#hasFailure) this.#router.rescued(winner.at, now);
    return overtaken.map(({ at }) => at);
  }

  /** @param {Attempt} one @param {"broken" | "slow" | "error"} how @param {number} now */
  #blame({ at, began }, how, now) {
    this.#hasFailure = true;
    this.#router.failed(at, began, how, now);
  }

  /** @param {number} now */
  #candidates(now) {
    if (!this.#denying || (this.#plan.kind === "write" && this.#mayHaveEffect)) {
      return this.#router.order(now).filter((at) => !this.#denying?.has(at));
    }
    const unwanted = [...this.#denying, ...(this.#unreachable ?? []), ...this.open.map(({ at }) => at)];
    return this.#router.witnesses(this.#plan.kind, now).filter((at) => !unwanted.includes(at));
  }

  /**
   * Returns the delay before the next try. The delay is not shortened to fit the deadline, because a write sent at the
   * last moment would probably time out. The caller would then not know whether the write was applied.
   * @param {Outcome} outcome @param {number} retryAfterMs @param {number} now
   */
  #pauseMs(outcome, retryAfterMs, now) {
    const candidates = this.#candidates(now);
    const isRoundOver = candidates.every((at) => this.#asked.includes(at));
    if (isRoundOver && (this.#lacking || !candidates.length)) return 0;
    if (!isRoundOver && !(outcome === "busy" && ++this.#errors % ERRORS_BEFORE_PAUSE === 0)) return 0;
    return Math.max(Math.min(10 * 2 ** ++this.#pauses, 500) * (0.5 + this.#random() / 2), retryAfterMs);
  }
}

module.exports = { Attempts };

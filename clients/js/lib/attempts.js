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
 * @typedef {"served" | "again" | "broken" | "untrusted" | "busy" | "lacks" | "denied" | "outside" | "refused"}
 *   AttemptOutcome
 *
 * The result of the whole call. "unknown" is the only failure after which a write may have taken effect.
 * @typedef {"served" | "unknown" | "refused" | "lacks" | "unavailable"} CallOutcome
 *
 * @typedef {{endpointId: number, startedAt: number, overdueAt: number}} Attempt
 *
 * @typedef {object} CallPlan
 * @property {"read" | "write" | "open"} kind "open" requests a client id for writes, and is always safe to retry
 * @property {number} deadline
 * @property {number} hedgeDelayMs how long to wait for a try before also asking the next endpoint
 * @property {number} longPollMs how long a node may hold the request
 * @property {boolean} [hasFallback] give up early, to leave the caller time for a fallback such as single reads
 * @property {boolean} [isUrgent] the request is rare and must not wait behind a queue, like a lock's renewal
 */

// A try normally counts as slow after a fifth of the call's timeout. This factor extends that time to half the timeout.
const LONG_HEDGE_FACTOR = 2.5;
// After one endpoint refuses access, the call may ask a second endpoint to confirm the refusal. If the second endpoint
// has served this kind of call before, it may just be restarting, so the call waits this long for its answer.
const CONFIRM_DENIAL_WAIT_MS = 5000;
// Pause after this many "busy" errors. Otherwise a long endpoint list would multiply the load on a struggling cluster.
const ERRORS_BEFORE_PAUSE = 5;
// A call's last round of tries begins `LAST_ROUND_FACTOR * hedgeDelayMs` before the deadline. That is 2.8 s by default.
const LAST_ROUND_FACTOR = 1.4;

class Attempts {
  /** The tries in flight, oldest first. @type {Attempt[]} */
  pending = [];
  nextAttemptAt = -Infinity;
  /** @type {Attempt | undefined} */
  latest;
  #router;
  #plan;
  #random;
  #hedgeDelayMs;
  #isOver = false;
  #isServed = false;
  #isRefused = false;
  #mayHaveEffect = false;
  #hasReportedFailure = false;
  #fallBackAt = Infinity;
  #pauseCount = 0;
  #busyCount = 0;
  /** The endpoints' ids. @type {number[]} */
  #triedThisRound = [];
  /** @type {number | undefined} */
  #retryEndpoint;
  /**
   * For each endpoint, the first try that got a temporary error, was denied access or was replaced.
   * @type {Map<number, Attempt> | undefined}
   */
  #suspectTries;
  /** @type {Set<number> | undefined} */
  #denyingEndpoints;
  #deniedAt = Infinity;
  /**
   * The endpoints that could not be reached when the call asked them to confirm another endpoint's refusal of access.
   * The call does not ask them again, unless the call is a write that may have been applied.
   * @type {Set<number> | undefined}
   */
  #unreachableEndpoints;
  /** @type {Set<number> | undefined} */
  #compactedEndpoints;
  /** @type {Set<number> | undefined} */
  #untrustedEndpoints;

  /** @param {import("./router.js").Router} router @param {CallPlan} plan @param {() => number} random */
  constructor(router, plan, random) {
    this.#router = router;
    this.#plan = plan;
    this.#random = random;
    this.#hedgeDelayMs = plan.hedgeDelayMs;
    this.lastRoundAt = plan.deadline - LAST_ROUND_FACTOR * plan.hedgeDelayMs;
  }

  /** @returns {CallOutcome} */
  get outcome() {
    if (this.#isServed) return "served";
    if (this.#plan.kind === "write" && (this.#mayHaveEffect || this.pending.length)) return "unknown";
    return this.#isRefused || this.#denyingEndpoints ? "refused" : this.#compactedEndpoints ? "lacks" : "unavailable";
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
    return this.#router.rankEndpoints(now).some((endpointId) => !this.#compactedEndpoints?.has(endpointId));
  }

  /**
   * Call this once `nextAttemptAt` is reached. Returns the endpoint to ask, which the caller must pass to
   * `beginAttempt` or `skipEndpoint`. Returns undefined if the call is over or should wait for the tries in flight.
   * @param {number} now
   */
  chooseEndpoint(now) {
    if (!this.#triedThisRound.length) return this.#router.currentEndpoint;
    if (this.#retryEndpoint !== undefined && !this.#router.otherClusterOf(this.#retryEndpoint)) {
      return this.#retryEndpoint;
    }
    const slowAttempt = this.pending.at(-1);
    this.#isOver ||= slowAttempt !== undefined && now >= this.#fallBackAt;
    if (this.#isOver) return undefined;
    const confirmBy = this.#confirmationDeadline();
    if (confirmBy < Infinity && (this.#isRefused || !this.#candidateEndpoints(now).length)) {
      [this.#isOver, this.nextAttemptAt] = [now >= confirmBy, confirmBy];
      return undefined;
    }
    if (slowAttempt && this.#isFirstHedge() && !this.#plan.isUrgent &&
        !this.#router.tryStartHedge(slowAttempt.endpointId, now)) {
      this.nextAttemptAt = now + this.#hedgeDelayMs / 4;
      return undefined;
    }
    const candidates = this.#candidateEndpoints(now);
    const isSlow = this.latest !== undefined && this.pending.includes(this.latest);
    if (isSlow) this.#hedgeDelayMs *= 2 ** (1 / Math.max(candidates.length, 1));
    const next = candidates.find((endpointId) => !this.#triedThisRound.includes(endpointId));
    this.#isOver = next === undefined &&
      (Boolean(this.#compactedEndpoints) || !(candidates.length || this.pending.length));
    this.nextAttemptAt = Infinity;
    if (this.#isOver) return undefined;
    if (next === undefined && candidates.length) this.#triedThisRound = [candidates[0]];
    return next ?? candidates[0];
  }

  /** @param {number} endpointId @param {number} now */
  beginAttempt(endpointId, now) {
    const { kind, hedgeDelayMs, longPollMs, hasFallback, isUrgent } = this.#plan;
    if (hasFallback) {
      // Decide when to give up and let the caller use its fallback, such as single reads instead of a batch. The
      // fallback is expensive, so wait longer for an endpoint that has served this kind of call before. Do not wait
      // longer for other endpoints, because they may be slow only because they have to forward the request.
      const hedgeFactor = this.#router.hasGrantedAccess(endpointId, kind) ? LONG_HEDGE_FACTOR : 1;
      this.#fallBackAt = Math.min(this.#fallBackAt, now + hedgeFactor * hedgeDelayMs);
    }
    const hedgeFactor = !this.latest && !isUrgent && this.#router.isOverloaded(now) ? LONG_HEDGE_FACTOR : 1;
    const overdueAt = now + longPollMs + hedgeFactor * this.#hedgeDelayMs;
    this.nextAttemptAt = Math.min(overdueAt, this.#fallBackAt);
    this.#triedThisRound.push(endpointId);
    this.#retryEndpoint = undefined;
    this.pending.push(this.latest = { endpointId, startedAt: now, overdueAt });
    return this.latest;
  }

  /**
   * Makes the latest try count as slow early enough that two more tries can start before the deadline. The wait grows
   * with each slow try, so the call could otherwise miss an address that recovers late. Does nothing for a long poll,
   * or under overload unless `despiteOverload` is set.
   * @param {Attempt} attempt @param {boolean} despiteOverload @param {number} now
   */
  reserveLastRound(attempt, despiteOverload, now) {
    const { deadline, hedgeDelayMs, longPollMs } = this.#plan;
    const overdueAt = Math.max(this.lastRoundAt, now + hedgeDelayMs / 2);
    if (longPollMs || overdueAt >= Math.min(attempt.overdueAt, deadline - hedgeDelayMs / 4)) return;
    if (despiteOverload || !this.#router.isOverloaded(now)) {
      this.nextAttemptAt = Math.min(this.nextAttemptAt, attempt.overdueAt = overdueAt);
    }
  }

  /**
   * Whether the call is in its last round of tries before the deadline. False for a long poll or under overload.
   * @param {number} now
   */
  isLastRound(now) {
    return now >= this.lastRoundAt && !this.#plan.longPollMs && !this.#router.isOverloaded(now);
  }

  /**
   * Skips this endpoint in the current round, and delays the next try until `until`.
   * @param {number} endpointId @param {number} until
   */
  skipEndpoint(endpointId, until) {
    this.#triedThisRound.push(endpointId);
    this.#retryEndpoint = undefined;
    this.nextAttemptAt = until;
  }

  /**
   * Records how a try ended. Returns the endpoints that have failed, so that the caller replaces their connections.
   * @param {Attempt} attempt @param {AttemptOutcome} outcome
   * @param {boolean} mayHaveEffect whether this try may have been applied
   * @param {number} retryAfterMs @param {number} now @returns {number[]}
   */
  onAttemptEnded(attempt, outcome, mayHaveEffect, retryAfterMs, now) {
    this.pending.splice(this.pending.indexOf(attempt), 1);
    if (outcome === "served") return this.#onServed(attempt, now);
    this.#mayHaveEffect ||= mayHaveEffect;
    this.#recordOutcome(attempt, outcome, now);
    const untrusted = this.#untrustedEndpoints;
    const hasFailed = outcome === "broken" || outcome === "untrusted" || outcome === "busy";
    if (this.#plan.hasFallback && (this.#isRefused || (hasFailed && !this.pending.length))) {
      this.#isOver = true;
    } else if (this.#isRefused) {
      // One try was refused, but a slow endpoint may still serve the call. So wait for the tries that began before the
      // refused one. A write waits for all of its tries.
      this.#isOver = !this.pending.some((other) => this.#plan.kind === "write" || other.startedAt < attempt.startedAt);
      this.nextAttemptAt = this.#confirmationDeadline();
    } else if (outcome === "again") {
      [this.#retryEndpoint, this.nextAttemptAt] = [attempt.endpointId, now];
    } else if (untrusted && !this.pending.length &&
        this.#candidateEndpoints(now).every((endpointId) => untrusted.has(endpointId))) {
      this.#isOver = true;
    } else if (attempt === this.latest || !this.pending.length) {
      this.nextAttemptAt = now + this.#nextPauseMs(outcome, retryAfterMs, now);
    }
    return hasFailed ? [attempt.endpointId] : [];
  }

  /**
   * Call this after cancelling a try in order to send another one to the same endpoint.
   * @param {Attempt} attempt @param {boolean} wasSent
   */
  onAttemptReplaced(attempt, wasSent) {
    this.pending.splice(this.pending.indexOf(attempt), 1);
    this.#mayHaveEffect ||= wasSent;
    if (!this.#suspectTries?.has(attempt.endpointId)) {
      (this.#suspectTries ??= new Map()).set(attempt.endpointId, attempt);
    }
  }

  /**
   * Call this after cancelling all tries in flight. Returns the endpoints that have failed.
   * @param {boolean} wasSent whether any try may have reached a node @param {number} now
   */
  onAllCancelled(wasSent, now) {
    this.#mayHaveEffect ||= wasSent;
    // Report the overdue tries to the router newest first, so that the failure of the current endpoint comes last. That
    // failure makes the router switch endpoints. By then, the router knows which other endpoints to avoid.
    const overdue = this.pending.splice(0).reverse().filter((attempt) => attempt.overdueAt <= now);
    // Do not report the endpoints as failed. The caller sends fallback requests next, which will detect any failure.
    if (this.#plan.hasFallback) return [];
    for (const attempt of overdue) this.#reportFailure(attempt, "slow", now);
    return overdue.map(({ endpointId }) => endpointId);
  }

  /**
   * After one endpoint refuses access, the call asks other endpoints to confirm the refusal. Returns the time at which
   * the call stops waiting for that confirmation. Returns Infinity if there was no refusal, the call is a write, no try
   * is in flight, or a try in flight began before the refusal.
   */
  #confirmationDeadline() {
    const { kind } = this.#plan;
    if (kind === "write" || !this.pending.length || this.pending[0].startedAt < this.#deniedAt) return Infinity;
    const isAwaited = this.pending.some(({ endpointId }) => this.#router.hasGrantedAccess(endpointId, kind));
    return Math.max(this.#deniedAt + (isAwaited ? CONFIRM_DENIAL_WAIT_MS : 0),
      ...this.pending.map((attempt) => attempt.overdueAt));
  }

  /**
   * Whether the next try would be the call's first hedged request, which is a second try sent while the first is still
   * unanswered. Under overload, the router rate-limits first hedged requests. Later ones are not limited, so that a
   * call does not time out just because two endpoints hang.
   */
  #isFirstHedge() {
    return this.pending.length === 1 && !this.#hasReportedFailure &&
      [...(this.#suspectTries?.values() ?? [])].every((attempt) => attempt.startedAt <= this.pending[0].startedAt);
  }

  /** @param {Attempt} attempt @param {Exclude<AttemptOutcome, "served">} outcome @param {number} now */
  #recordOutcome(attempt, outcome, now) {
    if (outcome === "broken" || outcome === "untrusted") {
      this.#reportFailure(attempt, "broken", now);
      const isAwaited = this.#router.hasGrantedAccess(attempt.endpointId, this.#plan.kind) &&
        now < this.#deniedAt + CONFIRM_DENIAL_WAIT_MS;
      if (this.#denyingEndpoints && !isAwaited) (this.#unreachableEndpoints ??= new Set()).add(attempt.endpointId);
    }
    const isDenial = outcome === "denied" || outcome === "outside";
    if ((outcome === "busy" || isDenial) && !this.#suspectTries?.has(attempt.endpointId)) {
      (this.#suspectTries ??= new Map()).set(attempt.endpointId, attempt);
    }
    if (outcome === "untrusted") (this.#untrustedEndpoints ??= new Set()).add(attempt.endpointId);
    if (outcome === "lacks") (this.#compactedEndpoints ??= new Set()).add(attempt.endpointId);
    if (outcome === "refused") this.#isRefused = true;
    if (isDenial) {
      const isConfirmation = this.#denyingEndpoints !== undefined && !this.#denyingEndpoints.has(attempt.endpointId);
      // A refusal is normally final if this endpoint has accepted the access token before. But after "outside" (the
      // keys lack an allowed prefix), ask a second endpoint. This one may be a replica that can access fewer keys than
      // the client can.
      const needsConfirmation = outcome === "outside" && !isConfirmation &&
        this.#router.hasGrantedAccess(attempt.endpointId, this.#plan.kind);
      if (this.#router.onAccessDenied(attempt.endpointId, this.#plan.kind, isConfirmation, now) && !needsConfirmation) {
        this.#isRefused = true;
      }
      (this.#denyingEndpoints ??= new Set()).add(attempt.endpointId);
      this.#deniedAt = Math.min(this.#deniedAt, now);
    }
  }

  /** @param {Attempt} winner @param {number} now */
  #onServed(winner, now) {
    this.#isServed = this.#isOver = true;
    this.#router.onAccessGranted(winner.endpointId, this.#plan.kind);
    this.#router.onCallServed(winner.endpointId, now);
    const { kind, longPollMs, hedgeDelayMs } = this.#plan;
    if (kind === "read" && now > winner.startedAt + longPollMs + hedgeDelayMs) this.#router.recordOverload(now);
    if (!this.pending.length && !this.#suspectTries && !this.#hasReportedFailure) return [];
    const overtaken = this.pending.filter((attempt) =>
      attempt.startedAt < winner.startedAt && attempt.endpointId !== winner.endpointId);
    for (const attempt of overtaken) this.#reportFailure(attempt, "slow", now);
    // Report the endpoints that returned errors to the router as failed. Skip this if the endpoint that finally served
    // the call had returned an error too, because the problem was then probably cluster-wide.
    if (!this.#suspectTries?.has(winner.endpointId)) {
      this.#suspectTries?.forEach((attempt) => this.#reportFailure(attempt, "error", now));
    }
    if (this.#hasReportedFailure) this.#router.onCallRescued(winner.endpointId, now);
    return overtaken.map(({ endpointId }) => endpointId);
  }

  /** @param {Attempt} attempt @param {"broken" | "slow" | "error"} failure @param {number} now */
  #reportFailure({ endpointId, startedAt }, failure, now) {
    this.#hasReportedFailure = true;
    this.#router.onAttemptFailed(endpointId, startedAt, failure, now);
  }

  /** @param {number} now */
  #candidateEndpoints(now) {
    if (!this.#denyingEndpoints || (this.#plan.kind === "write" && this.#mayHaveEffect)) {
      return this.#router.rankEndpoints(now).filter((endpointId) => !this.#denyingEndpoints?.has(endpointId));
    }
    const excluded = [...this.#denyingEndpoints, ...(this.#unreachableEndpoints ?? []),
      ...this.pending.map(({ endpointId }) => endpointId)];
    return this.#router.confirmingEndpoints(this.#plan.kind, now)
      .filter((endpointId) => !excluded.includes(endpointId));
  }

  /**
   * Returns the delay before the next try. The delay is not shortened to fit the deadline, because a write sent at the
   * last moment would probably time out. The caller would then not know whether the write was applied.
   * @param {AttemptOutcome} outcome @param {number} retryAfterMs @param {number} now
   */
  #nextPauseMs(outcome, retryAfterMs, now) {
    const candidates = this.#candidateEndpoints(now);
    const isRoundOver = candidates.every((endpointId) => this.#triedThisRound.includes(endpointId));
    if (isRoundOver && (this.#compactedEndpoints || !candidates.length)) return 0;
    if (!isRoundOver && !(outcome === "busy" && ++this.#busyCount % ERRORS_BEFORE_PAUSE === 0)) return 0;
    return Math.max(Math.min(10 * 2 ** ++this.#pauseCount, 500) * (0.5 + this.#random() / 2), retryAfterMs);
  }
}

module.exports = { Attempts };

"use strict";
// Decides which endpoints get a request, when, and what the call reports. Time and randomness are inputs.

/**
 * How a try has ended:
 * - "served": with a success, or an error from the log, which is the outcome of all tries.
 * - "again": the client has learned something from the try, so the same endpoint is asked once more.
 * - "broken": without an answer. "untrusted": the endpoint's certificate was refused.
 * - "busy": with an error that another endpoint, or a later try, may not have.
 * - "lacks": the endpoint no longer has the changes that were asked for.
 * - "denied": the endpoint refuses access. "refused": with any other error.
 * - "outside": the endpoint refuses access to these keys, perhaps because its own access token covers only a prefix.
 * @typedef {"served" | "again" | "broken" | "untrusted" | "busy" | "lacks" | "denied" | "outside" | "refused"} Outcome
 *
 * Only "unknown" says that a write which was not served may have taken effect.
 * @typedef {"served" | "unknown" | "refused" | "lacks" | "unavailable"} Verdict
 *
 * @typedef {{at: number, began: number, overdueAt: number}} Attempt
 *
 * @typedef {object} Plan
 * @property {"read" | "write" | "open"} kind "open" asks for an id for writes, and may be repeated at will
 * @property {number} deadline
 * @property {number} patienceMs after which the next endpoint is asked as well
 * @property {number} waitsMs how long a node may hold the request
 * @property {boolean} [hasFallback] the sender has a fallback, and needs time for the fallback
 * @property {boolean} [isUrgent] the request is rare and must not wait behind a queue, like a lock's renewal
 */

const LONG_PATIENCE = 2.5; // half of the timeout
const AWAIT_WITNESS_MS = 5000; // a witness that has served this kind of call may just be restarting
const ERRORS_BEFORE_PAUSE = 5; // otherwise a long list would multiply the load of a cluster that is in trouble

class Attempts {
  /** The oldest first. @type {Attempt[]} */
  open = [];
  /** When the next endpoint is asked. */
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
  /** In this round. @type {number[]} */
  #asked = [];
  /** @type {number | undefined} */
  #again;
  /** The first try at each endpoint that has answered with an error. @type {Map<number, Attempt> | undefined} */
  #suspects;
  /** The endpoints that have refused access. @type {Set<number> | undefined} */
  #denying;
  #deniedAt = Infinity;
  /** The unreachable endpoints that were given up since access was refused. @type {Set<number> | undefined} */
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

  /** Whether an endpoint may have the changes that other endpoints lack. @param {number} now */
  mayFindChanges(now) {
    return this.#router.order(now).some((at) => !this.#lacking?.has(at));
  }

  /**
   * Is called once `nextAt` has come. Returns the endpoint to ask, for which `begin` or `skip` follows. If no endpoint
   * is returned, the call is over, or waits for its open tries.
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
      // The fallback costs more. But only a reply shows which requests an endpoint serves by itself.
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
   * The endpoint is not asked in this round, and the next endpoint not before `until`.
   * @param {number} at @param {number} until
   */
  skip(at, until) {
    this.#asked.push(at);
    this.#again = undefined;
    this.nextAt = until;
  }

  /**
   * Returns the endpoints that have failed, whose connections are to be renewed.
   * @param {Attempt} one @param {Outcome} outcome @param {boolean} mayHaveEffect of this try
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
      // Otherwise an endpoint that refuses would fail a call which a slow one is about to serve.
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
   * The caller has closed all open tries. Returns the endpoints that have failed.
   * @param {boolean} wasSent whether one of the tries may have arrived @param {number} now
   */
  abandon(wasSent, now) {
    this.#mayHaveEffect ||= wasSent;
    // The newest first, so that the home stays where it is if all are silent.
    const overdue = this.open.splice(0).reverse().filter((one) => one.overdueAt <= now);
    if (this.#plan.hasFallback) return []; // the fallback will show whether an endpoint is to blame
    for (const one of overdue) this.#blame(one, "slow", now);
    return overdue.map(({ at }) => at);
  }

  /** When the open tries are given up, if all tries follow a refusal of access and none can have an effect. */
  #witnessesUntil() {
    const { kind } = this.#plan;
    if (kind === "write" || !this.open.length || this.open[0].began < this.#deniedAt) return Infinity;
    const isAwaited = this.open.some(({ at }) => this.#router.hasAccepted(at, kind));
    return Math.max(this.#deniedAt + (isAwaited ? AWAIT_WITNESS_MS : 0), ...this.open.map((one) => one.overdueAt));
  }

  /**
   * Only the first hedge is charged to the router's budget. Otherwise a call would fail at two endpoints that hang.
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
      // This refusal need not be a revocation, even if the endpoint has served other keys.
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
    const { kind, waitsMs, patienceMs } = this.#plan;
    if (kind === "read" && now > winner.began + waitsMs + patienceMs) this.#router.foundQueue(now);
    if (!this.open.length && !this.#suspects && !this.#hasFailure) return [];
    const overtaken = this.open.filter((one) => one.began < winner.began && one.at !== winner.at);
    for (const one of overtaken) this.#blame(one, "slow", now);
    // If the winner has had an error too, the trouble was the whole cluster's.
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
   * If the pause ends after the deadline, no try follows, because a late try could only leave the outcome unknown.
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

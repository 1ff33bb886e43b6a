"use strict";
// Runs the HTTP requests (tries) of one call. `Attempts` decides where and when to send them.

const { ENDPOINT_FAILURES } = require("./attempts.js");
const { timerDelay } = require("./clock.js");

/**
 * @import { Attempt, AttemptOutcome, Attempts } from "./attempts.js"
 * @import { Endpoint } from "./endpoint.js"
 * @import { EndpointManager } from "./endpoint_manager.js"
 * @import { Request } from "./messages.js"
 * @typedef {import("./connection.js").Response | import("./connection.js").TransportFailure} HttpResult
 *
 * @typedef {{endpointId: number, endpoint: Endpoint, isFallback: boolean}} Target where to send a try
 *
 * @typedef {object} TryState
 * @property {Attempt} attempt
 * @property {Endpoint} endpoint
 * @property {import("./slots.js").Slots} [slots] the endpoint's connection slots, if this try holds one
 * @property {boolean} hadSeenLazyReplica
 * @property {boolean} mustVerifyReply the reply must show that the endpoint belongs to the client's cluster
 * @property {import("./family_fallbacks.js").Dial} dial
 * @property {boolean} isFallback the try runs in parallel with a slow one, and goes to the other IP family
 * @property {HttpResult} [result]
 *
 * @typedef {TryState & import("./connection.js").RequestHandle} Try
 * @typedef {Try & {result: HttpResult}} FinishedTry
 */

// If an address has not accepted a connection after this time, a second try goes to the host's next address. The first
// try stays open, because its address may just be distant, and the next address may be broken.
const NEXT_ADDRESS_DELAY_MS = 250;
const LOOKUP_POLL_MS = 5;

class Tries {
  /** The tries in flight, oldest first. @type {Try[]} */
  pending = [];
  /** @type {(() => void) | undefined} */
  #wake;
  /** The try whose own timeout wakes up `wait`. This saves most calls a separate timer. @type {Try | undefined} */
  #timerTry;
  /** When to check whether the newest try has connected. @type {number | undefined} */
  #dialCheckAt;
  /** The last slow try for which a parallel try to another address was started. @type {Try | undefined} */
  #lastHedgedTry;

  /** @param {EndpointManager} manager @param {Attempts} attempts @param {Request} request */
  constructor(manager, attempts, request) {
    this.manager = manager;
    this.attempts = attempts;
    this.request = request;
  }

  /** Returns where to start a try now, if anywhere. @param {number} now @returns {Target | undefined} */
  chooseTarget(now) {
    const slowTry = this.pending.at(-1);
    if (!slowTry) return this.#chooseNextEndpoint(now);
    const { endpoint, attempt: { endpointId, startedAt, overdueAt } } = slowTry;
    const isDialCheck = this.attempts.nextAttemptAt === this.#dialCheckAt && now < overdueAt;
    if (isDialCheck) {
      const nextStep = this.#checkDial(slowTry, now);
      if (nextStep === "wait") return undefined;
      if (nextStep === "fallback") return { endpointId, endpoint, isFallback: true };
    }
    if (this.manager.shouldAwaitLookup(endpoint, now - startedAt)) {
      this.attempts.nextAttemptAt = now + LOOKUP_POLL_MS;
      return undefined;
    }
    return this.#chooseNextEndpoint(now);
  }

  /** @param {number} now @returns {Target | undefined} */
  #chooseNextEndpoint(now) {
    if (now >= this.manager.nextPollAt) this.manager.pollProbes();
    const endpointId = this.attempts.chooseEndpoint(now);
    if (endpointId === undefined) return undefined;
    const endpoint = this.manager.endpoints.get(endpointId);
    if (!endpoint) { // DNS no longer lists it
      this.attempts.skipEndpoint(endpointId, now);
      return undefined;
    }
    this.#reportOverdueAddresses(now);
    // If an earlier try at this endpoint is still unanswered, its connection may be dead, so use a new connection.
    if (this.pending.some(({ attempt }) => attempt.endpointId === endpointId)) this.#resetConnections([endpointId]);
    return { endpointId, endpoint, isFallback: false };
  }

  /**
   * Decides what to do about a try that may be slow to connect.
   * @param {Try} slowTry @param {number} now @returns {"wait" | "fallback" | "nextEndpoint"}
   */
  #checkDial(slowTry, now) {
    const { endpoint, attempt, dial } = slowTry;
    this.attempts.nextAttemptAt = attempt.overdueAt;
    // Near the deadline, a call with several endpoints may never return to try this one's other IP family.
    const isLastChance = !this.#hasOneEndpoint && this.attempts.isLastRound(now);
    if (!dial.isConnecting && !isLastChance) return "wait";
    if (!endpoint.resolver.addresses.length) { // the name is being looked up
      this.#scheduleDialCheck(slowTry, now);
      return "wait";
    }
    const hasOtherMachine = this.#hasOtherMachine(slowTry);
    const prefersOtherMachine = hasOtherMachine && this.#lastHedgedTry === slowTry;
    if (!prefersOtherMachine && this.#hasFreeAddress(slowTry, now)) {
      this.#lastHedgedTry = slowTry;
      return "fallback";
    }
    if (hasOtherMachine && dial.isConnecting) return "nextEndpoint";
    if (!dial.address()) this.#scheduleDialCheck(slowTry, now);
    return "wait";
  }

  /** Returns the addresses of the tries in flight that are not overdue yet. @param {number} now */
  takenAddresses(now) {
    return this.pending.filter(({ attempt }) => now < attempt.overdueAt).map(({ dial }) => dial.address());
  }

  /**
   * Starts a try. If `needsClusterCheck` is set, the try first checks that the endpoint belongs to the client's
   * cluster.
   * @param {Try} newTry @param {Request} request
   * @param {Record<string, string>} headers @param {boolean} needsClusterCheck
   */
  start(newTry, request, headers, needsClusterCheck) {
    const { attempt, endpoint, dial } = newTry;
    const slowTry = newTry.isFallback ? this.pending.at(-1) : undefined;
    if (slowTry) {
      // A fallback inherits the slow try's time limit, so that it does not delay the next endpoint.
      attempt.overdueAt = slowTry.attempt.overdueAt;
      this.attempts.nextAttemptAt = attempt.overdueAt;
    }
    this.pending.push(newTry);
    const hasOtherFamily = endpoint.resolver.fallbacks.hasFallback(endpoint.address);
    this.attempts.reserveLastRound(attempt, hasOtherFamily, attempt.startedAt);

    this.#timerTry = needsClusterCheck ? undefined : newTry;
    newTry.onTimeout = () => {
      if (this.#timerTry !== newTry) return;
      this.#timerTry = undefined;
      this.#wake?.();
    };
    const overdueMs = Math.round(attempt.overdueAt - attempt.startedAt);
    const response = needsClusterCheck ? this.#sendAfterClusterCheck(newTry, request, headers, overdueMs)
      : endpoint.exchange(request, headers, overdueMs, newTry);
    if (dial.isConnecting && !endpoint.resolver.isIpLiteral) {
      // A fallback does not postpone the turn of another machine.
      const timedTry = slowTry && this.#hasOtherMachine(slowTry) ? slowTry : newTry;
      this.#scheduleDialCheck(newTry, timedTry.attempt.startedAt);
    }
    response.then((result) => {
      newTry.result = result;
      if (this.pending.includes(newTry)) this.#wake?.();
    });
  }

  /**
   * Waits until a try ends, the time `until` is reached, or the request is aborted.
   * @param {number} until @returns {Promise<void>}
   */
  wait(until) {
    return new Promise((resolve) => {
      if (this.pending.some((pendingTry) => pendingTry.result)) return resolve(undefined);
      this.#wake = resolve;
      if (this.#timerTry?.attempt.overdueAt === until) return;
      this.#timerTry = undefined;
      const { signal, inBackground } = this.request;
      const finish = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", finish);
        resolve(undefined);
      };
      this.#wake = finish;
      const timer = setTimeout(finish, timerDelay(until - performance.now()));
      if (inBackground) timer.unref();
      signal?.addEventListener("abort", finish);
    });
  }

  /** Removes and returns a finished try, if there is one. */
  takeFinished() {
    const index = this.pending.findIndex((pendingTry) => pendingTry.result);
    if (index < 0) return undefined;
    const finished = this.pending.splice(index, 1)[0];
    if (this.#timerTry === finished) this.#timerTry = undefined;
    finished.slots?.release();
    return /** @type {FinishedTry} */ (finished);
  }

  /** @param {Try} servedTry */
  onTryServed({ attempt, endpoint }) {
    this.#hangDetectorOf(endpoint).reset(performance.now());
    endpoint.resolver.fallbacks.onCallServed();
    for (const other of this.pending) {
      if (other.dial.isConnecting && other.attempt.startedAt < attempt.startedAt) this.#reportAddressFailure(other);
    }
    this.#resetConnections(
      this.manager.updateRouter((now) => this.attempts.onAttemptEnded(attempt, "served", true, 0, now)));
  }

  /** @param {Try} failedTry @param {import("./call.js").Failure} failure @param {number} retryAfterMs */
  onTryFailed(failedTry, { outcome, mayHaveEffect }, retryAfterMs) {
    const { attempt, endpoint, isFallback } = failedTry;
    const now = performance.now();
    this.#hangDetectorOf(endpoint).reset(now);
    const slowTry = this.pending.at(-1);
    const mayStillAnswer = slowTry !== undefined && now < slowTry.attempt.overdueAt;
    if (isFallback && mayStillAnswer && this.#isFaultOfAddress(outcome, retryAfterMs)) {
      // Only the fallback address has failed. Do not blame the endpoint while its first address may still answer.
      this.attempts.onAttemptEnded(attempt, "again", mayHaveEffect, 0, now);
      this.attempts.skipEndpoint(attempt.endpointId, now);
      // If an earlier endpoint has not answered either, the network probably drops the first IP family. Then ask the
      // next endpoint at once.
      const isFirstHere = this.pending.find((other) => other.endpoint === endpoint) === slowTry;
      const isEarlierEndpointSilent = isFirstHere && this.pending[0] !== slowTry;
      if (!isEarlierEndpointSilent) this.#scheduleDialCheck(slowTry, now);
      return;
    }
    if (ENDPOINT_FAILURES.includes(outcome)) this.#reportAddressFailure(failedTry);
    this.#resetConnections(this.manager.updateRouter((endedAt) =>
      this.attempts.onAttemptEnded(attempt, outcome, mayHaveEffect, retryAfterMs, endedAt)));
  }

  /** Whether only the address may be to blame. @param {AttemptOutcome} outcome @param {number} retryAfterMs */
  #isFaultOfAddress(outcome, retryAfterMs) {
    if (outcome === "busy") return this.#hasOneEndpoint && !retryAfterMs;
    return outcome === "broken";
  }

  /** Cancels all tries, and reports the overdue ones as failed unless the request has a fallback. */
  giveUp() {
    this.#reportOverdueAddresses(performance.now());
    const wasSent = this.cancelAll();
    this.#resetConnections(this.manager.updateRouter((now) => this.attempts.abandonPending(wasSent, now)));
  }

  /**
   * Leaves an endpoint that hangs, even if the application aborts each call before its try is overdue.
   * @param {number} hedgeDelayMs
   */
  onCallAborted(hedgeDelayMs) {
    for (const pendingTry of this.pending.toReversed()) {
      const { endpoint, attempt: { endpointId, startedAt } } = pendingTry;
      const hangDetector = this.#hangDetectorOf(endpoint);
      const isHung = hangDetector.addAbortedTry(startedAt, hedgeDelayMs, performance.now());
      if (isHung || hangDetector.isSuspicious(hedgeDelayMs)) {
        this.manager.updateRouter((now) => this.manager.router.onHangSuspected(now));
      }
      if (!isHung) continue;
      this.manager.updateRouter((now) => this.manager.router.onHangDetected(endpointId, startedAt, now));
      this.#reportAddressFailure(pendingTry);
      this.#resetConnections([endpointId]);
    }
  }

  /** @param {Endpoint} endpoint */
  #hangDetectorOf({ hangDetectors }) {
    const isForWrite = this.request.isWrite || this.request.isRegistration;
    return hangDetectors[isForWrite ? 1 : 0];
  }

  /** Cancels all tries in flight. Returns whether any of them may have reached a node. */
  cancelAll() {
    let wasSent = false;
    while (this.pending.length) {
      const newest = /** @type {Try} */ (this.pending.pop());
      const mayHaveArrived = newest.cancel?.() ?? true;
      wasSent ||= mayHaveArrived;
      newest.slots?.release();
    }
    this.#timerTry = undefined;
    return wasSent;
  }

  /** @param {number} now */
  #reportOverdueAddresses(now) {
    for (const pendingTry of this.pending) {
      if (now >= pendingTry.attempt.overdueAt) this.#reportAddressFailure(pendingTry);
    }
  }

  /** @param {Try} failedTry */
  #reportAddressFailure({ endpoint, attempt, dial }) {
    if (dial.countsTowardSwitch) this.manager.recordAddressFailure(endpoint, attempt.startedAt);
  }

  /** @param {Try} slowTry @param {number} now */
  #scheduleDialCheck({ attempt: { startedAt, overdueAt } }, now) {
    const pauseMs = Math.min(NEXT_ADDRESS_DELAY_MS, (overdueAt - startedAt) / 2); // leave time for the other IP family
    this.#dialCheckAt = Math.min(overdueAt, now + pauseMs);
    this.attempts.nextAttemptAt = this.#dialCheckAt;
  }

  get #hasOneEndpoint() {
    return this.manager.endpoints.size === 1;
  }

  /**
   * Whether the host name has more addresses than the call has tries in flight, not counting fallbacks.
   * @param {Try} slowTry
   */
  #hasOtherMachine({ endpoint }) {
    return this.pending.filter((pendingTry) => !pendingTry.isFallback).length < endpoint.resolver.addresses.length;
  }

  /**
   * Whether the endpoint has an address that is unused, or used only by overdue tries.
   * @param {Try} slowTry @param {number} now
   */
  #hasFreeAddress({ endpoint: { resolver, address }, attempt, dial }, now) {
    if (!dial.address() || !this.manager.endpoints.has(attempt.endpointId)) return false;
    const taken = this.takenAddresses(now);
    return resolver.fallbacks.addressesToTry(address ?? resolver.addresses[0])
      .some((candidate) => !taken.includes(candidate.address));
  }

  /** @param {number[]} endpointIds */
  #resetConnections(endpointIds) {
    for (const endpointId of endpointIds) {
      this.manager.resetConnections(endpointId, Boolean(this.request.isWrite));
    }
  }

  /**
   * Asks /readyz first, and sends the request unless the endpoint reports that it belongs to another cluster.
   * @param {Try} pendingTry @param {Request} request @param {Record<string, string>} headers @param {number} overdueMs
   * @returns {Promise<HttpResult>}
   */
  async #sendAfterClusterCheck(pendingTry, request, headers, overdueMs) {
    const { attempt, endpoint, dial, onTimeout } = pendingTry;
    const { signal, inBackground } = request;
    const { switchCount } = endpoint.resolver.fallbacks;
    /** @type {import("./connection.js").RequestHandle} */
    const checkHandle = { onTimeout, dial };
    pendingTry.cancel = () => {
      checkHandle.cancel?.();
      return false; // the request itself has not been sent
    };
    const throwIfEnded = () => {
      if (!this.pending.includes(pendingTry) || signal?.aborted) throw new Error("the call has ended");
    };
    /** @param {string} target @param {Record<string, string>} checkHeaders */
    const get = (target, checkHeaders) => {
      throwIfEnded();
      return endpoint.exchange({ method: "GET", target, signal, inBackground }, checkHeaders, overdueMs, checkHandle);
    };
    try {
      const { Authorization } = headers;
      const failure = await this.manager.checkCluster(attempt.endpointId, get, Authorization ? { Authorization } : {});
      if (failure) return failure;
      endpoint.checkedSwitchCount = switchCount;
      throwIfEnded();
      return endpoint.exchange(request, headers, overdueMs, pendingTry);
    } catch (cause) {
      const error = /** @type {Error} */ (cause);
      return { error, wasSent: false, shouldReconnect: false, timedOut: false, isUntrusted: false };
    }
  }
}

module.exports = { Tries };

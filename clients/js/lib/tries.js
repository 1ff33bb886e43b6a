"use strict";
// Runs the HTTP requests (tries) of one call. `Attempts` decides where and when to send them.

/**
 * @typedef {import("./connection.js").Response | import("./connection.js").TransportFailure} HttpResult
 * @typedef {import("./caller.js").Request} Request
 * @typedef {import("./endpoint.js").Endpoint} Endpoint
 *
 * @typedef {object} TryState
 * @property {import("./attempts.js").Attempt} attempt
 * @property {Endpoint} endpoint
 * @property {import("./slots.js").Slots} [slots] the endpoint's connection slots, if this try holds one
 * @property {boolean} hadSeenLazyReplica
 * @property {boolean} mustVerifyReply the reply must show that the endpoint belongs to the client's cluster
 * @property {import("./family_fallbacks.js").Dial} dial
 * @property {boolean} isFallback the try runs in parallel with a slow one, and goes to the other IP family
 * @property {HttpResult} [result]
 *
 * @typedef {TryState & import("./connection.js").RequestHandle} Try
 */

// If an address has not accepted a connection after this time, a second try goes to the host's next address. The first
// try stays open, because its address may just be distant, and the next address may be broken.
const NEXT_ADDRESS_DELAY_MS = 250;

class Tries {
  /** The tries in flight, oldest first. @type {Try[]} */
  pending = [];
  #endpointManager;
  #attempts;
  #request;
  /** @type {(() => void) | undefined} */
  #wake;
  /**
   * The try whose own timeout wakes up `wait`. This saves most calls a separate timer.
   * @type {Try | undefined}
   */
  #timerTry;
  #dialCheckAt = NaN;
  /** The last slow try for which a parallel try to another address was started. @type {Try | undefined} */
  #lastHedgedTry;

  /**
   * @param {import("./endpoint_manager.js").EndpointManager} endpointManager
   * @param {import("./attempts.js").Attempts} attempts
   * @param {Request} request
   */
  constructor(endpointManager, attempts, request) {
    this.#endpointManager = endpointManager;
    this.#attempts = attempts;
    this.#request = request;
  }

  /**
   * Returns the endpoint to ask now, if any.
   * @param {number} now @returns {{endpointId: number, isFallback: boolean} | undefined}
   */
  chooseEndpoint(now) {
    const slowTry = this.pending.at(-1);
    if (slowTry && this.#attempts.nextAttemptAt === this.#dialCheckAt && now < slowTry.attempt.overdueAt) {
      const { endpoint: { resolver }, attempt: { endpointId, overdueAt }, dial } = slowTry;
      this.#attempts.nextAttemptAt = overdueAt;
      // If the slow try has connected, keep waiting for it. The exception is near the deadline with several endpoints:
      // this may be the last chance to try this endpoint's other IP family.
      if (!dial.isConnecting && (this.#hasOneEndpoint || !this.#attempts.isLastRound(now))) return undefined;
      if (!resolver.addresses.length) return void this.#scheduleDialCheck(slowTry, now);
      const hasOtherMachine = this.#hasOtherMachine(slowTry);
      if (this.#hasFreeAddress(slowTry, now) && !(hasOtherMachine && this.#lastHedgedTry === slowTry)) {
        this.#lastHedgedTry = slowTry;
        return { endpointId, isFallback: true };
      }
      if (!hasOtherMachine || !dial.isConnecting) {
        return dial.address() ? undefined : void this.#scheduleDialCheck(slowTry, now);
      }
    }
    if (slowTry && this.#endpointManager.shouldAwaitLookup(slowTry.endpoint, now - slowTry.attempt.startedAt)) {
      return void (this.#attempts.nextAttemptAt = now + 5);
    }
    if (now >= this.#endpointManager.nextPollAt) this.#endpointManager.pollProbes();
    const endpointId = this.#attempts.chooseEndpoint(now);
    if (endpointId === undefined) return undefined;
    if (!this.#endpointManager.endpoints.has(endpointId)) return void this.#attempts.skipEndpoint(endpointId, now);
    this.#reportOverdueAddresses(now);
    // If an earlier try at this endpoint is still unanswered, its connection may be dead, so use a new connection.
    if (this.pending.some((pendingTry) => pendingTry.attempt.endpointId === endpointId)) {
      this.#resetConnections([endpointId]);
    }
    return { endpointId, isFallback: false };
  }

  /** Returns the addresses of the tries in flight that are not overdue yet. @param {number} now */
  takenAddresses(now) {
    return this.pending.filter(({ attempt }) => now < attempt.overdueAt).map(({ dial }) => dial.address());
  }

  /**
   * Waits for a free connection slot at the endpoint. Returns true if the call got a slot, and false after a
   * timeout or abort. Returns undefined if the caller should choose an endpoint again.
   * @param {number} endpointId @param {number} timeoutMs @param {number} deadline
   */
  async acquireSlot(endpointId, timeoutMs, deadline) {
    const [{ router, endpoints }, endpoint, now] =
      [this.#endpointManager, this.#endpointManager.endpointById(endpointId), performance.now()];
    const triesHere = this.pending.filter((pendingTry) => pendingTry.endpoint === endpoint);
    const slotHolders = triesHere.flatMap((pendingTry, index) => (pendingTry.slots ? [index] : []));
    const oldest = triesHere.slice(0, slotHolders[1]); // a try and its fallbacks share one slot
    const replaceableAt = oldest.length ? this.#replaceableAt(oldest, timeoutMs) : now;
    if (now < replaceableAt) {
      return void this.#attempts.skipEndpoint(endpointId, Math.min(now + timeoutMs / 5, replaceableAt));
    }
    if (slotHolders.length) { // take over the oldest try's slot, and keep the call's other tries open
      for (const pendingTry of oldest) {
        this.pending.splice(this.pending.indexOf(pendingTry), 1);
        this.#attempts.onAttemptReplaced(pendingTry.attempt, pendingTry.cancel?.() ?? true);
      }
      return true;
    }
    // Stop waiting for a slot shortly before the deadline. A write sent at the last moment would probably time out, and
    // the caller would not know whether the write was applied.
    const hasSlot = endpoint.slots.take(this.#request, deadline - now - timeoutMs / 10, Boolean(this.#attempts.latest));
    this.giveUp(); // cancel this call's earlier tries, because they hold slots too
    const kindIndex = Number(Boolean(this.#request.isWrite));
    const [failuresBefore, wasCurrent] = [endpoint.failureCounts[kindIndex], router.currentEndpoint === endpointId];
    if (!(await hasSlot)) return false;
    // If the endpoint failed during the wait, choose another one. Otherwise each waiting call would time out there.
    const hasFailed = failuresBefore !== endpoint.failureCounts[kindIndex] && endpoints.size > 1;
    const wasLeft = (wasCurrent && router.currentEndpoint !== endpointId) || router.otherClusterOf(endpointId);
    if (!hasFailed && !wasLeft && !this.#request.signal?.aborted) return true;
    endpoint.slots.release();
    return void this.#attempts.skipEndpoint(endpointId, now);
  }

  /**
   * Returns when these tries may be cancelled to free their connection slot. The node may just be distant or slow, so
   * connecting and answering each get up to half of the timeout.
   * @param {Try[]} tries @param {number} timeoutMs
   */
  #replaceableAt(tries, timeoutMs) {
    const sendTimes = tries.filter(({ dial }) => !dial.isConnecting)
      .map(({ attempt, dial }) => Math.max(attempt.startedAt, dial.connectedAt));
    if (sendTimes.length) return Math.min(...sendTimes) + timeoutMs / 2;
    return Math.min(tries[0].attempt.startedAt + timeoutMs / 2, this.#attempts.lastRoundAt);
  }

  /**
   * Starts a try. If `needsClusterCheck` is set, the try first checks that the endpoint belongs to the client's
   * cluster.
   * @param {Try} pendingTry @param {Request} request
   * @param {Record<string, string>} headers @param {boolean} needsClusterCheck
   */
  start(pendingTry, request, headers, needsClusterCheck) {
    // A try at the other IP family inherits the slow try's time limit, so that it does not delay the next endpoint.
    const slowTry = pendingTry.isFallback && this.pending.at(-1);
    if (slowTry) pendingTry.attempt.overdueAt = this.#attempts.nextAttemptAt = slowTry.attempt.overdueAt;
    this.pending.push(pendingTry);
    this.#timerTry = needsClusterCheck ? undefined : pendingTry;
    pendingTry.onTimeout = () => {
      if (this.#timerTry !== pendingTry) return;
      this.#timerTry = undefined;
      this.#wake?.();
    };
    const { attempt, endpoint: { resolver, address } } = pendingTry;
    this.#attempts.reserveLastRound(attempt, resolver.fallbacks.hasFallback(address), attempt.startedAt);
    const overdueMs = Math.round(attempt.overdueAt - attempt.startedAt);
    const response = needsClusterCheck ? this.#sendAfterClusterCheck(pendingTry, request, headers, overdueMs)
      : pendingTry.endpoint.exchange(request, headers, overdueMs, pendingTry);
    if (pendingTry.dial.isConnecting && !resolver.isIpLiteral) {
      this.#scheduleDialCheck(pendingTry,
        (slowTry && this.#hasOtherMachine(slowTry) ? slowTry : pendingTry).attempt.startedAt);
    }
    response.then((result) => {
      pendingTry.result = result;
      if (this.pending.includes(pendingTry)) this.#wake?.();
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
      const { signal, inBackground } = this.#request;
      const finish = this.#wake = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", finish);
        resolve(undefined);
      };
      const timer = setTimeout(finish, Math.max(until - performance.now(), 0));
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
    return /** @type {Try & {result: HttpResult}} */ (finished);
  }

  /**
   * @param {Try} finishedTry @param {import("./attempts.js").AttemptOutcome} outcome @param {boolean} mayHaveEffect
   * @param {number} retryAfterMs
   */
  onTryEnded(finishedTry, outcome, mayHaveEffect, retryAfterMs) {
    const { attempt, endpoint } = finishedTry;
    const attempts = this.#attempts;
    const slowTry = this.pending.at(-1);
    this.#hangDetectorOf(endpoint).reset(performance.now());
    if (outcome === "served") {
      endpoint.resolver.fallbacks.onCallServed();
      for (const other of this.pending) {
        if (other.dial.isConnecting && other.attempt.startedAt < attempt.startedAt) this.#reportAddressFailure(other);
      }
    } else if (finishedTry.isFallback && slowTry && performance.now() < slowTry.attempt.overdueAt &&
        (outcome === "broken" || (outcome === "busy" && this.#hasOneEndpoint && !retryAfterMs))) {
      // Only the fallback address has failed. Do not blame the endpoint while its first address may still answer.
      const now = performance.now();
      attempts.onAttemptEnded(attempt, "again", mayHaveEffect, 0, now);
      attempts.skipEndpoint(attempt.endpointId, now);
      // If an earlier endpoint has not answered either, the network probably drops the first IP family. Then ask the
      // next endpoint at once.
      const isFirstHere = this.pending.find((other) => other.endpoint === endpoint) === slowTry;
      if (!isFirstHere || this.pending[0] === slowTry) this.#scheduleDialCheck(slowTry, now);
      return;
    } else if (["broken", "untrusted", "busy"].includes(outcome)) {
      this.#reportAddressFailure(finishedTry);
    }
    this.#resetConnections(this.#endpointManager.updateRouter((now) =>
      attempts.onAttemptEnded(attempt, outcome, mayHaveEffect, retryAfterMs, now)));
  }

  /** Cancels all tries, and reports the overdue ones as failed unless the request has a fallback. */
  giveUp() {
    this.#reportOverdueAddresses(performance.now());
    const wasSent = this.cancelAll();
    this.#resetConnections(this.#endpointManager.updateRouter((now) => this.#attempts.onAllCancelled(wasSent, now)));
  }

  /**
   * Leaves an endpoint that hangs, even if the application aborts each call before its try is overdue.
   * @param {number} hedgeDelayMs
   */
  onCallAborted(hedgeDelayMs) {
    for (const pendingTry of [...this.pending].reverse()) {
      const { endpoint, attempt: { endpointId, startedAt } } = pendingTry;
      const hangDetector = this.#hangDetectorOf(endpoint);
      const isHung = hangDetector.addAbortedTry(startedAt, hedgeDelayMs, performance.now());
      if (isHung || hangDetector.isSuspicious(hedgeDelayMs)) {
        this.#endpointManager.updateRouter((now) => this.#endpointManager.router.onHangSuspected(now));
      }
      if (!isHung) continue;
      this.#endpointManager.updateRouter((now) =>
        this.#endpointManager.router.onHangDetected(endpointId, startedAt, now));
      this.#reportAddressFailure(pendingTry);
      this.#resetConnections([endpointId]);
    }
  }

  /** @param {Endpoint} endpoint */
  #hangDetectorOf({ hangDetectors }) {
    return hangDetectors[Number(Boolean(this.#request.isWrite || this.#request.isRegistration))];
  }

  /** Cancels all tries in flight. Returns whether any of them may have reached a node. */
  cancelAll() {
    let wasSent = false;
    for (let pendingTry; (pendingTry = this.pending.pop()); pendingTry.slots?.release()) {
      wasSent = (pendingTry.cancel?.() ?? true) || wasSent;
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
    if (dial.countsTowardSwitch) this.#endpointManager.recordAddressFailure(endpoint, attempt.startedAt);
  }

  /** @param {Try} slowTry @param {number} now */
  #scheduleDialCheck({ attempt: { startedAt, overdueAt } }, now) {
    const pauseMs = Math.min(NEXT_ADDRESS_DELAY_MS, (overdueAt - startedAt) / 2); // leave time for the other IP family
    this.#attempts.nextAttemptAt = this.#dialCheckAt = Math.min(overdueAt, now + pauseMs);
  }

  get #hasOneEndpoint() {
    return this.#endpointManager.endpoints.size === 1;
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
    if (!dial.address() || !this.#endpointManager.endpoints.has(attempt.endpointId)) return false;
    const taken = this.takenAddresses(now);
    return resolver.fallbacks.addressesToTry(address ?? resolver.addresses[0])
      .some((candidate) => !taken.includes(candidate.address));
  }

  /** @param {number[]} endpointIds */
  #resetConnections(endpointIds) {
    for (const endpointId of endpointIds) {
      this.#endpointManager.resetConnections(endpointId, Boolean(this.#request.isWrite));
    }
  }

  /**
   * Asks /readyz first, and sends the request unless the endpoint reports that it belongs to another cluster.
   * @param {Try} pendingTry @param {Request} request @param {Record<string, string>} headers @param {number} overdueMs
   * @returns {Promise<HttpResult>}
   */
  async #sendAfterClusterCheck(pendingTry, request, headers, overdueMs) {
    const unsent = { wasSent: false, shouldReconnect: false, timedOut: false, isUntrusted: false };
    /** @type {import("./connection.js").RequestHandle} */
    const checkHandle = { onTimeout: pendingTry.onTimeout, dial: pendingTry.dial };
    pendingTry.cancel = () => (checkHandle.cancel?.(), false);
    const [{ signal, inBackground }, { switchCount }] = [request, pendingTry.endpoint.resolver.fallbacks];
    const { Authorization } = headers;
    /** @param {string} target @param {Record<string, string>} checkHeaders */
    const get = (target, checkHeaders) => {
      if (!this.pending.includes(pendingTry) || signal?.aborted) throw new Error("the call has ended");
      return pendingTry.endpoint.exchange({ method: "GET", target, signal, inBackground }, checkHeaders,
        overdueMs, checkHandle);
    };
    try {
      const failure = await this.#endpointManager.checkCluster(pendingTry.attempt.endpointId, get,
        Authorization ? { Authorization } : {});
      if (failure) return failure;
      pendingTry.endpoint.checkedSwitchCount = switchCount;
      if (!this.pending.includes(pendingTry) || signal?.aborted) throw new Error("the call has ended");
      return pendingTry.endpoint.exchange(request, headers, overdueMs, pendingTry);
    } catch (error) {
      return { ...unsent, error: /** @type {Error} */ (error) };
    }
  }
}

module.exports = { Tries };

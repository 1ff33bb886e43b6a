"use strict";
// Runs the HTTP requests (tries) of one call. `Attempts` decides where and when to send them.

/**
 * @typedef {import("./connection.js").Response | import("./connection.js").Broken} Result
 * @typedef {import("./caller.js").Request} Request
 * @typedef {import("./endpoint.js").Endpoint} Endpoint
 *
 * @typedef {object} Start
 * @property {import("./attempts.js").Attempt} attempt
 * @property {Endpoint} endpoint
 * @property {import("./slots.js").Slots} [slots] the endpoint's connection slots, if this try holds one
 * @property {boolean} wasLazy
 * @property {boolean} isUnchecked the reply must show that the endpoint belongs to the client's cluster
 * @property {import("./fallbacks.js").Dial} dial
 * @property {boolean} isFallback the try runs in parallel with a slow one, and goes to the other IP family
 * @property {Result} [result]
 *
 * @typedef {Start & import("./connection.js").Handle} Try
 */

// If an address has not accepted a connection after this time, a second try goes to the host's next address. The first
// try stays open, because its address may just be distant, and the next address may be broken.
const DIAL_MS = 250;

class Tries {
  /** The tries in flight, oldest first. @type {Try[]} */
  open = [];
  #routing;
  #attempts;
  #request;
  /** @type {(() => void) | undefined} */
  #wake;
  /**
   * The try whose own timeout wakes up `wait`. This saves most calls a separate timer.
   * @type {Try | undefined}
   */
  #timed;
  #dialCheckAt = NaN;
  /** The last slow try for which a parallel try to another address was started. @type {Try | undefined} */
  #backedUp;

  /**
   * @param {import("./routing.js").Routing} routing @param {import("./attempts.js").Attempts} attempts
   * @param {Request} request
   */
  constructor(routing, attempts, request) {
    this.#routing = routing;
    this.#attempts = attempts;
    this.#request = request;
  }

  /**
   * Returns the endpoint to ask now, if any.
   * @param {number} now @returns {{at: number, isFallback: boolean} | undefined}
   */
  choose(now) {
    const slow = this.open.at(-1);
    if (slow && this.#attempts.nextAt === this.#dialCheckAt && now < slow.attempt.overdueAt) {
      const { endpoint: { resolver }, attempt: { at, overdueAt }, dial } = slow;
      this.#attempts.nextAt = overdueAt;
      // If the slow try has connected, keep waiting for it. The exception is near the deadline with several endpoints:
      // this may be the last chance to try this endpoint's other IP family.
      if (!dial.isConnecting && (this.#hasOneEndpoint || !this.#attempts.isLastRound(now))) return undefined;
      if (!resolver.addresses.length) return void this.#checkDialSoon(slow, now);
      const hasOther = this.#hasOtherMachine(slow);
      if (this.#hasFreeAddress(slow, now) && !(hasOther && this.#backedUp === slow)) {
        this.#backedUp = slow;
        return { at, isFallback: true };
      }
      if (!hasOther || !dial.isConnecting) return dial.address() ? undefined : void this.#checkDialSoon(slow, now);
    }
    if (slow && this.#routing.awaitsLookup(slow.endpoint, now - slow.attempt.began)) {
      return void (this.#attempts.nextAt = now + 5);
    }
    if (now >= this.#routing.lookAt) this.#routing.look();
    const at = this.#attempts.choose(now);
    if (at === undefined) return undefined;
    if (!this.#routing.endpoints.has(at)) return void this.#attempts.skip(at, now);
    this.#fallBackIfOverdue(now);
    // If an earlier try at this endpoint is still unanswered, its connection may be dead, so use a new connection.
    if (this.open.some((one) => one.attempt.at === at)) this.#renew([at]);
    return { at, isFallback: false };
  }

  /** Returns the addresses of the tries in flight that are not overdue yet. @param {number} now */
  takenAddresses(now) {
    return this.open.filter(({ attempt }) => now < attempt.overdueAt).map(({ dial }) => dial.address());
  }

  /**
   * Waits for a free connection slot at the endpoint. Returns true if the call got a slot, and false after a
   * timeout or abort. Returns undefined if the caller should choose an endpoint again.
   * @param {number} at @param {number} timeoutMs @param {number} deadline
   */
  async admit(at, timeoutMs, deadline) {
    const [{ router, endpoints }, endpoint, now] = [this.#routing, this.#routing.endpoint(at), performance.now()];
    const own = this.open.filter((one) => one.endpoint === endpoint);
    const holders = own.flatMap((one, place) => (one.slots ? [place] : []));
    const oldest = own.slice(0, holders[1]); // a try and its fallbacks share one slot
    const until = oldest.length ? this.#replaceableAt(oldest, timeoutMs) : now;
    if (now < until) return void this.#attempts.skip(at, Math.min(now + timeoutMs / 5, until));
    if (holders.length) { // take over the oldest try's slot, and keep the call's other tries open
      for (const one of oldest) {
        this.open.splice(this.open.indexOf(one), 1);
        this.#attempts.replaced(one.attempt, one.cancel?.() ?? true);
      }
      return true;
    }
    // Stop waiting for a slot shortly before the deadline. A write sent at the last moment would probably time out, and
    // the caller would not know whether the write was applied.
    const hasSlot = endpoint.slots.take(this.#request, deadline - now - timeoutMs / 10, Boolean(this.#attempts.latest));
    this.giveUp(); // cancel this call's earlier tries, because they hold slots too
    const kind = Number(Boolean(this.#request.writes));
    const [failures, wasHome] = [endpoint.failures[kind], router.home === at];
    if (!(await hasSlot)) return false;
    // If the endpoint failed during the wait, choose another one. Otherwise each waiting call would time out there.
    const hasFailed = failures !== endpoint.failures[kind] && endpoints.size > 1;
    const isLeft = (wasHome && router.home !== at) || router.foreign(at);
    if (!hasFailed && !isLeft && !this.#request.signal?.aborted) return true;
    endpoint.slots.release();
    return void this.#attempts.skip(at, now);
  }

  /**
   * Returns when these tries may be cancelled to free their connection slot. The node may just be distant or slow, so
   * connecting and answering each get up to half of the timeout.
   * @param {Try[]} tries @param {number} timeoutMs
   */
  #replaceableAt(tries, timeoutMs) {
    const sentAt = tries.filter(({ dial }) => !dial.isConnecting)
      .map(({ attempt, dial }) => Math.max(attempt.began, dial.connectedAt));
    if (sentAt.length) return Math.min(...sentAt) + timeoutMs / 2;
    return Math.min(tries[0].attempt.began + timeoutMs / 2, this.#attempts.lastRoundAt);
  }

  /**
   * Starts a try. If `needsCheck` is set, the try first checks that the endpoint belongs to the client's cluster.
   * @param {Try} one @param {Request} request
   * @param {Record<string, string>} headers @param {boolean} needsCheck
   */
  start(one, request, headers, needsCheck) {
    // A try at the other IP family inherits the slow try's time limit, so that it does not delay the next endpoint.
    const slow = one.isFallback && this.open.at(-1);
    if (slow) one.attempt.overdueAt = this.#attempts.nextAt = slow.attempt.overdueAt;
    this.open.push(one);
    this.#timed = needsCheck ? undefined : one;
    one.onTimeout = () => {
      if (this.#timed !== one) return;
      this.#timed = undefined;
      this.#wake?.();
    };
    const { attempt, endpoint: { resolver, address } } = one;
    this.#attempts.keepLastRound(attempt, resolver.fallbacks.hasFallback(address), attempt.began);
    const overdueMs = Math.round(attempt.overdueAt - attempt.began);
    const exchange = needsCheck ? this.#checked(one, request, headers, overdueMs)
      : one.endpoint.exchange(request, headers, overdueMs, one);
    if (one.dial.isConnecting && !resolver.isLiteral) {
      this.#checkDialSoon(one, (slow && this.#hasOtherMachine(slow) ? slow : one).attempt.began);
    }
    exchange.then((result) => {
      one.result = result;
      if (this.open.includes(one)) this.#wake?.();
    });
  }

  /**
   * Waits until a try ends, the time `until` is reached, or the request is aborted.
   * @param {number} until @returns {Promise<void>}
   */
  wait(until) {
    return new Promise((resolve) => {
      if (this.open.some((one) => one.result)) return resolve(undefined);
      this.#wake = resolve;
      if (this.#timed?.attempt.overdueAt === until) return;
      this.#timed = undefined;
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
  take() {
    const index = this.open.findIndex((one) => one.result);
    if (index < 0) return undefined;
    const ended = this.open.splice(index, 1)[0];
    if (this.#timed === ended) this.#timed = undefined;
    ended.slots?.release();
    return /** @type {Try & {result: Result}} */ (ended);
  }

  /**
   * @param {Try} one @param {import("./attempts.js").Outcome} outcome @param {boolean} mayHaveEffect
   * @param {number} retryAfterMs
   */
  ended(one, outcome, mayHaveEffect, retryAfterMs) {
    const { attempt, endpoint } = one;
    const attempts = this.#attempts;
    const slow = this.open.at(-1);
    this.#silenceOf(endpoint).end(performance.now());
    if (outcome === "served") {
      endpoint.resolver.fallbacks.served();
      for (const other of this.open) {
        if (other.dial.isConnecting && other.attempt.began < attempt.began) this.#fallBack(other);
      }
    } else if (one.isFallback && slow && performance.now() < slow.attempt.overdueAt &&
        (outcome === "broken" || (outcome === "busy" && this.#hasOneEndpoint && !retryAfterMs))) {
      // Only the fallback address has failed. Do not blame the endpoint while its first address may still answer.
      const now = performance.now();
      attempts.ended(attempt, "again", mayHaveEffect, 0, now);
      attempts.skip(attempt.at, now);
      // If an earlier endpoint has not answered either, the network probably drops the first IP family. Then ask the
      // next endpoint at once.
      const isFirstHere = this.open.find((other) => other.endpoint === endpoint) === slow;
      if (!isFirstHere || this.open[0] === slow) this.#checkDialSoon(slow, now);
      return;
    } else if (["broken", "untrusted", "busy"].includes(outcome)) {
      this.#fallBack(one);
    }
    this.#renew(this.#routing.change((now) => attempts.ended(attempt, outcome, mayHaveEffect, retryAfterMs, now)));
  }

  /** Cancels all tries, and reports the overdue ones as failed unless the request has a fallback. */
  giveUp() {
    this.#fallBackIfOverdue(performance.now());
    const wasSent = this.close();
    this.#renew(this.#routing.change((now) => this.#attempts.abandon(wasSent, now)));
  }

  /**
   * Leaves an endpoint that hangs, even if the application aborts each call before its try is overdue.
   * @param {number} patienceMs
   */
  noteAbort(patienceMs) {
    for (const one of [...this.open].reverse()) {
      const { endpoint, attempt: { at, began } } = one;
      const silence = this.#silenceOf(endpoint);
      const isHung = silence.add(began, patienceMs, performance.now());
      if (isHung || silence.isSuspicious(patienceMs)) this.#routing.change((now) => this.#routing.router.suspect(now));
      if (!isHung) continue;
      this.#routing.change((now) => this.#routing.router.hung(at, began, now));
      this.#fallBack(one);
      this.#renew([at]);
    }
  }

  /** @param {Endpoint} endpoint */
  #silenceOf({ silences }) {
    return silences[Number(Boolean(this.#request.writes || this.#request.opens))];
  }

  /** Cancels all tries in flight. Returns whether any of them may have reached a node. */
  close() {
    let wasSent = false;
    for (let one; (one = this.open.pop()); one.slots?.release()) wasSent = (one.cancel?.() ?? true) || wasSent;
    this.#timed = undefined;
    return wasSent;
  }

  /** @param {number} now */
  #fallBackIfOverdue(now) {
    for (const one of this.open) if (now >= one.attempt.overdueAt) this.#fallBack(one);
  }

  /** @param {Try} failed */
  #fallBack({ endpoint, attempt, dial }) {
    if (dial.counts) this.#routing.fallBack(endpoint, attempt.began);
  }

  /** @param {Try} slow @param {number} now */
  #checkDialSoon({ attempt: { began, overdueAt } }, now) {
    const pauseMs = Math.min(DIAL_MS, (overdueAt - began) / 2); // leave time for the other IP family
    this.#attempts.nextAt = this.#dialCheckAt = Math.min(overdueAt, now + pauseMs);
  }

  get #hasOneEndpoint() {
    return this.#routing.endpoints.size === 1;
  }

  /**
   * Whether the host name has more addresses than the call has tries in flight, not counting fallbacks.
   * @param {Try} slow
   */
  #hasOtherMachine({ endpoint }) {
    return this.open.filter((one) => !one.isFallback).length < endpoint.resolver.addresses.length;
  }

  /**
   * Whether the endpoint has an address that is unused, or used only by overdue tries.
   * @param {Try} slow @param {number} now
   */
  #hasFreeAddress({ endpoint: { resolver, address }, attempt, dial }, now) {
    if (!dial.address() || !this.#routing.endpoints.has(attempt.at)) return false;
    const taken = this.takenAddresses(now);
    return resolver.fallbacks.candidates(address ?? resolver.addresses[0]).some((one) => !taken.includes(one.address));
  }

  /** @param {number[]} failed */
  #renew(failed) {
    for (const at of failed) this.#routing.renew(at, Boolean(this.#request.writes));
  }

  /**
   * Asks /readyz first, and sends the request unless the endpoint reports that it belongs to another cluster.
   * @param {Try} one @param {Request} request @param {Record<string, string>} headers @param {number} overdueMs
   * @returns {Promise<Result>}
   */
  async #checked(one, request, headers, overdueMs) {
    const unsent = { sent: false, wasKept: false, timedOut: false, untrusted: false };
    /** @type {import("./connection.js").Handle} */
    const check = { onTimeout: one.onTimeout, dial: one.dial };
    one.cancel = () => (check.cancel?.(), false);
    const [{ signal, inBackground }, { turn }] = [request, one.endpoint.resolver.fallbacks];
    const { Authorization } = headers;
    /** @param {string} target @param {Record<string, string>} own */
    const get = (target, own) => {
      if (!this.open.includes(one) || signal?.aborted) throw new Error("the call has ended");
      return one.endpoint.exchange({ method: "GET", target, signal, inBackground }, own, overdueMs, check);
    };
    try {
      const failure = await this.#routing.check(one.attempt.at, get, Authorization ? { Authorization } : {});
      if (failure) return failure;
      one.endpoint.checkedTurn = turn;
      if (!this.open.includes(one) || signal?.aborted) throw new Error("the call has ended");
      return one.endpoint.exchange(request, headers, overdueMs, one);
    } catch (error) {
      return { ...unsent, error: /** @type {Error} */ (error) };
    }
  }
}

module.exports = { Tries };

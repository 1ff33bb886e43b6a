"use strict";
// Which endpoint a client uses. Time and randomness are inputs. docs/internals/clients.md gives the reasons.

/** @typedef {import("../index.js").Route["reason"]} Reason */

const MARGIN_MS = 15; // endpoints whose round trips differ by no more are equally near
const PROBE_EVERY_MS = 2000;
const DRAW_EVERY_MS = 60_000;
const QUIET_AFTER_WRITE_MS = 1000;
const [SAMPLE_EVERY_MS, SAMPLES, MOST] = [100, 20, 12];
const AVOID_FORWARDER_MS = 10_000;
const [MIN_BACKOFF_MS, MAX_BACKOFF_MS, FORGIVE_AFTER_MS] = [2000, 32_000, 60_000];

class Backoff {
  until = -Infinity;
  #ms = 0;

  /** @param {number} now */
  begin(now) {
    this.#ms = now < this.until + FORGIVE_AFTER_MS ? Math.min(2 * this.#ms, MAX_BACKOFF_MS) : MIN_BACKOFF_MS;
    this.until = now + this.#ms;
  }
}

class State {
  isProbed = false;
  /** The shortest time of any answer to a probe. */
  unloaded = Infinity;
  /** The last probe was answered, but not with "ready". */
  lags = false;
  forwardsUntil = -Infinity;
  failing = new Backoff();

  /** @param {number} at @param {number} time */
  constructor(at, time) {
    this.at = at;
    /** Of the last two probes, the newer one last; infinite unless it was ready. */
    this.times = [time, time];
  }

  get isReady() {
    return this.times[1] < Infinity;
  }

  get time() {
    return Math.min(...this.times);
  }

  /** @param {number} now */
  isUsable(now) {
    return this.isReady && now >= Math.max(this.forwardsUntil, this.failing.until);
  }
}

/** Unlike a subtraction, it takes two infinite values. @param {number} one @param {number} other */
const compare = (one, other) => Number(one > other) - Number(one < other);

/** @param {State[]} states */
const nearestUnloaded = (states) => states.reduce((best, one) => (one.unloaded < best.unloaded ? one : best)).at;

class Router {
  home = 0;
  /** @type {Reason} */
  reason = "first";
  /** From then on, `sampled` wants the next token read. */
  sampleAt = Infinity;
  wroteAt = -Infinity;
  #isNearest;
  #random;
  #states;
  #drawAt = Infinity;
  #isLazy = false;
  /** At a near endpoint, because the way to the others is congested. */
  #staying = new Backoff();
  /** @type {{ms: number, isForwarded: boolean, isSlow: boolean}[]} */
  #samples = [];

  /** @param {number} count @param {boolean} isNearest @param {() => number} random */
  constructor(count, isNearest, random) {
    this.#isNearest = isNearest && count > 1;
    this.#random = random;
    this.#states = Array.from({ length: count }, (_, at) => new State(at, this.#isNearest ? Infinity : 0));
    this.isSettled = !this.#isNearest;
    this.probesAt = this.#isNearest ? -Infinity : Infinity;
  }

  /** Returns all endpoints, in the order in which a call tries them. @param {number} now */
  order(now) {
    /** @param {State} state */
    const group = (state) => (state.at === this.home ? 0 : state.isUsable(now) ? 1 : 2);
    /** @param {State} state */
    const distance = (state) => (!this.#isNearest ? 0 : state.isUsable(now) ? state.time : state.unloaded);
    return [...this.#states].sort((a, b) => group(a) - group(b) || compare(distance(a), distance(b))).map((s) => s.at);
  }

  /** Returns the endpoints to probe now. A call asks before it takes `home`. @param {number} now */
  due(now) {
    if (now < this.probesAt) return [];
    this.probesAt = now + PROBE_EVERY_MS;
    const all = this.#states.map(({ at }) => at);
    if (!this.#isNearest) return all.slice(0, this.home);
    // The next read may need that write, which the present home has first.
    const isQuiet = now >= Math.min(this.wroteAt + QUIET_AFTER_WRITE_MS, this.#drawAt + DRAW_EVERY_MS);
    if (now >= this.#drawAt && isQuiet && this.#isFree(now) && this.#states[this.home].isReady) {
      this.#planDraw(now);
      this.#choose("spread", now);
    }
    return all;
  }

  /**
   * @param {number} at @param {boolean} isReady @param {number} ms is infinite if there was no answer
   * @param {number} now
   */
  probed(at, isReady, ms, now) {
    if (!this.#isNearest && at >= this.home) return; // it was sent before the client returned
    const [state, time] = [this.#states[at], isReady ? ms : Infinity];
    state.times = [state.isProbed ? state.times[1] : time, time];
    state.isProbed = true;
    state.unloaded = Math.min(state.unloaded, ms);
    state.lags = !isReady && ms < Infinity;
    if (!this.#isNearest) {
      if (!state.isUsable(now)) return;
      this.#move(at, "returned", now);
      for (const later of this.#states.slice(at + 1)) later.times = [0, 0]; // no probe would correct an old failure
    } else if (this.isSettled && this.#isFree(now)) {
      const home = this.#states[this.home].time;
      if (this.#states.some((other) => other.isUsable(now) && Math.max(...other.times) + MARGIN_MS < home)) {
        this.#choose(home < Infinity ? "faster" : "unready", now);
      }
    }
  }

  /** The first call has waited long enough for probes. @param {number} now */
  settle(now) {
    if (this.isSettled) return;
    this.isSettled = true;
    this.sampleAt = now;
    this.#planDraw(now);
    if (!this.#choose("nearest", now)) this.home = nearestUnloaded(this.#states);
    this.reason = "nearest";
  }

  /**
   * A try has failed, or was still without an answer when a later try or the timeout ended its call.
   * @param {number} at @param {number} now
   */
  failed(at, now) {
    const state = this.#states[at];
    if (at === this.home && state.isReady && now >= state.failing.until) state.failing.begin(now);
    Object.assign(state, { times: [Infinity, Infinity], isProbed: true, lags: false });
    if (at === this.home) this.#choose("failed", now);
  }

  /** This endpoint has served a call that another one had failed. @param {number} at @param {number} now */
  rescued(at, now) {
    if (!this.#states[this.home].isReady) this.#move(at, "failed", now);
  }

  /** A lazy replica is there to lag, so only a failure makes the client leave it. @param {number} at */
  foundLazy(at) {
    this.#isLazy ||= at === this.home;
  }

  /**
   * A token read has taken so long, of which the node has waited `waitedMs` for the token.
   * @param {number} at @param {number} ms @param {number} waitedMs @param {boolean} isForwarded @param {number} now
   */
  sampled(at, ms, waitedMs, isForwarded, now) {
    if (at !== this.home || now < this.sampleAt) return;
    this.sampleAt = now + SAMPLE_EVERY_MS;
    if (!this.#isFree(now)) return;
    const home = this.#states[at];
    const isSlow = !isForwarded && ms - waitedMs > 2 * home.unloaded + MARGIN_MS;
    if (this.#samples.push({ ms, isForwarded, isSlow }) < SAMPLES) return;
    const samples = this.#samples.splice(0);
    const forwarded = samples.filter((one) => one.isForwarded).map((one) => one.ms);
    if (forwarded.length >= MOST) {
      const others = this.#states.filter((other) => other !== home && other.isUsable(now));
      if (!others.some((other) => other.time <= Math.min(...forwarded) + MARGIN_MS)) return;
      home.forwardsUntil = now + AVOID_FORWARDER_MS;
      this.#choose("forwards", now);
    } else if (samples.filter((one) => one.isSlow).length >= MOST) {
      const lagging = this.#states.filter((other) => other.unloaded + MARGIN_MS < home.unloaded &&
        now >= other.failing.until && (other.lags || (other.isReady && now < other.forwardsUntil)));
      if (!lagging.length) return;
      this.#move(nearestUnloaded(lagging), "congested", now);
      this.#states[this.home].forwardsUntil = -Infinity;
      this.#staying.begin(now);
    }
  }

  /** @param {number} now */
  #isFree(now) {
    return !this.#isLazy && now >= this.#staying.until;
  }

  /** @param {number} now */
  #planDraw(now) {
    this.#drawAt = now + DRAW_EVERY_MS * (0.75 + this.#random() / 2);
  }

  /** Returns false, and stays, if no endpoint is usable. @param {Reason} reason @param {number} now */
  #choose(reason, now) {
    const usable = this.#states.filter((state) => state.isUsable(now));
    if (!usable.length) return false;
    const fastest = Math.min(...usable.map(({ time }) => time));
    const near = usable.filter(({ time }) => time <= fastest + MARGIN_MS);
    this.#move((this.#isNearest ? near[Math.floor(this.#random() * near.length)] : usable[0]).at, reason, now);
    return true;
  }

  /** @param {number} at @param {Reason} reason @param {number} now */
  #move(at, reason, now) {
    if (at === this.home) return;
    this.home = at;
    this.reason = reason;
    this.#isLazy = false;
    this.#samples = [];
    this.#staying.until = Math.min(this.#staying.until, now);
    if (!this.#isNearest) this.probesAt = at ? now + PROBE_EVERY_MS : Infinity;
  }
}

module.exports = { MARGIN_MS, Router };

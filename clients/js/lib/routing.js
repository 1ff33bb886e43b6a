"use strict";
// A client's router, with the probes that inform it. Only calls start probes, so an idle client sends nothing.

const { unescape } = require("node:querystring");
const { setImmediate } = require("node:timers");
const { MARGIN_MS, Router } = require("./router.js");

/** @typedef {import("../index.js").Route} Route */

const PROBE = { method: "GET", target: "/readyz", inBackground: true };
const SILENT_AFTER_MS = 1500;
const MAX_FIRST_WAIT_MS = 1000;

/** @param {string} body of a probe's answer */
function nodeIn(body) {
  try {
    return JSON.parse(body).node;
  } catch {
    return undefined;
  }
}

class Routing {
  #endpoints;
  #isNearest;
  #onRoute;
  /** Those under way. @type {Map<number, import("./connection.js").Handle>} */
  #probes = new Map();
  /** Who has answered an endpoint's probe. @type {Map<number, string | undefined>} */
  #nodes = new Map();
  /** The calls that wait for the first probes. @type {Set<() => void>} */
  #waiting = new Set();

  /**
   * @param {import("./endpoint.js").Endpoint[]} endpoints for probes only @param {boolean} isNearest
   * @param {(route: Route) => unknown} [onRoute]
   */
  constructor(endpoints, isNearest, onRoute) {
    this.#endpoints = endpoints;
    this.#isNearest = isNearest;
    this.#onRoute = onRoute;
    this.router = new Router(endpoints.length, isNearest, Math.random);
  }

  /** @returns {Route} */
  get route() {
    return { endpoint: this.#endpoints[this.router.home].name, reason: this.router.reason };
  }

  /** Tells the user if the action changes the route. @template T @param {(now: number) => T} action */
  change(action) {
    const { home, reason } = this.router;
    const result = action(performance.now());
    if (this.#onRoute && (home !== this.router.home || reason !== this.router.reason)) {
      // It belongs to no call, so its error must fail none.
      Promise.resolve(this.route).then(this.#onRoute)
        .catch((error) => process.emitWarning(`onRoute has failed: ${error}`, "TidemarkWarning"));
    }
    return result;
  }

  close() {
    for (const probe of this.#probes.values()) probe.cancel?.();
    this.#probes.clear();
    for (const endpoint of this.#endpoints) endpoint.close();
  }

  startProbes() {
    for (const at of this.change((now) => this.router.due(now))) if (!this.#probes.has(at)) this.#probe(at);
  }

  /**
   * Waits until the first probes have shown where to go.
   * @param {{signal?: AbortSignal, inBackground?: boolean}} request @param {number} patienceMs
   * @returns {Promise<void>}
   */
  settle({ signal, inBackground }, patienceMs) {
    return new Promise((resolve) => {
      const finish = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", finish);
        this.#waiting.delete(finish);
        resolve();
      };
      const timer = this.#settleIn(this.#probes.size ? Math.min(patienceMs, MAX_FIRST_WAIT_MS) : 0);
      if (inBackground) timer.unref();
      signal?.addEventListener("abort", finish);
      this.#waiting.add(finish);
    });
  }

  /** @param {number} at @param {number} began @param {Record<string, any>} headers of a token read's answer */
  sample(at, began, { "tidemark-served-by": servedBy, "tidemark-waited-ms": waitedMs }) {
    const node = this.#nodes.get(at);
    const isForwarded = Boolean(node && servedBy) && node !== unescape(servedBy);
    this.change((now) => this.router.sampled(at, now - began, Number(waitedMs) || 0, isForwarded, now));
  }

  /** After a blocked event loop, the timer fires before the answers are read. @param {number} ms */
  #settleIn(ms) {
    return setTimeout(() => setImmediate(() => this.#settleNow()), ms);
  }

  #settleNow() {
    this.change((now) => this.router.settle(now));
    for (const finish of this.#waiting) finish();
  }

  /** @param {number} at */
  async #probe(at) {
    const endpoint = this.#endpoints[at];
    let sentAt = 0;
    const probe = { onSend: () => (sentAt = performance.now()) };
    this.#probes.set(at, probe);
    let result;
    try {
      result = await endpoint.exchange(PROBE, {}, SILENT_AFTER_MS, probe);
    } catch (error) {
      result = { error }; // such as a wrong option for TLS, which the call reports
    }
    if (this.#probes.get(at) !== probe) return; // the client was closed
    this.#probes.delete(at);
    const answer = "error" in result ? undefined : result;
    // A plain list must also return to a proxy that does not pass /readyz on.
    const isReady = answer !== undefined && (answer.status === 200 || (!this.#isNearest && answer.status < 500));
    if (isReady) this.#nodes.set(at, nodeIn(answer.body));
    else endpoint.leave(); // another address of the name, or node behind the balancer, may be well
    this.change((now) => this.router.probed(at, isReady, answer ? now - sentAt : Infinity, now));
    if (this.router.isSettled) return;
    if (!this.#probes.size) this.#settleNow();
    else if (isReady) this.#settleIn(MARGIN_MS).unref();
  }
}

module.exports = { Routing };

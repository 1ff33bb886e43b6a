"use strict";
// Holds a client's router and endpoints, and runs the probes and DNS lookups that the router needs. Probes and
// lookups are started only during API calls, so an idle client sends nothing.

const { setImmediate } = require("node:timers");
const { MARGIN_MS } = require("./evidence.js");
const { Router } = require("./router.js");

/**
 * @typedef {import("../index.js").Route} Route
 * @typedef {import("./endpoint.js").Endpoint} Endpoint
 * @typedef {import("./evidence.js").Answer} Answer
 * @typedef {import("./connection.js").Response} Response
 * @typedef {import("./connection.js").Broken} Broken
 * @typedef {Response | Broken} Result
 * @typedef {{signal?: AbortSignal, inBackground?: boolean}} Waiter
 */

const PROBE = { method: "GET", target: "/readyz", inBackground: true, isProbe: true };
const FOREIGN = "it is not of this client's cluster";
const MAX_FIRST_WAIT_MS = 1000;
const MAX_LOOKUP_WAIT_MS = 250;
const LOOKUP_TURNS_MS = 60;

/** @param {Response} response @param {boolean} isNearest @param {number} ms @returns {Answer} */
function answerOf({ status, headers }, isNearest, ms) {
  // A proxy may not forward /readyz, and may answer the probe with a 4xx status. With the route "ordered", any status
  // below 500 therefore counts as ready. Otherwise the client would never fail back to such a proxy.
  const isReady = status === 200 || (!isNearest && status < 500);
  const health = !isReady ? "unready" : isNearest && headers["tidemark-stale"] ? "stale" : "ready";
  return {
    health, ms, cluster: headers["tidemark-cluster"]?.match(/^[0-9a-f]+$/)?.[0],
    hasLeader: Boolean(headers["tidemark-leader"]) && health !== "stale", isReplica: "tidemark-replica" in headers,
  };
}

/** Returns a node's verdict on a read's session token, or undefined if there is none. @param {Result} result */
function verdictIn(result) {
  if ("error" in result) return undefined;
  if (result.status < 300 || result.status === 404) return result.headers["tidemark-session"] && "accepted";
  return /"reason":\s*"(token_\w+)"/.exec(result.body)?.[1];
}

class Routing {
  /** One endpoint for each address, keyed by the id that the router assigned. @type {Map<number, Endpoint>} */
  endpoints;
  /** When the next probe or DNS lookup is due. A call made after this time must run `prepare` or `look`. */
  lookAt = -Infinity;
  #entries;
  #isNearest;
  #onRoute;
  /** @type {Map<number, Endpoint>} */
  #forProbes = new Map();
  /** The probes in flight. @type {Map<number, import("./connection.js").Handle>} */
  #probes = new Map();
  /**
   * For each endpoint that belongs to another cluster, the cluster id that the client last warned about, so that the
   * warning is not repeated.
   * @type {Map<number, string>}
   */
  #warned = new Map();
  /**
   * One callback for each call that waits for probes or DNS. The callback resumes the call if its wait is over.
   * @type {Set<() => void>}
   */
  #waiting = new Set();
  #heldUntil = -Infinity;

  /**
   * @param {Endpoint[]} entries the configured hosts, used only as templates for the endpoints
   * @param {boolean} isNearest
   * @param {(route: Route) => unknown} [onRoute]
   */
  constructor(entries, isNearest, onRoute) {
    this.#entries = entries;
    this.#isNearest = isNearest;
    this.#onRoute = onRoute;
    this.router = new Router(entries.length, isNearest, Math.random);
    this.endpoints = new Map(entries.map((entry, at) => [at, entry.twin(entry.resolver.addresses[0])]));
    entries.forEach((entry, rank) => (entry.resolver.onEnd = () => this.#follow(rank, entry)));
  }

  /** @returns {Route} */
  get route() {
    return { endpoint: this.endpoint(this.router.home).name, reason: this.router.reason };
  }

  /** @param {number} at must be an endpoint that the router knows */
  endpoint(at) {
    return /** @type {Endpoint} */ (this.endpoints.get(at));
  }

  /** Runs `action`, and calls `onRoute` if the route has changed. @template T @param {(now: number) => T} action */
  change(action) {
    const { home, reason } = this.router;
    const result = action(performance.now());
    this.lookAt = Math.min(this.lookAt, this.router.probesAt);
    if (home !== this.router.home) this.#closeSpare();
    if (this.#onRoute && (home !== this.router.home || reason !== this.router.reason)) {
      // Call `onRoute` asynchronously, so that an error in it cannot fail a client call.
      Promise.resolve(this.route).then(this.#onRoute)
        .catch((error) => process.emitWarning(`onRoute has failed: ${error}`, "TidemarkWarning"));
    }
    return result;
  }

  close() {
    for (const probe of this.#probes.values()) probe.cancel?.();
    this.#probes.clear();
    for (const endpoint of [...this.endpoints.values(), ...this.#forProbes.values()]) endpoint.close();
  }

  /** Starts the lookups and probes that are due. */
  look() {
    const resolvers = this.#entries.map((entry) => entry.resolver);
    for (const resolver of resolvers) if (performance.now() >= resolver.dueAt) resolver.lookUp(false);
    const due = this.change((now) => this.router.due(now));
    if (due.length) this.#closeSpare();
    for (const at of due) if (!this.#probes.has(at)) this.#probe(at);
    this.lookAt = Math.min(this.router.probesAt, ...resolvers.map((resolver) => resolver.dueAt));
  }

  /**
   * Whether to delay the next try briefly until a DNS lookup finishes. The endpoint `silent` has not answered, and its
   * host name may have a new address. Starts the lookup if one is due.
   * @param {Endpoint} silent @param {number} patienceMs
   */
  awaitsLookup({ resolver }, patienceMs) {
    resolver.hurry();
    if (performance.now() >= resolver.dueAt) resolver.lookUp(true);
    return resolver.isPending && performance.now() < resolver.askedAt + Math.min(patienceMs / 4, MAX_LOOKUP_WAIT_MS);
  }

  /**
   * Handles a failure of the endpoint. Closes its idle connections, because a new connection may reach a healthy node
   * behind a load balancer. Also schedules a DNS lookup, because the host name may have new addresses.
   * @param {number} at @param {boolean} writes
   */
  renew(at, writes) {
    const endpoint = this.endpoints.get(at);
    if (!endpoint) return;
    ++endpoint.failures[Number(writes)];
    endpoint.close();
    this.hurry(endpoint);
  }

  /**
   * Records a failed request, so that the host name can switch between IPv4 and IPv6 if all its endpoints fail.
   * @param {Endpoint} endpoint @param {number} began
   */
  fallBack({ resolver, address }, began) {
    resolver.fallbacks.failed(address, began, performance.now());
  }

  /** Schedules an early DNS lookup of the endpoint's name. @param {Endpoint} endpoint */
  hurry({ resolver }) {
    resolver.hurry();
    this.lookAt = Math.min(this.lookAt, resolver.dueAt);
  }

  /**
   * Call this when a response suggests that the endpoint's IP address now belongs to another service. Schedules a DNS
   * lookup. If the lookup is due now, also closes the idle connections. The next try then needs a new connection, and a
   * new connection waits briefly for the lookup.
   * @param {Endpoint} endpoint
   */
  doubt(endpoint) {
    this.hurry(endpoint);
    if (performance.now() >= endpoint.resolver.dueAt) endpoint.close();
  }

  /**
   * Waits, for a limited time, until DNS lookups and the first probes have shown which endpoint to use.
   * @param {Waiter} waiter @param {boolean} writes @param {number} patienceMs @param {number} deadline
   */
  async prepare(waiter, writes, patienceMs, deadline) {
    const [{ router }, { resolver }, now] = [this, this.endpoint(this.router.home), performance.now()];
    const isFirst = !router.isSettled && this.#entries.length === 1 && !resolver.addresses.length;
    if (isFirst || resolver.isOutdated(now)) {
      resolver.lookUp(true);
      this.#heldUntil = now + MAX_LOOKUP_WAIT_MS;
    }
    const heldMs = isFirst ? deadline - now : Math.min(patienceMs, this.#heldUntil - now);
    if (heldMs > 0) await this.#until(() => !resolver.isPending, heldMs, waiter);
    this.look();
    const limitMs = Math.min(patienceMs, MAX_FIRST_WAIT_MS);
    const limit = performance.now() + limitMs;
    if (!router.isSettled) {
      await this.#until(() => router.isSettled || !this.#probes.size, limitMs, waiter);
      this.#settle();
    }
    if (writes && !router.isAgreed) {
      await this.#until(() => router.isAgreed || !this.#probes.size, limit - performance.now(), waiter);
      router.agree();
      this.#notify();
    }
  }

  /**
   * Asks the endpoint which cluster it belongs to. Returns an error unless a request may be sent there.
   * @param {number} at @param {(target: string, headers: Record<string, string>) => Promise<Result>} get
   * @param {Record<string, string>} access @returns {Promise<Broken | undefined>}
   */
  async check(at, get, access) {
    const result = await get("/readyz", {});
    if ("error" in result) return { ...result, sent: false };
    const { router } = this;
    this.change((now) => router.checked(at, answerOf(result, true, Infinity), now));
    if (router.needsJudging(at)) {
      // Only a cluster that was restored or forced from the client's cluster knows that cluster's tokens.
      const [own, other] = [router.cluster, router.foreign(at)];
      const verdict = verdictIn(await get("/v1/key?key=", { ...access, "Tidemark-Session": `${own}:1:1:00000000` }));
      if (verdict && own === router.cluster && other === router.foreign(at)) {
        this.change((now) => router.judged(at, verdict !== "token_other_cluster", now));
      }
    }
    this.#notify();
    if (this.endpoints.has(at) && !router.foreign(at)) return undefined;
    return { error: new Error(FOREIGN), sent: false, wasKept: false, timedOut: false, untrusted: false };
  }

  /**
   * Whether a reply with this session token comes from the client's cluster.
   * @param {number} at @param {import("./session.js").Token} token
   */
  accepts(at, { text }) {
    const cluster = text.slice(0, 8);
    if (this.router.isExpected(at, cluster)) return true;
    this.change((now) => this.router.served(at, cluster, now));
    this.#notify();
    return !this.router.foreign(at);
  }

  /**
   * Reports to the router how long a read with a session token took, and whether the node forwarded the read.
   * @param {number} at @param {number} began @param {Record<string, any>} headers the headers of the response
   */
  sample(at, began, { "tidemark-waited-ms": waitedMs, "tidemark-forwarded": mark }) {
    this.change((now) => this.router.sampled(at, now - began, Number(waitedMs) || 0, Boolean(mark), now));
  }

  /**
   * Updates the endpoints to match the addresses that this configured name resolves to.
   * @param {number} rank @param {Endpoint} entry
   */
  #follow(rank, entry) {
    const { addresses, dueAt } = entry.resolver;
    const own = [...this.endpoints].filter(([, one]) => one.resolver === entry.resolver);
    for (const [, one] of own) one.address ??= addresses[0];
    const [known, found] = [own.map(([, one]) => one.address?.address), addresses.map(({ address }) => address)];
    const gone = own.filter(([, one]) => one.address && !found.includes(one.address.address));
    const added = addresses.filter(({ address }) => !known.includes(address));
    this.change((now) => {
      for (const one of added) this.endpoints.set(this.router.add(rank), entry.twin(one));
      // If the endpoint in use is among the removed endpoints, remove it last. Otherwise the client could switch to an
      // endpoint that is about to be removed too.
      for (const [at] of gone.sort(([a], [b]) => Number(a === this.router.home) - Number(b === this.router.home))) {
        this.router.remove(at, now);
        for (const table of [this.endpoints, this.#forProbes]) table.get(at)?.retire();
        for (const table of [this.endpoints, this.#forProbes, this.#warned]) table.delete(at);
      }
    });
    this.lookAt = Math.min(this.lookAt, dueAt);
    if (this.#waiting.size) this.look();
    this.#notify();
  }

  /** Closes idle connections to all endpoints but the current one, so that connections do not accumulate. */
  #closeSpare() {
    for (const [at, endpoint] of this.endpoints) if (at !== this.router.home) endpoint.close();
  }

  /** @param {() => boolean} isOver @param {number} ms @param {Waiter} waiter */
  async #until(isOver, ms, { signal, inBackground }) {
    await new Promise((resolve) => {
      const finish = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", finish);
        this.#waiting.delete(look);
        resolve(undefined);
      };
      const look = () => isOver() && finish();
      // If the event loop was blocked, the timer fires before Node.js reads the responses that have already arrived.
      // setImmediate lets Node.js read those responses before the wait ends.
      const timer = setTimeout(() => setImmediate(finish), Math.max(ms, 0));
      if (inBackground) timer.unref();
      signal?.addEventListener("abort", finish);
      this.#waiting.add(look);
      look();
    });
    signal?.throwIfAborted();
  }

  #settle() {
    this.change((now) => this.router.settle(now));
    this.#notify();
  }

  /** Resumes the calls whose wait is over, and warns of endpoints that belong to other clusters. */
  #notify() {
    for (const look of this.#waiting) look();
    if (!this.router.isAgreed) return;
    for (const [at, endpoint] of this.endpoints) {
      const cluster = this.router.foreign(at);
      if (!cluster || cluster === this.#warned.get(at)) continue;
      this.#warned.set(at, cluster);
      const text = `not using ${endpoint.description}, which belongs to another cluster (${cluster})`;
      process.emitWarning(text, "TidemarkWarning");
    }
  }

  /** @param {number} at @param {boolean} [isRepeated] */
  async #probe(at, isRepeated) {
    const endpoint = this.#forProbes.get(at) ?? this.endpoint(at).twin(undefined);
    endpoint.address = this.endpoint(at).address;
    this.#forProbes.set(at, endpoint);
    const began = performance.now();
    let sentAt = 0;
    const probe = { onSend: () => (sentAt = performance.now()) };
    this.#probes.set(at, probe);
    let result;
    try {
      result = await endpoint.exchange(PROBE, {}, this.router.silentAfterMs(performance.now()), probe);
    } catch (error) {
      result = { error, wasKept: false, timedOut: false }; // e.g. a bad TLS option, which the call reports
    }
    if (this.#probes.get(at) !== probe) return; // the client was closed
    this.#probes.delete(at);
    if (!this.endpoints.has(at)) return this.#notify();
    if (!("error" in result)) {
      const answer = answerOf(result, this.#isNearest, performance.now() - sentAt);
      this.#conclude(at, { ...answer, isClosed: !endpoint.hasConnection });
      if (answer.health === "unready" && !endpoint.hasConnection) this.fallBack(this.endpoint(at), began);
    } else if (result.wasKept && !result.timedOut && !isRepeated) {
      this.#probe(at, true);
    } else {
      this.fallBack(this.endpoint(at), began);
      if (at === this.router.home) this.hurry(endpoint);
      this.#conclude(at, { health: "silent", ms: Infinity });
    }
  }

  /** @param {number} at @param {Answer} answer */
  #conclude(at, answer) {
    for (const needless of this.change((now) => this.router.probed(at, answer, now))) {
      this.#forProbes.get(needless)?.close();
    }
    if (!this.router.isSettled && answer.health === "ready") {
      // One endpoint has now answered that it is ready. Wait briefly for the other probes before choosing an
      // endpoint. Wait longer if a DNS lookup is pending: lookups run one at a time, so hosts later in the list are
      // probed later. Without the longer wait, too many clients would choose the first host.
      const lateMs = this.#entries.some(({ resolver }) => resolver.isPending) ? LOOKUP_TURNS_MS : 0;
      setTimeout(() => setImmediate(() => this.#settle()), MARGIN_MS + lateMs).unref();
    }
    this.#notify();
  }
}

module.exports = { FOREIGN, Routing };

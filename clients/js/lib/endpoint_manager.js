"use strict";
// Holds a client's router and endpoints, and runs the probes and DNS lookups that the router needs. Probes and
// lookups are started only during API calls, so an idle client sends nothing.

const { setImmediate } = require("node:timers");
const { timerDelay } = require("./clock.js");
const { RTT_TOLERANCE_MS } = require("./endpoint_stats.js");
const { Router } = require("./router.js");

/**
 * @typedef {import("../index.js").Route} Route
 * @typedef {import("./endpoint.js").Endpoint} Endpoint
 * @typedef {import("./endpoint_stats.js").ProbeResult} ProbeResult
 * @import { Response, TransportFailure } from "./connection.js"
 * @typedef {Response | TransportFailure} HttpResult
 * @typedef {{signal?: AbortSignal, inBackground?: boolean}} WaitOptions
 */

const PROBE_REQUEST = { method: "GET", target: "/readyz", inBackground: true, isProbe: true };
const OTHER_CLUSTER_MESSAGE = "it is not of this client's cluster";
const MAX_FIRST_PROBES_WAIT_MS = 1000;
const MAX_LOOKUP_WAIT_MS = 250; // then a call uses the cached addresses
const QUEUED_LOOKUPS_WAIT_MS = 60; // delays the first choice of an endpoint while hosts are still being looked up

/** @param {Response} response @param {boolean} prefersNearest @param {number} rttMs @returns {ProbeResult} */
function toProbeResult({ status, headers }, prefersNearest, rttMs) {
  // A proxy may not forward /readyz, and may answer the probe with a 4xx status. With the route "ordered", any status
  // below 500 therefore counts as ready. Otherwise the client would never fail back to such a proxy.
  const isReady = status === 200 || (!prefersNearest && status < 500);
  const health = !isReady ? "unready" : prefersNearest && headers["tidemark-stale"] ? "stale" : "ready";
  return {
    health, rttMs, cluster: headers["tidemark-cluster"]?.match(/^[0-9a-f]+$/)?.[0],
    hasLeader: Boolean(headers["tidemark-leader"]) && health !== "stale", isReplica: "tidemark-replica" in headers,
  };
}

/** Returns a node's verdict on a read's session token, or undefined if there is none. @param {HttpResult} result */
function tokenVerdictOf(result) {
  if ("error" in result) return undefined;
  if (result.status < 300 || result.status === 404) return result.headers["tidemark-session"] && "accepted";
  return /"reason":\s*"(token_\w+)"/.exec(result.body)?.[1];
}

class EndpointManager {
  /** One endpoint for each address, keyed by the id that the router assigned. @type {Map<number, Endpoint>} */
  endpoints;
  /** When the next probe or DNS lookup is due. A later call must run `awaitEndpointChoice` or `pollProbes`. */
  nextPollAt = -Infinity;
  #configuredHosts;
  #prefersNearest;
  #onRoute;
  /** @type {Map<number, Endpoint>} */
  #probeEndpoints = new Map();
  /** @type {Map<number, import("./connection.js").RequestHandle>} */
  #pendingProbes = new Map();
  /**
   * For each endpoint that belongs to another cluster, the cluster id that the client last warned about, so that the
   * warning is not repeated.
   * @type {Map<number, string>}
   */
  #warnedClusters = new Map();
  /**
   * One callback for each call that waits for probes or DNS. The callback resumes the call if its wait is over.
   * @type {Set<() => void>}
   */
  #waiters = new Set();
  #awaitLookupUntil = -Infinity;

  /**
   * @param {Endpoint[]} hosts used only as templates for the endpoints
   * @param {boolean} prefersNearest
   * @param {(route: Route) => unknown} [onRoute]
   */
  constructor(hosts, prefersNearest, onRoute) {
    this.#configuredHosts = hosts;
    this.#prefersNearest = prefersNearest;
    this.#onRoute = onRoute;
    this.router = new Router(hosts.length, prefersNearest, Math.random);
    this.endpoints =
      new Map(hosts.map((host, endpointId) => [endpointId, host.cloneWithAddress(host.resolver.addresses[0])]));
    hosts.forEach((host, rank) => (host.resolver.onLookupEnd = () => this.#syncWithDns(rank, host)));
  }

  /** @returns {Route} */
  get route() {
    return { endpoint: this.endpointById(this.router.currentEndpoint).name, reason: this.router.switchReason };
  }

  /** @param {number} endpointId must be an endpoint that the router knows */
  endpointById(endpointId) {
    return /** @type {Endpoint} */ (this.endpoints.get(endpointId));
  }

  /** Runs `action`, and calls `onRoute` if the route has changed. @template T @param {(now: number) => T} action */
  updateRouter(action) {
    const { currentEndpoint: previousEndpoint, switchReason: previousReason } = this.router;
    const result = action(performance.now());
    this.nextPollAt = Math.min(this.nextPollAt, this.router.nextProbeRoundAt);
    const hasSwitched = previousEndpoint !== this.router.currentEndpoint;
    if (hasSwitched) this.#closeSpareConnections();
    if (this.#onRoute && (hasSwitched || previousReason !== this.router.switchReason)) {
      // Call `onRoute` asynchronously, so that an error in it cannot fail a client call.
      Promise.resolve(this.route).then(this.#onRoute)
        .catch((error) => process.emitWarning(`onRoute has failed: ${error}`, "TidemarkWarning"));
    }
    return result;
  }

  close() {
    for (const probe of this.#pendingProbes.values()) probe.cancel?.();
    this.#pendingProbes.clear();
    for (const endpoint of [...this.endpoints.values(), ...this.#probeEndpoints.values()]) {
      endpoint.closeIdleConnections();
    }
  }

  /** Starts the lookups and probes that are due. */
  pollProbes() {
    const resolvers = this.#configuredHosts.map((host) => host.resolver);
    for (const resolver of resolvers) if (performance.now() >= resolver.nextLookupAt) resolver.lookUp(false);
    const due = this.updateRouter((now) => this.router.takeDueProbes(now));
    if (due.length) this.#closeSpareConnections();
    for (const endpointId of due) if (!this.#pendingProbes.has(endpointId)) this.#sendProbe(endpointId);
    this.nextPollAt = Math.min(this.router.nextProbeRoundAt, ...resolvers.map((resolver) => resolver.nextLookupAt));
  }

  /**
   * Whether to delay the next try briefly until a DNS lookup finishes. `silentEndpoint` has not answered, and its
   * host name may have a new address. Starts the lookup if one is due.
   * @param {Endpoint} silentEndpoint @param {number} waitedMs
   */
  shouldAwaitLookup({ resolver }, waitedMs) {
    resolver.scheduleEarlyLookup();
    if (performance.now() >= resolver.nextLookupAt) resolver.lookUp(true);
    return resolver.isLookingUp &&
      performance.now() < resolver.lastLookupAt + Math.min(waitedMs / 4, MAX_LOOKUP_WAIT_MS);
  }

  /**
   * Handles a failure of the endpoint. Closes its idle connections, because a new connection may reach a healthy node
   * behind a load balancer. Also schedules a DNS lookup, because the host name may have new addresses.
   * @param {number} endpointId @param {boolean} isWrite
   */
  resetConnections(endpointId, isWrite) {
    const endpoint = this.endpoints.get(endpointId);
    if (!endpoint) return;
    ++endpoint.failureCounts[Number(isWrite)];
    endpoint.closeIdleConnections();
    this.scheduleEarlyLookup(endpoint);
  }

  /**
   * Records a failed request, so that the host name can switch between IPv4 and IPv6 if all its endpoints fail.
   * @param {Endpoint} endpoint @param {number} startedAt
   */
  recordAddressFailure({ resolver, address }, startedAt) {
    resolver.fallbacks.onRequestFailed(address, startedAt, performance.now());
  }

  /** @param {Endpoint} endpoint */
  scheduleEarlyLookup({ resolver }) {
    resolver.scheduleEarlyLookup();
    this.nextPollAt = Math.min(this.nextPollAt, resolver.nextLookupAt);
  }

  /**
   * Call this when a response suggests that the endpoint's IP address now belongs to another service. Schedules a DNS
   * lookup. If the lookup is due now, also closes the idle connections. The next try then needs a new connection, and a
   * new connection waits briefly for the lookup.
   * @param {Endpoint} endpoint
   */
  recheckAddress(endpoint) {
    this.scheduleEarlyLookup(endpoint);
    if (performance.now() >= endpoint.resolver.nextLookupAt) endpoint.closeIdleConnections();
  }

  /**
   * Waits, for a limited time, until DNS lookups and the first probes have shown which endpoint to use.
   * @param {WaitOptions} waitOptions @param {boolean} isWrite @param {number} hedgeDelayMs @param {number} deadline
   */
  async awaitEndpointChoice(waitOptions, isWrite, hedgeDelayMs, deadline) {
    const [{ router }, { resolver }, now] = [this, this.endpointById(this.router.currentEndpoint), performance.now()];
    const isFirstLookup = !router.hasInitialEndpoint && this.#configuredHosts.length === 1 &&
      !resolver.addresses.length;
    if (isFirstLookup || resolver.isOutdated(now)) {
      resolver.lookUp(true);
      this.#awaitLookupUntil = now + MAX_LOOKUP_WAIT_MS;
    }
    const lookupWaitMs = isFirstLookup ? deadline - now : Math.min(hedgeDelayMs, this.#awaitLookupUntil - now);
    if (lookupWaitMs > 0) await this.#waitUntil(() => !resolver.isLookingUp, lookupWaitMs, waitOptions);
    this.pollProbes();
    const probesWaitMs = Math.min(hedgeDelayMs, MAX_FIRST_PROBES_WAIT_MS);
    const probesDeadline = performance.now() + probesWaitMs;
    if (!router.hasInitialEndpoint) {
      await this.#waitUntil(() => router.hasInitialEndpoint || !this.#pendingProbes.size, probesWaitMs, waitOptions);
      this.#chooseInitialEndpoint();
    }
    if (isWrite && !router.isClusterCommitted) {
      await this.#waitUntil(() => router.isClusterCommitted || !this.#pendingProbes.size,
        probesDeadline - performance.now(), waitOptions);
      router.commitToCluster();
      this.#wakeWaitersAndWarn();
    }
  }

  /**
   * Asks the endpoint which cluster it belongs to. Returns an error unless a request may be sent there.
   * @param {number} endpointId @param {(target: string, headers: Record<string, string>) => Promise<HttpResult>} get
   * @param {Record<string, string>} accessHeaders @returns {Promise<TransportFailure | undefined>}
   */
  async checkCluster(endpointId, get, accessHeaders) {
    const result = await get("/readyz", {});
    if ("error" in result) return { ...result, wasSent: false };
    const { router } = this;
    this.updateRouter((now) => router.onClusterChecked(endpointId, toProbeResult(result, true, Infinity), now));
    if (router.needsSuccessorCheck(endpointId)) {
      // Only a cluster that was restored or forced from the client's cluster knows that cluster's tokens.
      const [chosenCluster, otherCluster] = [router.cluster, router.otherClusterOf(endpointId)];
      const verdict = tokenVerdictOf(await get("/v1/key?key=",
        { ...accessHeaders, "Tidemark-Session": `${chosenCluster}:1:1:00000000` }));
      if (verdict && chosenCluster === router.cluster && otherCluster === router.otherClusterOf(endpointId)) {
        this.updateRouter((now) => router.onSuccessorChecked(endpointId, verdict !== "token_other_cluster", now));
      }
    }
    this.#wakeWaitersAndWarn();
    if (this.endpoints.has(endpointId) && !router.otherClusterOf(endpointId)) return undefined;
    return {
      error: new Error(OTHER_CLUSTER_MESSAGE), wasSent: false, shouldReconnect: false, timedOut: false,
      isUntrusted: false,
    };
  }

  /**
   * Whether a reply with this session token comes from the client's cluster.
   * @param {number} endpointId @param {import("./session.js").Token} token
   */
  acceptsReply(endpointId, { text }) {
    const cluster = text.slice(0, 8);
    if (this.router.isExpectedCluster(endpointId, cluster)) return true;
    this.updateRouter((now) => this.router.onClusterReported(endpointId, cluster, now));
    this.#wakeWaitersAndWarn();
    return !this.router.otherClusterOf(endpointId);
  }

  /**
   * Reports to the router how long a read with a session token took, and whether the node forwarded the read.
   * @param {number} endpointId @param {number} startedAt
   * @param {Record<string, any>} headers the headers of the response
   */
  sampleRead(endpointId, startedAt, { "tidemark-waited-ms": waitedMs, "tidemark-forwarded": forwarded }) {
    this.updateRouter((now) =>
      this.router.onReadSampled(endpointId, now - startedAt, Number(waitedMs) || 0, Boolean(forwarded), now));
  }

  /**
   * Updates the endpoints to match the addresses that this configured name resolves to.
   * @param {number} rank @param {Endpoint} host
   */
  #syncWithDns(rank, host) {
    const { addresses, nextLookupAt } = host.resolver;
    const hostEndpoints = [...this.endpoints].filter(([, endpoint]) => endpoint.resolver === host.resolver);
    for (const [, endpoint] of hostEndpoints) endpoint.address ??= addresses[0];
    const [known, found] =
      [hostEndpoints.map(([, endpoint]) => endpoint.address?.address), addresses.map(({ address }) => address)];
    const gone = hostEndpoints.filter(([, endpoint]) => endpoint.address && !found.includes(endpoint.address.address));
    const added = addresses.filter(({ address }) => !known.includes(address));
    this.updateRouter((now) => {
      for (const address of added) this.endpoints.set(this.router.addEndpoint(rank), host.cloneWithAddress(address));
      // If the endpoint in use is among the removed endpoints, remove it last. Otherwise the client could switch to an
      // endpoint that is about to be removed too.
      for (const [endpointId] of gone.sort(([a], [b]) =>
          Number(a === this.router.currentEndpoint) - Number(b === this.router.currentEndpoint))) {
        this.router.removeEndpoint(endpointId, now);
        for (const table of [this.endpoints, this.#probeEndpoints]) table.get(endpointId)?.retire();
        for (const table of [this.endpoints, this.#probeEndpoints, this.#warnedClusters]) table.delete(endpointId);
      }
    });
    this.nextPollAt = Math.min(this.nextPollAt, nextLookupAt);
    if (this.#waiters.size) this.pollProbes();
    this.#wakeWaitersAndWarn();
  }

  /** Closes idle connections to all endpoints but the current one, so that connections do not accumulate. */
  #closeSpareConnections() {
    for (const [endpointId, endpoint] of this.endpoints) {
      if (endpointId !== this.router.currentEndpoint) endpoint.closeIdleConnections();
    }
  }

  /** @param {() => boolean} isOver @param {number} timeoutMs @param {WaitOptions} waitOptions */
  async #waitUntil(isOver, timeoutMs, { signal, inBackground }) {
    await new Promise((resolve) => {
      const finish = () => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", finish);
        this.#waiters.delete(finishIfOver);
        resolve(undefined);
      };
      const finishIfOver = () => isOver() && finish();
      // If the event loop was blocked, the timer fires before Node.js reads the responses that have already arrived.
      // setImmediate lets Node.js read those responses before the wait ends.
      const timer = setTimeout(() => setImmediate(finish), timerDelay(timeoutMs));
      if (inBackground) timer.unref();
      signal?.addEventListener("abort", finish);
      this.#waiters.add(finishIfOver);
      finishIfOver();
    });
    signal?.throwIfAborted();
  }

  #chooseInitialEndpoint() {
    this.updateRouter((now) => this.router.chooseInitialEndpoint(now));
    this.#wakeWaitersAndWarn();
  }

  /** Resumes the calls whose wait is over, and warns of endpoints that belong to other clusters. */
  #wakeWaitersAndWarn() {
    for (const wake of this.#waiters) wake();
    if (!this.router.isClusterCommitted) return;
    for (const [endpointId, endpoint] of this.endpoints) {
      const cluster = this.router.otherClusterOf(endpointId);
      if (!cluster || cluster === this.#warnedClusters.get(endpointId)) continue;
      this.#warnedClusters.set(endpointId, cluster);
      const text = `not using ${endpoint.description}, which belongs to another cluster (${cluster})`;
      process.emitWarning(text, "TidemarkWarning");
    }
  }

  /** @param {number} endpointId @param {boolean} [isRetry] */
  async #sendProbe(endpointId, isRetry) {
    const endpoint = this.#probeEndpoints.get(endpointId) ?? this.endpointById(endpointId).cloneWithAddress(undefined);
    endpoint.address = this.endpointById(endpointId).address;
    this.#probeEndpoints.set(endpointId, endpoint);
    const startedAt = performance.now();
    let sentAt = 0;
    const probe = { onSend: () => (sentAt = performance.now()) };
    this.#pendingProbes.set(endpointId, probe);
    let result;
    try {
      result = await endpoint.exchange(PROBE_REQUEST, {}, this.router.probeTimeoutMs(performance.now()), probe);
    } catch (error) {
      result = { error, shouldReconnect: false, timedOut: false }; // e.g. a bad TLS option, which the call reports
    }
    if (this.#pendingProbes.get(endpointId) !== probe) return; // the client was closed
    this.#pendingProbes.delete(endpointId);
    if (!this.endpoints.has(endpointId)) return this.#wakeWaitersAndWarn();
    if (!("error" in result)) {
      const probeResult = toProbeResult(result, this.#prefersNearest, performance.now() - sentAt);
      this.#onProbeResult(endpointId, { ...probeResult, isClosed: !endpoint.hasIdleConnection });
      if (probeResult.health === "unready" && !endpoint.hasIdleConnection) {
        this.recordAddressFailure(this.endpointById(endpointId), startedAt);
      }
    } else if (result.shouldReconnect && !result.timedOut && !isRetry) {
      this.#sendProbe(endpointId, true);
    } else {
      this.recordAddressFailure(this.endpointById(endpointId), startedAt);
      if (endpointId === this.router.currentEndpoint) this.scheduleEarlyLookup(endpoint);
      this.#onProbeResult(endpointId, { health: "silent", rttMs: Infinity });
    }
  }

  /** @param {number} endpointId @param {ProbeResult} probeResult */
  #onProbeResult(endpointId, probeResult) {
    for (const idToClose of this.updateRouter((now) => this.router.onProbeResult(endpointId, probeResult, now))) {
      this.#probeEndpoints.get(idToClose)?.closeIdleConnections();
    }
    if (!this.router.hasInitialEndpoint && probeResult.health === "ready") {
      // One endpoint has now answered that it is ready. Wait briefly for the other probes before choosing an
      // endpoint. Wait longer if a DNS lookup is pending: lookups run one at a time, so hosts later in the list are
      // probed later. Without the longer wait, too many clients would choose the first host.
      const extraWaitMs = this.#configuredHosts.some(({ resolver }) => resolver.isLookingUp)
        ? QUEUED_LOOKUPS_WAIT_MS : 0;
      setTimeout(() => setImmediate(() => this.#chooseInitialEndpoint()), RTT_TOLERANCE_MS + extraWaitMs).unref();
    }
    this.#wakeWaitersAndWarn();
  }
}

module.exports = { OTHER_CLUSTER_MESSAGE, EndpointManager };

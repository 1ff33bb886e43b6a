"use strict";
// A node or a load balancer, with the connections that are kept to it.

const dns = require("node:dns");
const http = require("node:http");
const https = require("node:https");
const { Slots } = require("./slots.js");

const IDLE_MS = 60_000; // a node waits for 120 s

/**
 * @typedef {{status: number, headers: http.IncomingHttpHeaders, body: string}} Response
 * @typedef {object} Broken
 * @property {Error} error
 * @property {boolean} sent the request may have arrived
 * @property {boolean} wasKept on a connection that the other side may have closed meanwhile
 * @property {boolean} timedOut
 * @property {boolean} untrusted the certificate was refused
 */

class Endpoint {
  #url;
  #port;
  #agent;
  #turn = 0; // among the addresses of the name
  /** The sockets on which a request leaves at once. @type {WeakSet<object>} */
  #connected = new WeakSet();
  /** Until this time, it is taken to lack the route /v1/key. */
  usesPathsUntil = 0;
  /** Until this time, it is taken to lack the parameter stale_if_error_ms. */
  lacksStaleUntil = 0;

  /** @param {string} text @param {number} maxConnections @param {object} [tls] */
  constructor(text, maxConnections, tls) {
    const isUrl = text.includes("://");
    const wrong = new TypeError("an endpoint is HOST[:PORT], http://HOST[:PORT] or https://HOST[:PORT]");
    try {
      this.#url = new URL(isUrl ? text : `${tls ? "https" : "http"}://${text}`);
    } catch {
      throw wrong;
    }
    if (!/^https?:$/.test(this.#url.protocol) || /[@?#\s]/.test(text)) throw wrong;
    const isSecure = this.#url.protocol === "https:";
    if (tls && !isSecure) throw new TypeError(`there are options for TLS, but ${text} is not https`);
    this.name = text;
    this.#port = Number(this.#url.port) || (!isUrl && !/:\d+(\/|$)/.test(text) ? 7410 : isSecure ? 443 : 80);
    this.slots = new Slots(maxConnections);
    const options = {
      keepAlive: true, noDelay: true, timeout: IDLE_MS, maxFreeSockets: maxConnections, autoSelectFamily: true,
    };
    this.#agent = isSecure ? new https.Agent({ ...options, ...tls }) : new http.Agent(options);
  }

  close() {
    for (const sockets of Object.values(this.#agent.freeSockets)) {
      for (const socket of [...(sockets ?? [])]) socket.destroy();
    }
  }

  /** The next request gets a new connection, to the next address of the name. */
  leave() {
    ++this.#turn;
    this.close();
  }

  /** @type {import("node:net").LookupFunction} */
  #lookup = (host, options, done) => dns.lookup(host, { ...options, all: true }, (error, addresses) => {
    if (error) return done(error, "");
    addresses.push(...addresses.splice(0, this.#turn % addresses.length));
    return options.all ? done(null, addresses) : done(null, addresses[0].address, addresses[0].family);
  });

  /**
   * @param {{method: string, target: string, body?: string, signal?: AbortSignal, inBackground?: boolean}} request
   * @param {Record<string, string>} headers @param {number} timeoutMs
   * @returns {Promise<Response | Broken>}
   */
  exchange({ method, target, body, signal, inBackground }, headers, timeoutMs) {
    return new Promise((resolve) => {
      let sent = false;
      let wasKept = false;
      let timedOut = false;
      // The path is given as it is, because a URL would resolve a key like "..".
      const outgoing = (this.#url.protocol === "https:" ? https : http).request({
        agent: this.#agent, host: this.#url.hostname.replace(/^\[|\]$/g, ""), port: this.#port, lookup: this.#lookup,
        method, path: this.#url.pathname.replace(/\/$/, "") + target,
        headers: body === undefined ? headers : { ...headers, "Content-Type": "application/json" },
      });
      /** @param {Response | Broken} result */
      const finish = (result) => {
        clearTimeout(timer);
        signal?.removeEventListener("abort", abort);
        resolve(result);
      };
      /** @param {Error} error */
      const fail = (error) => {
        const untrusted = Boolean(/** @type {any} */ (outgoing.socket)?.authorizationError);
        finish({ error, sent, wasKept, timedOut, untrusted });
        outgoing.destroy();
      };
      const abort = () => fail(new Error("the call was aborted"));
      const timer = setTimeout(() => {
        timedOut = true;
        fail(new Error("no answer in time"));
      }, timeoutMs).unref();
      signal?.addEventListener("abort", abort);
      outgoing.on("socket", (socket) => {
        if (inBackground) socket.unref();
        // Not reusedSocket, which is false if the request has waited in the agent's own queue.
        sent = wasKept = this.#connected.has(socket);
        if (wasKept) return;
        socket.once(this.#url.protocol === "https:" ? "secureConnect" : "connect", () => {
          this.#connected.add(socket);
          sent = true;
        });
      });
      outgoing.on("error", fail);
      outgoing.on("response", (incoming) => {
        /** @type {Buffer[]} */
        const parts = [];
        incoming.on("data", (part) => parts.push(part));
        incoming.on("error", fail);
        incoming.on("end", () => finish({
          status: incoming.statusCode ?? 0, headers: incoming.headers, body: Buffer.concat(parts).toString(),
        }));
      });
      outgoing.end(body);
    });
  }
}

module.exports = { Endpoint };

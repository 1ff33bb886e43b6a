"use strict";
// A node or a load balancer, with the connections that are kept to it.

const dns = require("node:dns");
const net = require("node:net");
const { connect: connectTls } = require("node:tls");
const { Connection } = require("./connection.js");
const { Slots } = require("./slots.js");

const IDLE_MS = 60_000; // a node waits for 120 s

class Endpoint {
  #url;
  #port;
  #tls;
  #path;
  #authority;
  #maxIdle;
  #turn = 0; // among the addresses of the name
  /** The lookup that is under way. @type {Promise<dns.LookupAddress[]> | undefined} */
  #addresses;
  /** @type {Connection[]} */
  #idle = [];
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
    this.#maxIdle = maxConnections;
    this.#tls = isSecure ? { ...tls } : undefined;
    this.#path = this.#url.pathname.replace(/\/$/, "");
    this.#authority = this.#url.hostname + (this.#port === (isSecure ? 443 : 80) ? "" : `:${this.#port}`);
  }

  close() {
    for (const connection of this.#idle.splice(0)) connection.close();
  }

  /** The next request gets a new connection, to the next address of the name. */
  leave() {
    ++this.#turn;
    this.close();
  }

  /** @type {import("node:net").LookupFunction} */
  #lookup = (host, options, done) => {
    // Otherwise probes would fill the thread pool while a name server hangs.
    this.#addresses ??= new Promise((resolve, reject) => {
      dns.lookup(host, { ...options, all: true }, (error, found) => (error ? reject(error) : resolve(found)));
    }).finally(() => (this.#addresses = undefined));
    this.#addresses.then((found) => {
      const addresses = found.map((_, i) => found[(i + this.#turn) % found.length]);
      return options.all ? done(null, addresses) : done(null, addresses[0].address, addresses[0].family);
    }, (error) => done(error, ""));
  };

  /**
   * @param {{method: string, target: string, body?: string, signal?: AbortSignal, inBackground?: boolean}} request
   * @param {Record<string, string>} headers @param {number} timeoutMs
   * @param {import("./connection.js").Handle} [handle]
   */
  exchange(request, headers, timeoutMs, handle = {}) {
    const { method, target, body } = request;
    let text = `${method} ${this.#path}${target} HTTP/1.1\r\nHost: ${this.#authority}\r\n`;
    for (const name of Object.keys(headers)) {
      if (/[^ -~]/.test(headers[name])) throw new TypeError(`the header ${name} has an invalid character`);
      text += `${name}: ${headers[name]}\r\n`;
    }
    if (body !== undefined) text += `Content-Type: application/json\r\nContent-Length: ${Buffer.byteLength(body)}\r\n`;
    return (this.#takeIdle() ?? this.#connect()).exchange(`${text}\r\n${body ?? ""}`, request, timeoutMs, handle);
  }

  #takeIdle() {
    for (let connection; (connection = this.#idle.pop()); connection.close()) {
      if (!connection.isClosed && Date.now() - connection.idleSince < IDLE_MS) return connection;
    }
    return undefined;
  }

  /** @param {Connection} connection */
  #keep = (connection) => {
    if (this.#idle.push(connection) > this.#maxIdle) this.#idle.shift()?.close();
  };

  #connect() {
    const host = this.#url.hostname.replace(/^\[|\]$/g, "");
    const options = { host, port: this.#port, lookup: this.#lookup, autoSelectFamily: true };
    if (!this.#tls) return new Connection(net.connect(options), "connect", this.#keep);
    const servername = net.isIP(host) ? undefined : host;
    return new Connection(connectTls({ ...options, servername, ...this.#tls }), "secureConnect", this.#keep);
  }
}

module.exports = { Endpoint };

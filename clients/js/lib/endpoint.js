"use strict";
// One address of a node or a load balancer, with the connections that are kept to it.

const net = require("node:net");
const { connect: connectTls } = require("node:tls");
const { Connection } = require("./connection.js");
const { Silence } = require("./evidence.js");
const { Dial } = require("./fallbacks.js");
const { Resolver } = require("./resolver.js");
const { Slots } = require("./slots.js");

const IDLE_MS = 60_000; // how long an idle connection is reused; a node closes it after 120 s
// How long net.connect tries one address before the next, for calls and for health probes. A call does not wait that
// long: it starts a second try in parallel.
const [CALL_DIAL_MS, PROBE_DIAL_MS] = [5000, 250];
// Except on Deno, all sockets read into this buffer, which avoids the overhead of a readable stream.
const INPUT = Buffer.allocUnsafe(1 << 16);
// Deno before 2.8 throws if a socket has the option `onread`, so on Deno responses arrive as "data" events.
const USES_ONREAD = !process.versions.deno;

class Endpoint {
  #url;
  #host;
  #port;
  #trust;
  #path;
  #authority;
  #maxConnections;
  #isRetired = false;
  /** @type {Connection[]} */
  #idle = [];
  /**
   * The endpoint's IP address. If unset, the host's first address is used.
   * @type {import("./resolver.js").Address | undefined}
   */
  address;
  /** The counts of failed reads and of failed writes. */
  failures = [0, 0];
  /** For reads and for writes. */
  silences = [new Silence(), new Silence()];
  /** The count of address switches (`Fallbacks.turn`) when a call last checked the endpoint's cluster. */
  checkedTurn = 0;

  /**
   * @param {string} text @param {number} maxConnections @param {import("./trust.js").Trust} [trust]
   * @param {boolean} [hasToken] the client has an access token, which only http:// sends in plain text
   */
  constructor(text, maxConnections, trust, hasToken = false) {
    const tls = trust?.options;
    const isUrl = text.includes("://");
    this.isTlsImplied = hasToken && !isUrl && !tls;
    const wrong = new TypeError("an endpoint is HOST[:PORT], http://HOST[:PORT] or https://HOST[:PORT]");
    try {
      this.#url = new URL(isUrl ? text : `${tls || hasToken ? "https" : "http"}://${text}`);
    } catch {
      throw wrong;
    }
    if (!/^https?:$/.test(this.#url.protocol) || /[@?#\s]/.test(text)) throw wrong;
    const isSecure = this.#url.protocol === "https:";
    if (tls && !isSecure) throw new TypeError(`there are options for TLS, but ${text} is not https`);
    this.name = text;
    this.#port = Number(this.#url.port) || (!isUrl && !/:\d+(\/|$)/.test(text) ? 7410 : isSecure ? 443 : 80);
    this.slots = new Slots(maxConnections);
    this.#maxConnections = maxConnections;
    this.#trust = trust;
    this.#host = this.#url.hostname.replace(/^\[|\]$/g, "");
    this.resolver = new Resolver(this.#host, tls?.family);
    this.#path = this.#url.pathname.replace(/\/$/, "");
    this.#authority = this.#url.hostname + (this.#port === (isSecure ? 443 : 80) ? "" : `:${this.#port}`);
  }

  get description() {
    return this.address && !this.resolver.isLiteral ? `${this.name} at ${this.address.address}` : this.name;
  }

  get hasConnection() {
    return this.#idle.length > 0;
  }

  /**
   * Returns a copy of this endpoint that uses `address` and has its own connections.
   * @param {Endpoint["address"]} address
   */
  twin(address) {
    const { name, resolver, isTlsImplied } = this;
    return Object.assign(new Endpoint(name, this.#maxConnections, this.#trust, isTlsImplied), { resolver, address });
  }

  close() {
    for (const connection of this.#idle.splice(0)) connection.close();
  }

  /**
   * Call this when DNS no longer returns this address. Closes the idle connections now, and each other connection once
   * its request has finished.
   */
  retire() {
    this.#isRetired = true;
    this.close();
  }

  /**
   * @param {{method: string, target: string, body?: string, signal?: AbortSignal, inBackground?: boolean,
   *   isProbe?: boolean}} request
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
    text += `\r\n${body ?? ""}`;
    const kept = this.#takeIdle();
    if (kept && handle.dial) handle.dial.address = () => kept.address;
    if (kept) return kept.exchange(text, request, timeoutMs, handle);
    const tls = this.#trust?.options;
    // If the node's certificate fails verification, reload the CA file. If the file has changed, set `wasKept`, which
    // makes the caller retry on a new connection.
    const connection = this.#connect(!request.isProbe, timeoutMs, handle.dial ?? new Dial(), tls);
    return connection.exchange(text, request, timeoutMs, handle).then((result) =>
      ("error" in result && result.untrusted && this.#trust?.renew(tls) ? { ...result, wasKept: true } : result));
  }

  #takeIdle() {
    for (let connection; (connection = this.#idle.pop()); connection.close()) {
      if (!this.resolver.fallbacks.isCurrent(this.address, connection)) continue;
      if (!connection.isClosed && Date.now() - connection.idleSince < IDLE_MS) return connection;
    }
    return undefined;
  }

  /** @param {Connection} connection @param {number} status the HTTP status of its last response */
  #keep = (connection, status) => {
    // Mark a working connection as reusable, even if the client has meanwhile switched between IPv4 and IPv6.
    if (status < 500) connection.turn = this.resolver.fallbacks.turn;
    if (this.#idle.push(connection) > this.#maxConnections || this.#isRetired) this.#idle.shift()?.close();
  };

  /** @param {boolean} isUrgent @param {number} patienceMs @param {Dial} dial @param {object} [tls] */
  #connect(isUrgent, patienceMs, dial, tls) {
    const { fallbacks } = this.resolver;
    /** @type {import("./resolver.js").Address[]} */
    let candidates = [];
    let { turn } = fallbacks;
    const find = async () => {
      if (isUrgent) await this.resolver.confirm(this.address, patienceMs);
      ({ turn } = fallbacks);
      return (candidates = dial.choose(await this.resolver.candidates(this.address, isUrgent)));
    };
    /** @type {import("node:net").LookupFunction} */
    const lookup = (_, { all }, done) => void find().then(
      (found) => (all ? done(null, found) : done(null, found[0].address, found[0].family)), (error) => done(error, ""));
    /** The bytes are copied, because the next read overwrites them. @param {number} size @param {Uint8Array} bytes */
    const callback = (size, bytes) => {
      connection.receive(Buffer.from(bytes.subarray(0, size)));
      return true; // false would pause the socket
    };
    const options = {
      host: this.#host, port: this.#port, lookup, autoSelectFamily: true,
      autoSelectFamilyAttemptTimeout: isUrgent ? CALL_DIAL_MS : PROBE_DIAL_MS,
      ...(USES_ONREAD && { onread: { buffer: INPUT, callback } }),
    };
    const [isSecure, servername] = [this.#url.protocol === "https:", net.isIP(this.#host) ? undefined : this.#host];
    const socket = isSecure ? connectTls({ ...options, servername, ...tls }) : net.connect(options);
    const connection = new Connection(socket, isSecure ? "secureConnect" : "connect", this.#keep);
    dial.isConnecting = true;
    dial.address = () => {
      const latest = /** @type {any} */ (socket).autoSelectFamilyAttemptedAddresses?.at(-1);
      const tried = candidates.find(({ address }) => latest === `${address}:${this.#port}`) ?? candidates[0];
      return connection.address ?? tried?.address;
    };
    socket.once("connect", () => {
      const reached = candidates.find(({ address }) => address === socket.remoteAddress);
      [dial.isConnecting, connection.address, connection.turn] = [false, reached?.address, turn];
      dial.connectedAt = performance.now();
      if (dial.counts && reached === candidates[0]) fallbacks.reachedFirstChoice(turn);
    });
    return connection;
  }
}

module.exports = { Endpoint };

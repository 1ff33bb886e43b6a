"use strict";
// A cluster of `tidemark-node serve` on the loopback interface. index.d.ts describes what is exported.

const { randomBytes } = require("node:crypto");
const { once } = require("node:events");
const fs = require("node:fs");
const http = require("node:http");
const net = require("node:net");
const os = require("node:os");
const path = require("node:path");
const { performance } = require("node:perf_hooks");
const { json } = require("node:stream/consumers");
// Taken now, because a test may replace the timers with fake ones.
const { setTimeout: sleep } = require("node:timers/promises");
const { Guard } = require("./guard.js");

const clientProgram = path.join(__dirname, "bin/tidemark");
const nodeProgram = path.join(__dirname, "bin/tidemark-node");
const HOST = "127.0.0.1";
const POLL_INTERVAL_MS = 10;

class ClusterError extends Error {
  name = "ClusterError";
}

/**
 * Node.js cannot bind a port without listening, but an accepted connection keeps the port bound after the listener is
 * closed. The node can bind the port too, but the kernel gives it to nobody else.
 * @param {net.Socket[]} sockets gets the sockets that hold the port
 */
async function reserveAddress(sockets) {
  const server = net.createServer((socket) => sockets.push(socket.on("error", () => {}).unref()));
  try {
    await once(server.listen({ port: 0, host: HOST, exclusive: true }), "listening");
    const { port } = /** @type {net.AddressInfo} */ (server.address());
    const socket = net.connect(port, HOST);
    sockets.push(socket);
    await Promise.all([once(server, "connection"), once(socket, "connect")]);
    socket.on("error", () => {}).unref();
    return `${HOST}:${port}`;
  } finally {
    server.close();
  }
}

/**
 * Resolves to the JSON of a response with status 200, or else to undefined.
 * @param {Node} node
 * @param {string} route
 * @returns {Promise<any>}
 */
function get(node, route) {
  return new Promise((resolve) => {
    const fail = () => resolve(undefined);
    const request = http.get(`http://${node.endpoint}${route}`, { agent: false, timeout: 1000 }, (response) => {
      json(response).then((body) => resolve(response.statusCode === 200 ? body : undefined), fail);
    });
    request.on("error", fail).on("timeout", () => request.destroy());
  });
}

class Node {
  /** @type {Guard | undefined} */
  _guard;
  #cluster;
  #log;

  /**
   * @param {Cluster} cluster
   * @param {string} name
   * @param {string[]} addresses
   */
  constructor(cluster, name, [endpoint, address, peer]) {
    this.name = name;
    this.endpoint = endpoint;
    this.address = address;
    this._peer = peer;
    this.#cluster = cluster;
    this.#log = path.join(cluster._directory, `${name}.log`);
  }

  async kill() {
    await this._guard?.close();
    this._guard = undefined;
  }

  async start() {
    if (!this._guard) this._spawn();
    await this.#cluster._wait(`${this.name} does not listen`, () => get(this, "/livez"));
  }

  log() {
    return fs.readFileSync(this.#log, "utf8");
  }

  _spawn() {
    const cluster = this.#cluster;
    cluster._requireOpen();
    const members = cluster.nodes.map((node) => `${node.name}=${node._peer}`).join(",");
    const log = fs.openSync(this.#log, "a");
    try {
      this._guard = new Guard([
        "run", nodeProgram, "serve", "--id", this.name, "--cluster", members, "--bootstrap",
        "--data-dir", cluster._directory, "--http-listen", this.endpoint, "--client-listen", this.address,
        "--peer-listen", this._peer, ...cluster._flags], cluster._remover.pipe, log);
    } finally {
      fs.closeSync(log);
    }
  }
}

class Cluster {
  /** @type {Node[]} */
  nodes = [];
  /** @type {string[]} */
  endpoints = [];
  /** @type {string[]} */
  addresses = [];
  /** @type {net.Socket[]} */
  #sockets = [];
  #closed = false;
  #timeoutMs;

  /**
   * @param {string[]} flags
   * @param {number} timeoutMs
   */
  constructor(flags, timeoutMs) {
    this._flags = flags;
    this.#timeoutMs = timeoutMs;
    this._directory = path.resolve(os.tmpdir(), `tidemark-${randomBytes(8).toString("hex")}`);
    this._remover = new Guard(["remove", this._directory]);
  }

  async close() {
    this.#closed = true;
    await Promise.all(this.nodes.map((node) => node.kill()));
    await this._remover.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  async waitUntilReady() {
    await this._wait("the cluster is not ready", async () => {
      const replies = await Promise.all(this.#running().map((node) => get(node, "/readyz")));
      return replies.length > 0 && replies.every(Boolean);
    });
  }

  leader() {
    return this._wait("there is no leader", async () => {
      for (const node of this.#running()) {
        if ((await get(node, "/v1/status"))?.role === "leader") return node;
      }
    });
  }

  log() {
    return this.nodes.map((node) => `${node.name}:\n${node.log()}`).join("");
  }

  #running() {
    return this.nodes.filter((node) => node._guard);
  }

  _requireOpen() {
    if (this.#closed) throw new ClusterError("the cluster is closed");
  }

  /** @param {number} size */
  async _start(size) {
    fs.mkdirSync(this._directory, { mode: 0o700 });
    for (let i = 1; i <= size; i++) {
      const addresses = [];
      while (addresses.length < 3) addresses.push(await reserveAddress(this.#sockets));
      this.nodes.push(new Node(this, `n${i}`, addresses));
    }
    this.endpoints = this.nodes.map((node) => node.endpoint);
    this.addresses = this.nodes.map((node) => node.address);
    for (const node of this.nodes) node._spawn();
    await this.waitUntilReady();
  }

  /**
   * @template T
   * @param {string} failure
   * @param {() => Promise<T | undefined>} condition
   * @returns {Promise<T>}
   */
  async _wait(failure, condition) {
    const deadline = performance.now() + this.#timeoutMs;
    for (;;) {
      const result = await condition();
      this._requireOpen();
      if (result) return result;
      const ended = this.nodes.find((node) => node._guard?.ending);
      if (ended) {
        const message = `${ended.name} ${ended._guard?.ending}:\n${ended.log()}`;
        await ended.kill();
        throw new ClusterError(message);
      }
      if (performance.now() > deadline) throw new ClusterError(`${failure} after ${this.#timeoutMs} ms:\n${this.log()}`);
      await sleep(POLL_INTERVAL_MS);
    }
  }
}

/** @param {import("./index.js").ClusterOptions} options */
async function startCluster(options = {}) {
  if (typeof options !== "object") throw new TypeError("the options must be an object, such as { nodes: 1 }");
  const { nodes = 3, flags = [], timeoutMs = 30_000, ...others } = options;
  for (const name of Object.keys(others)) throw new TypeError(`unknown option: ${name}`);
  if (!Number.isInteger(nodes) || nodes < 1) throw new TypeError(`nodes must be an integer of at least 1, not ${nodes}`);
  if (!Array.isArray(flags)) throw new TypeError("flags must be an array of arguments");
  if (!(timeoutMs > 0)) throw new TypeError(`timeoutMs must be above 0, not ${timeoutMs}`);
  const cluster = new Cluster(flags.map(String), timeoutMs);
  try {
    await cluster._start(nodes);
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return cluster;
}

module.exports = { startCluster, ClusterError, clientProgram, nodeProgram };

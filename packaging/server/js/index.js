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
const { text } = require("node:stream/consumers");
// Taken now, because a test may replace the timers with fake ones.
const { setTimeout: sleep } = require("node:timers/promises");
const { Guard } = require("./guard.js");

const clientProgram = path.join(__dirname, "bin/tidemark");
const nodeProgram = path.join(__dirname, "bin/tidemark-node");
const HOST = "127.0.0.1";
const POLL_INTERVAL_MS = 10;
const ANY_READ = "/v1/keys?limit=1&prefix=%00&if_behind=wait";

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
 * Resolves to the body and the session token of a response with status 200, or else to undefined.
 * @param {Node} node
 * @param {string} route
 * @param {http.RequestOptions} [options]
 * @returns {Promise<{body: string, token: string} | undefined>}
 */
function ask(node, route, options) {
  return new Promise((resolve) => {
    const fail = () => resolve(undefined);
    const request = http.request(`http://${node.endpoint}${route}`, { agent: false, timeout: 1000, ...options }, (response) => {
      const token = String(response.headers["tidemark-session"]);
      text(response).then((body) => resolve(response.statusCode === 200 ? { body, token } : undefined), fail);
    });
    request.on("error", fail).on("timeout", () => request.destroy()).end();
  });
}

/** @type {(node: Node, route: string) => Promise<any>} */
const get = async (node, route) => JSON.parse((await ask(node, route))?.body ?? "null");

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

  #command() {
    const { nodes, replicas, _lazy, _directory, _flags } = this.#cluster;
    const own = ["--id", this.name, "--http-listen", this.endpoint, "--client-listen", this.address];
    if (replicas.includes(this)) {
      const lazy = _lazy.includes(this) ? ["--lazy"] : [];
      return ["replica", ...own, "--from", nodes.map((node) => node.address).join(","), ...lazy];
    }
    const members = nodes.map((node) => `${node.name}=${node._peer}`).join(",");
    return ["serve", ...own, "--cluster", members, "--bootstrap", "--data-dir", _directory, "--peer-listen", this._peer,
      ..._flags];
  }

  _spawn() {
    const cluster = this.#cluster;
    cluster._requireOpen();
    const log = fs.openSync(this.#log, "a");
    try {
      this._guard = new Guard(["run", nodeProgram, ...this.#command()], cluster._remover.pipe, log);
    } finally {
      fs.closeSync(log);
    }
  }
}

class Cluster {
  /** @type {Node[]} */
  nodes = [];
  /** @type {Node[]} */
  replicas = [];
  /** @type {Node[]} */
  _lazy = [];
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
    // Test runners have no common way to say that a test has failed.
    const report = await this.report();
    if (/^ /m.test(report)) console.warn(report);
    await Promise.all(this.#running().map((node) => node.kill()));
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

  async catchUp() {
    const { token } = await this._wait("there is no leader", async () => ask(await this.leader(), ANY_READ));
    const read = (/** @type {Node} */ node) => ask(node, ANY_READ, { headers: { "Tidemark-Session": token } });
    await this._wait("a replica is behind", async () => (await Promise.all(this.#running().map(read))).every(Boolean));
  }

  async report({ clear = false } = {}) {
    const method = clear ? "DELETE" : "GET";
    const replies = this._lazy.filter((replica) => replica._guard).map((replica) => ask(replica, "/lazy-report", { method }));
    return (await Promise.all(replies)).map((reply) => reply?.body ?? "").join("");
  }

  log() {
    return [...this.nodes, ...this.replicas].map((node) => `${node.name}:\n${node.log()}`).join("");
  }

  #running() {
    return [...this.nodes, ...this.replicas].filter((node) => node._guard);
  }

  _requireOpen() {
    if (this.#closed) throw new ClusterError("the cluster is closed");
  }

  /** @param {{nodes: number, replicas: number, lazyReplicas: number}} counts */
  async _start({ nodes, replicas, lazyReplicas }) {
    fs.mkdirSync(this._directory, { mode: 0o700 });
    this.nodes = await this.#reserve("n", nodes);
    await this.#run(this.nodes);
    this.replicas = await this.#reserve("r", replicas + lazyReplicas);
    this._lazy = this.replicas.slice(replicas);
    if (this.replicas.length > 0) await this.#run(this.replicas);
  }

  /**
   * @param {string} letter
   * @param {number} count
   */
  async #reserve(letter, count) {
    const group = [];
    for (let i = 1; i <= count; i++) {
      const addresses = [];
      while (addresses.length < 3) addresses.push(await reserveAddress(this.#sockets));
      group.push(new Node(this, `${letter}${i}`, addresses));
    }
    return group;
  }

  /** @param {Node[]} group */
  async #run(group) {
    // A client that could reach an ordinary replica would pass a wrong test there.
    const served = group.map((node) => (this._lazy.includes(node) ? node : this._lazy[0] ?? node));
    this.endpoints = served.map((node) => node.endpoint);
    this.addresses = served.map((node) => node.address);
    for (const node of group) node._spawn();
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
      const ended = this.#running().find((node) => node._guard?.ending);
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
  const { nodes = 3, replicas = 0, lazyReplicas = 0, flags = [], timeoutMs = 30_000, ...others } = options;
  for (const name of Object.keys(others)) throw new TypeError(`unknown option: ${name}`);
  if (!Number.isInteger(nodes) || nodes < 1) throw new TypeError(`nodes must be an integer of at least 1, not ${nodes}`);
  for (const [name, count] of Object.entries({ replicas, lazyReplicas })) {
    if (!Number.isInteger(count) || count < 0) throw new TypeError(`${name} must be an integer of at least 0, not ${count}`);
  }
  if (!Array.isArray(flags)) throw new TypeError("flags must be an array of arguments");
  if (!(timeoutMs > 0)) throw new TypeError(`timeoutMs must be above 0, not ${timeoutMs}`);
  const cluster = new Cluster(flags.map(String), timeoutMs);
  try {
    await cluster._start({ nodes, replicas, lazyReplicas });
  } catch (error) {
    await cluster.close();
    throw error;
  }
  return cluster;
}

module.exports = { startCluster, ClusterError, clientProgram, nodeProgram };

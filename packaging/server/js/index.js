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
const CATCH_UP_READ = "/v1/keys?limit=1&prefix=%00&if_behind=wait";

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
function sendRequest(node, route, options) {
  return new Promise((resolve) => {
    const fail = () => resolve(undefined);
    const request = http.request(`http://${node.endpoint}${route}`, {
      agent: false, timeout: 1000, ...options,
    }, (response) => {
      const token = String(response.headers["tidemark-session"]);
      text(response).then((body) => resolve(response.statusCode === 200 ? { body, token } : undefined), fail);
    });
    request.on("error", fail).on("timeout", () => request.destroy()).end();
  });
}

/** @type {(node: Node, route: string) => Promise<any>} */
const getJson = async (node, route) => JSON.parse((await sendRequest(node, route))?.body ?? "null");

class Node {
  /** @type {Guard | undefined} */
  _guard;
  #cluster;
  #logPath;

  /**
   * @param {Cluster} cluster
   * @param {string} name
   * @param {string[]} addresses
   */
  constructor(cluster, name, [endpoint, address, peerAddress]) {
    this.name = name;
    this.endpoint = endpoint;
    this.address = address;
    this._peerAddress = peerAddress;
    this.#cluster = cluster;
    this.#logPath = path.join(cluster._directory, `${name}.log`);
  }

  async kill() {
    await this._guard?.close();
    this._guard = undefined;
  }

  async start() {
    if (!this._guard) this._spawn();
    await this.#cluster._waitUntil(`${this.name} does not listen`, () => getJson(this, "/livez"));
  }

  log() {
    return fs.readFileSync(this.#logPath, "utf8");
  }

  #commandLine() {
    const { nodes, replicas, _lazyReplicas, _directory, _flags } = this.#cluster;
    const commonFlags = ["--id", this.name, "--http-listen", this.endpoint, "--client-listen", this.address];
    if (replicas.includes(this)) {
      const lazyFlag = _lazyReplicas.includes(this) ? ["--lazy"] : [];
      return ["replica", ...commonFlags, "--from", nodes.map((node) => node.address).join(","), ...lazyFlag];
    }
    const members = nodes.map((node) => `${node.name}=${node._peerAddress}`).join(",");
    return ["serve", ...commonFlags, "--cluster", members, "--bootstrap", "--data-dir", _directory,
      "--peer-listen", this._peerAddress, ..._flags];
  }

  _spawn() {
    const cluster = this.#cluster;
    cluster._requireOpen();
    const log = fs.openSync(this.#logPath, "a");
    try {
      this._guard = new Guard(["run", nodeProgram, ...this.#commandLine()], cluster._directoryGuard.pipe, log);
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
  _lazyReplicas = [];
  /** @type {string[]} */
  endpoints = [];
  /** @type {string[]} */
  addresses = [];
  /** @type {net.Socket[]} */
  #portReservations = [];
  #isClosed = false;
  #timeoutMs;

  /**
   * @param {string[]} flags
   * @param {number} timeoutMs
   */
  constructor(flags, timeoutMs) {
    this._flags = flags;
    this.#timeoutMs = timeoutMs;
    this._directory = path.resolve(os.tmpdir(), `tidemark-${randomBytes(8).toString("hex")}`);
    this._directoryGuard = new Guard(["remove", this._directory]);
  }

  async close() {
    this.#isClosed = true;
    // Test runners have no common way to say that a test has failed.
    const report = await this.report();
    if (/^ /m.test(report)) console.warn(report);
    await Promise.all(this.#runningNodes().map((node) => node.kill()));
    await this._directoryGuard.close();
    for (const socket of this.#portReservations) socket.destroy();
  }

  [Symbol.asyncDispose]() {
    return this.close();
  }

  async waitUntilReady() {
    await this._waitUntil("the cluster is not ready", async () => {
      const replies = await Promise.all(this.#runningNodes().map((node) => getJson(node, "/readyz")));
      return replies.length > 0 && replies.every(Boolean);
    });
  }

  leader() {
    return this._waitUntil("there is no leader", async () => {
      for (const node of this.#runningNodes()) {
        if ((await getJson(node, "/v1/status"))?.role === "leader") return node;
      }
    });
  }

  async catchUp() {
    const { token } = await this._waitUntil("there is no leader",
      async () => sendRequest(await this.leader(), CATCH_UP_READ));
    const read = (/** @type {Node} */ node) =>
      sendRequest(node, CATCH_UP_READ, { headers: { "Tidemark-Session": token } });
    await this._waitUntil("a replica is behind",
      async () => (await Promise.all(this.#runningNodes().map(read))).every(Boolean));
  }

  async report({ clear = false } = {}) {
    const method = clear ? "DELETE" : "GET";
    const replies = this._lazyReplicas.filter((replica) => replica._guard)
      .map((replica) => sendRequest(replica, "/lazy-report", { method }));
    return (await Promise.all(replies)).map((reply) => reply?.body ?? "").join("");
  }

  log() {
    return [...this.nodes, ...this.replicas].map((node) => `${node.name}:\n${node.log()}`).join("");
  }

  #runningNodes() {
    return [...this.nodes, ...this.replicas].filter((node) => node._guard);
  }

  _requireOpen() {
    if (this.#isClosed) throw new ClusterError("the cluster is closed");
  }

  /** @param {{nodes: number, replicas: number, lazyReplicas: number}} counts */
  async _start({ nodes, replicas, lazyReplicas }) {
    fs.mkdirSync(this._directory, { mode: 0o700 });
    this.nodes = await this.#reserveNodes("n", nodes);
    await this.#startGroup(this.nodes);
    this.replicas = await this.#reserveNodes("r", replicas + lazyReplicas);
    this._lazyReplicas = this.replicas.slice(replicas);
    if (this.replicas.length > 0) await this.#startGroup(this.replicas);
  }

  /**
   * @param {string} namePrefix
   * @param {number} count
   */
  async #reserveNodes(namePrefix, count) {
    const group = [];
    for (let i = 1; i <= count; i++) {
      const addresses = [];
      while (addresses.length < 3) addresses.push(await reserveAddress(this.#portReservations));
      group.push(new Node(this, `${namePrefix}${i}`, addresses));
    }
    return group;
  }

  /** @param {Node[]} group */
  async #startGroup(group) {
    // A client that could reach an ordinary replica would pass a wrong test there.
    const clientTargets = group.map((node) =>
      (this._lazyReplicas.includes(node) ? node : this._lazyReplicas[0] ?? node));
    this.endpoints = clientTargets.map((node) => node.endpoint);
    this.addresses = clientTargets.map((node) => node.address);
    for (const node of group) node._spawn();
    await this.waitUntilReady();
  }

  /**
   * @template T
   * @param {string} timeoutMessage
   * @param {() => Promise<T | undefined>} condition
   * @returns {Promise<T>}
   */
  async _waitUntil(timeoutMessage, condition) {
    const deadline = performance.now() + this.#timeoutMs;
    for (;;) {
      const result = await condition();
      this._requireOpen();
      if (result) return result;
      const exitedNode = this.#runningNodes().find((node) => node._guard?.exitDescription);
      if (exitedNode) {
        const message = `${exitedNode.name} ${exitedNode._guard?.exitDescription}:\n${exitedNode.log()}`;
        await exitedNode.kill();
        throw new ClusterError(message);
      }
      if (performance.now() > deadline) {
        throw new ClusterError(`${timeoutMessage} after ${this.#timeoutMs} ms:\n${this.log()}`);
      }
      await sleep(POLL_INTERVAL_MS);
    }
  }
}

/** @param {import("./index.js").ClusterOptions} options */
async function startCluster(options = {}) {
  if (typeof options !== "object") throw new TypeError("the options must be an object, such as { nodes: 1 }");
  const { nodes = 3, replicas = 0, lazyReplicas = 0, flags = [], timeoutMs = 30_000, ...others } = options;
  for (const name of Object.keys(others)) throw new TypeError(`unknown option: ${name}`);
  if (!Number.isInteger(nodes) || nodes < 1) {
    throw new TypeError(`nodes must be an integer of at least 1, not ${nodes}`);
  }
  for (const [name, count] of Object.entries({ replicas, lazyReplicas })) {
    if (!Number.isInteger(count) || count < 0) {
      throw new TypeError(`${name} must be an integer of at least 0, not ${count}`);
    }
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

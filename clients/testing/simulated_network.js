"use strict";
// Runs the JavaScript package on simulated sockets and a virtual clock. address_timing_test.py describes the input.

const assert = require("node:assert");
const dns = require("node:dns");
const { EventEmitter } = require("node:events");
const { readFileSync } = require("node:fs");
const net = require("node:net");

const timers = new Set();
const waitingSockets = new Set(); // the sockets that wait for the answer to a read
let [now, scenario] = [0];

class Timer {
  constructor(callback, ms) {
    Object.assign(this, { callback, ms }).refresh();
  }
  refresh() {
    this.dueAt = now + Math.max(this.ms, 1);
    timers.add(this);
  }
  unref = () => this;
}

class Socket extends EventEmitter {
  autoSelectFamilyAttemptedAddresses = [];
  #timer;

  constructor(options) {
    super();
    for (const name of ["ref", "unref", "setNoDelay", "setKeepAlive"]) this[name] = () => this;
    options.lookup(options.host, { all: true }, (_, addresses) => this.#dial(addresses, options));
  }

  get #behaviour() {
    return scenario.addresses[this.remoteAddress].find(({ until }) => now < until * 1000);
  }

  /** Like Node.js, it gives up a slow address if there is another one. */
  #dial([{ address }, ...others], options) {
    this.remoteAddress = address;
    this.autoSelectFamilyAttemptedAddresses.push(`${address}:${options.port}`);
    const { connect, refuses } = this.#behaviour;
    const limitMs = others.length ? options.autoSelectFamilyAttemptTimeout ?? 250 : Infinity;
    this.#timer = setTimeout(() => {
      if (!refuses && connect * 1000 <= limitMs) this.emit("connect");
      else if (others.length) this.#dial(others, options);
      else this.emit("error", new Error("refused"));
    }, Math.min(connect * 1000, limitMs));
  }

  write(data) {
    // Node.js may move a slow socket to the address of its fallback, which the package cannot count.
    if (!data.includes("/readyz") && this.autoSelectFamilyAttemptedAddresses.length === 1) waitingSockets.add(this);
    assert.ok([...waitingSockets]
      .filter((socket) => socket.remoteAddress === this.remoteAddress).length <= scenario.connections);
    const { answer, reply } = this.#behaviour;
    this.#timer = setTimeout(() => {
      waitingSockets.delete(this);
      this.emit(reply ? "data" : "end", Buffer.from(reply));
    }, answer * 1000);
  }

  destroy() {
    waitingSockets.delete(this);
    clearTimeout(this.#timer);
  }
}

net.connect = (options) => new Socket(options);
dns.lookup = (name, _, done) =>
  done(null, scenario.names[name].map((address) => ({ address, family: net.isIP(address) })));
performance.now = () => now;
globalThis.setTimeout = (callback, ms, ...args) => new Timer(() => callback(...args), ms);
globalThis.clearTimeout = (timer) => timers.delete(timer);
Math.random = () => 0.5;
const { Client, Unavailable } = require("../js");

async function timeReadsInSeconds() {
  const options = { timeoutMs: scenario.timeout * 1000, route: scenario.route, maxConnections: scenario.connections };
  const db = new Client(Object.keys(scenario.names), options);
  async function read() {
    for (let count = 0; count < scenario.reads; ++count) await db.get("key");
  }
  let seconds;
  read().then(() => now / 1000, (error) => (error instanceof Unavailable ? Infinity : Promise.reject(error)))
    .then((result) => (seconds = result));
  for (;;) {
    for (let turn = 0; turn < 3; ++turn) await new Promise(setImmediate); // the package defers some steps by a turn
    if (seconds !== undefined) return (db.close(), seconds);
    const next = [...timers].reduce((first, timer) => (timer.dueAt < first.dueAt ? timer : first));
    timers.delete(next);
    now = next.dueAt;
    next.callback();
  }
}

(async () => {
  for (scenario of JSON.parse(readFileSync(0, "utf8"))) {
    now = 0;
    timers.clear();
    console.log(await timeReadsInSeconds());
  }
})();

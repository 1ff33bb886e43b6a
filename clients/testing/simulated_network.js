"use strict";
// Runs the JavaScript package on simulated sockets and a virtual clock. address_timing_test.py describes the input.

const assert = require("node:assert");
const dns = require("node:dns");
const { EventEmitter } = require("node:events");
const { readFileSync } = require("node:fs");
const net = require("node:net");

const timers = new Set();
const unanswered = new Set(); // the sockets that wait for the answer to a read
let [now, cell] = [0];

class Timer {
  constructor(call, ms) {
    Object.assign(this, { call, ms }).refresh();
  }
  refresh() {
    this.at = now + Math.max(this.ms, 1);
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
    options.lookup(options.host, { all: true }, (_, found) => this.#dial(found, options));
  }

  get #behaviour() {
    return cell.addresses[this.remoteAddress].find(({ until }) => now < until * 1000);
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
    if (!data.includes("/readyz") && this.autoSelectFamilyAttemptedAddresses.length === 1) unanswered.add(this);
    assert.ok([...unanswered].filter((one) => one.remoteAddress === this.remoteAddress).length <= cell.connections);
    const { answer, reply } = this.#behaviour;
    this.#timer = setTimeout(() => {
      unanswered.delete(this);
      this.emit(reply ? "data" : "end", Buffer.from(reply));
    }, answer * 1000);
  }

  destroy() {
    unanswered.delete(this);
    clearTimeout(this.#timer);
  }
}

net.connect = (options) => new Socket(options);
dns.lookup = (name, _, done) => done(null, cell.names[name].map((address) => ({ address, family: net.isIP(address) })));
performance.now = () => now;
globalThis.setTimeout = (call, ms, ...values) => new Timer(() => call(...values), ms);
globalThis.clearTimeout = (timer) => timers.delete(timer);
Math.random = () => 0.5;
const { Client, Unavailable } = require("../js");

async function secondsOfRead() {
  const options = { timeoutMs: cell.timeout * 1000, route: cell.route, maxConnections: cell.connections };
  const db = new Client(Object.keys(cell.names), options);
  async function read() {
    for (let count = 0; count < cell.reads; ++count) await db.get("key");
  }
  let seconds;
  read().then(() => now / 1000, (error) => (error instanceof Unavailable ? Infinity : Promise.reject(error)))
    .then((result) => (seconds = result));
  for (;;) {
    for (let turn = 0; turn < 3; ++turn) await new Promise(setImmediate); // the package defers some steps by a turn
    if (seconds !== undefined) return (db.close(), seconds);
    const next = [...timers].reduce((first, one) => (one.at < first.at ? one : first));
    timers.delete(next);
    now = next.at;
    next.call();
  }
}

(async () => {
  for (cell of JSON.parse(readFileSync(0, "utf8"))) {
    now = 0;
    timers.clear();
    console.log(await secondsOfRead());
  }
})();

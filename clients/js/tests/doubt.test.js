"use strict";
// Tests that a write that may have been applied is never reported as failed. The real client runs in virtual time, and
// sees connections, replies, refusals and timeouts in random order. Only the HTTP exchanges are faked.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { Client, Session } = require("../index.js");
const { Endpoint } = require("../lib/endpoint.js");
const { makeSeededRandom } = require("../../testing/generator.js");
const { proxyErrorPage, problemResponse, times } = require("./support.js");

const TIMEOUT_MS = 1000;
const WRITTEN = { status: 200, headers: { etag: '"2"' }, body: '{"commit_index": 2}' };
const broken = (details) => ({ error: new Error("made up"), wasSent: false, shouldReconnect: false, ...details });
// Pairs of [how a fake HTTP exchange ends, whether the write may have been applied]. `undefined` means that no answer
// arrives.
const ENDS = [
  [undefined, true], [undefined, true], [WRITTEN, true], [broken({ wasSent: true }), true],
  [broken({ wasSent: true, shouldReconnect: true }), true], [proxyErrorPage(502), true], [proxyErrorPage(403), true],
  [proxyErrorPage(400), true],
  [problemResponse(504, 13, null, "unknown"), true], [broken(), false], [broken(), false],
  [broken({ isUntrusted: true }), false],
  [problemResponse(503, 11), false], [problemResponse(503, 11), false],
  [problemResponse(401, 10, "access_denied"), false],
  [problemResponse(400, 12), false], [problemResponse(404, 10), false],
  [problemResponse(409, 13, "outcome_forgotten", "unknown"), false],
];

class World {
  now = 0;
  timers = new Set();

  setTimeout = (action, ms) => {
    const timer = { time: this.now + ms, action, unref: () => timer };
    return this.timers.add(timer) && timer;
  };

  exchange = async ({ target }, _, overdueMs, handle) => {
    if (target === "/readyz") return { ...WRITTEN, headers: { "tidemark-cluster": "aa", "tidemark-leader": "n1" } };
    if (target === "/v1/clients") return { ...WRITTEN, body: '{"client": 1, "key": "00"}' };
    const pick = (items) => items[Math.floor(this.random() * items.length)];
    const pause = () => new Promise((resolve) => {
      this.setTimeout(resolve, pick([0, 0.01, 0.1, 0.5]) * this.random() * TIMEOUT_MS);
    });
    const [end, mayApply] = pick(ENDS);
    let [isSent, isCancelled] = [false, false];
    handle.cancel = () => ((isCancelled = true), isSent);
    this.setTimeout(handle.onTimeout, overdueMs);
    await pause();
    if (isCancelled || end?.wasSent === false) return isCancelled ? broken() : end;
    isSent = true;
    this.mayBeApplied ||= mayApply;
    await (end ? pause() : new Promise(() => {}));
    this.isAcknowledged ||= end === WRITTEN;
    return end;
  };

  /** Returns the name of the error, or "none". */
  async write(db) {
    let error;
    this.mayBeApplied = this.isAcknowledged = false;
    this.timers.clear();
    db.put("k", 1, { session: new Session() }).then(() => (error = "none"), ({ name }) => (error = name));
    for (;;) {
      await new Promise(setImmediate);
      if (error) return error;
      const [next] = [...this.timers].sort((one, other) => one.time - other.time);
      if (!this.timers.delete(next)) continue;
      this.now = Math.max(this.now, next.time) + 0.001;
      next.action();
    }
  }
}

test("a write that may have been applied is never reported as failed", async (t) => {
  const [world, seen] = [new World(), new Set()];
  // Replace these functions without t.mock, because t.mock would keep a record of every call.
  for (const [object, name, fake] of [
    [performance, "now", () => world.now], [Math, "random", () => world.random()],
    [globalThis, "setTimeout", world.setTimeout], [globalThis, "clearTimeout", (timer) => world.timers.delete(timer)],
    [Endpoint.prototype, "exchange", world.exchange],
  ]) {
    const real = object[name];
    object[name] = fake;
    t.after(() => (object[name] = real));
  }
  for (let seed = 0; seed < 300; ++seed) {
    world.random = makeSeededRandom(seed);
    const route = seed & 4 ? "nearest" : "ordered";
    const options = { timeoutMs: TIMEOUT_MS, route, maxConnections: seed & 8 ? 2 : 1 };
    const db = new Client(times(1 + (seed % 4), (i) => `127.0.0.${i + 1}`), options);
    for (let i = 0; i < 4; ++i) {
      const error = await world.write(db);
      seen.add(error);
      if (error === "none") assert.ok(world.isAcknowledged, `seed ${seed}`);
      else if (world.mayBeApplied) assert.equal(error, "MayHaveHappened", `seed ${seed}`);
    }
  }
  assert.deepEqual([...seen].sort(), ["MayHaveHappened", "NoEffect", "Unavailable", "none"]);
});

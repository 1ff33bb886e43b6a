"use strict";
// Which aborted calls count against an endpoint, and how writes wait for a client id.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { Session, Unavailable } = require("../index.js");
const { Caller } = require("../lib/caller.js");
const { Queue, fixture, monotonicClock, never, nodes, problemResponse, times } = require("./support.js");

/** Returns a client whose first endpoint hangs, and a function that aborts `count` calls after `ms`. */
async function hanging(t) {
  const [{ client, proxy, key }, move, arrivals] = [await fixture(t), monotonicClock(t), new Queue()];
  const db = client([proxy.endpoint, nodes.endpoints[0]], { timeoutMs: 1_000_000, batchReads: false });
  const hang = ({ url }) => (url === "/readyz" || arrivals.put(), never());
  async function abort(ms, { count = 1, reason, call = (signal) => db.get(key, { signal }) } = {}) {
    proxy.meddle = (request) => (request.url.includes("max_wait_ms=0") ? request.forward() : hang(request));
    const stop = new AbortController();
    const calls = times(count, () => assert.rejects(call(stop.signal)));
    await Promise.all(times(count, () => arrivals.get()));
    move(ms);
    stop.abort(reason);
    await Promise.all(calls);
    proxy.meddle = (request) => request.forward();
  }
  return { db, key, abort };
}

test("the client moves once aborted calls have waited a fifth of the timeout", async (t) => {
  const { db, abort } = await hanging(t);
  for (let i = 0; i < 4; ++i) {
    assert.equal(db.route.reason, "first");
    await abort(50_001);
  }
  assert.deepEqual(db.route, { endpoint: nodes.endpoints[0], reason: "failed" });
});

test("one abort, concurrent ones, long polls and the package's own aborts move no client", async (t) => {
  const { db, key, abort } = await hanging(t);
  const watch = (signal) => db.changes(key, { signal }).next();
  const cases = [[1, 500_000], [1, 50_000, { count: 20 }], [3, 100_000, { call: watch }],
    [3, 100_000, { reason: new Unavailable("no leader has answered") }]];
  for (const [rounds, ms, options] of cases) {
    for (let i = 0; i < rounds; ++i) await abort(ms, options);
    assert.equal(db.route.reason, "first");
    await db.get(key, { session: new Session() }); // an answer ends the count
  }
});

test("a write that waits for another write's client id keeps its own deadline", async (t) => {
  const { through, proxy, key } = await fixture(t);
  const gate = new Queue();
  const held = await through.lock(key, { ttlMs: 20_000 });
  through.close(); // drops the client id
  proxy.script("POST", (request) => gate.get().then(request.forward));
  const other = through.put(`${key}/other`, 1);
  const warn = t.mock.method(process, "emitWarning", () => {});
  // Skip the 20 s that the release may take.
  const { deadlineOf } = Caller.prototype;
  t.mock.method(Caller.prototype, "deadlineOf", function (request) {
    return deadlineOf.call(this, request) - 20_000;
  });
  await held.release();
  assert.match(warn.mock.calls[0].arguments[0], new RegExp(`was not released.*${proxy.endpoint}`));
  gate.put();
  assert.equal((await other).value, 1);
});

test("writes that wait for a client id share its refusal", async (t) => {
  const { through, proxy, key } = await fixture(t);
  proxy.meddle = () => problemResponse(403, 10, "access_denied");
  await Promise.all(times(50, () => assert.rejects(through.put(key, 1), { reason: "access_denied" })));
  assert.equal(proxy.seen.length, 1);
});

test("a later write gets a client id after an earlier write has timed out", async (t) => {
  const { through, proxy, key } = await fixture(t);
  const [arrivals, move] = [new Queue(), monotonicClock(t)];
  proxy.script("POST", () => new Promise((answer) => arrivals.put(answer)));
  const earlier = through.put(key, 1).catch(() => {});
  const answer = await arrivals.get();
  move(50_000);
  const later = through.put(key, 1);
  move(50_000);
  answer(problemResponse(503, 11));
  assert.equal((await later).value, 1);
  await earlier;
});

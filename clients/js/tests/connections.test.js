"use strict";
// The limit on connections.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { Slots } = require("../lib/slots.js");
const {
  CUT_CONNECTION, HOUR_MS, Queue, fixture, isLongPoll, listen, nodes, problemResponse, send, forwardThenAnswer,
  times, virtualTime,
} = require("./support.js");

const outcomesOf = (calls) => Promise.all(calls.map((call) => call.then(() => "done", (error) => error.name)));

test("a burst of calls shares 64 connections", async (t) => {
  const { through, proxy, key } = await fixture(t);
  await Promise.all(times(200, (i) => (i % 2 ? through.get(key) : through.txn([["append", key, i]]))));
  const { size } = new Set(proxy.seen.map((one) => one.port));
  assert.ok(size > 1 && size <= 64, `${size} connections`);
  assert.equal((await through.get(key)).length, 100);
});

test("a write that has waited for a connection, and was delivered, is in doubt", async (t) => {
  const { db, client, proxy, key } = await fixture(t);
  const through = client(proxy.endpoint, { maxConnections: 1 });
  const steps = [forwardThenAnswer(CUT_CONNECTION), () => problemResponse(401, 10, "access_denied")];
  proxy.meddle = (request) => (request.body === "2" ? steps.shift()(request) : request.forward());
  const calls = [through.put(key, 1), through.put(key, 2), through.put(`${key}3`, 3)];
  assert.deepEqual([await outcomesOf(calls), await db.get(key)], [["done", "MayHaveHappened", "done"], 2]);
});

test("a write that never got a connection had no effect", async (t) => {
  const { client, proxy, key } = await fixture(t);
  const through = client(proxy.endpoint, { maxConnections: 1, timeoutMs: 2000 });
  const open = { status: 200, body: '{"client": 1, "key": "00"}' };
  proxy.meddle = ({ method }) => (method === "PUT" ? new Promise(() => {}) : open);
  // The first write keeps the connection until the other writes have given up.
  let ended = 0;
  virtualTime(t, { hangs: () => ended === 29 && proxy.headers("PUT", "host").length > 0 });
  const outcomes = await outcomesOf(times(30, (i) => through.put(key, i).finally(() => ++ended)));
  await send(proxy.endpoint, { url: "/" }); // the proxy has read all that came before
  const delivered = new Set(proxy.seen.map((one) => one.body));
  assert.deepEqual(outcomes, times(30, (i) => (delivered.has(String(i)) ? "MayHaveHappened" : "Unavailable")));
  assert.deepEqual(new Set(outcomes), new Set(["MayHaveHappened", "Unavailable"]));
});

test("long polls leave the connections to other calls", async (t) => {
  const { client, proxy, prefix, key } = await fixture(t);
  const [through, polls] = [client(proxy.endpoint, { maxConnections: 1, timeoutMs: HOUR_MS }), new Queue()];
  proxy.meddle = (request) => (isLongPoll(request) ? new Promise(() => polls.put()) : request.forward());
  times(3, () => through.changes(prefix).next());
  through.mirror(prefix);
  await Promise.all(times(4, () => polls.get()));
  await through.put(key, 1);
  assert.equal(await through.get(key), 1);
});

test("calls that wait for an endpoint leave it when it fails", async (t) => {
  const { client, key } = await fixture(t);
  let asked = 0;
  const makeOverdue = virtualTime(t);
  const silent = await listen(t, ({ url }) => url === "/readyz" || (++asked, makeOverdue()));
  const db = client([silent, nodes.endpoints[0]], { maxConnections: 1, timeoutMs: HOUR_MS, batchReads: false });
  await Promise.all(times(20, () => db.get(key)));
  assert.equal(asked, 1);
});

test("a read that waits for a connection can be aborted, and loses none", async (t) => {
  const { client, proxy, key } = await fixture(t);
  const through = client(proxy.endpoint, { maxConnections: 1, timeoutMs: HOUR_MS, batchReads: false });
  const [stop, arrived, gate] = [new AbortController(), new Queue(), new Queue()];
  proxy.script("GET", (request) => (arrived.put(), gate.get().then(request.forward)));
  const first = through.get(key);
  await arrived.get(); // a read with a signal could otherwise get the connection first
  const [aborted, last] = [through.get(key, { signal: stop.signal }), through.get(key)];
  setImmediate(() => stop.abort());
  await assert.rejects(aborted, { name: "AbortError" });
  gate.put();
  await Promise.all([first, last]);
  assert.equal(proxy.seen.length, 2);
});

test("slots go to retries first, and then in order", async () => {
  const [slots, order] = [new Slots(1), []];
  slots.take({}, HOUR_MS, false);
  const waiting = ["a", "b", "retry"].map(async (name) => {
    await slots.take({}, HOUR_MS, name === "retry");
    order.push(name);
    slots.release();
  });
  slots.release();
  await Promise.all(waiting);
  assert.deepEqual(order, ["retry", "a", "b"]);
});

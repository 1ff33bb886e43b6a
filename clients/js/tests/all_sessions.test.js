"use strict";
// Tests the methods `length`, `all` and `clear` of the store for express-session.

const assert = require("node:assert/strict");
const { createHash } = require("node:crypto");
const { test } = require("node:test");
const { promisify } = require("node:util");
const session = require("express-session");
const { sessionStore } = require("../express.js");
const { clock, site } = require("./site.js");
const { fixture, times } = require("./support.js");

const call = (store, method, ...all) => promisify(store[method]).call(store, ...all);

test("length(), all() and clear() cover every session when a scan needs several requests", async (t) => {
  const { db, prefix } = await fixture(t);
  const [store, ...others] = ["", "admin/", "2"].map((more) => sessionStore(session, db, { prefix: prefix + more }));
  assert.deepEqual([await call(store, "length"), await call(store, "all")], [0, []]);
  const expires = Date.now() + 1e6;
  const keyOf = (i) => prefix + createHash("sha256").update(`id${i}`).digest("hex");
  await db.txn(times(2500, (i) => ["w", keyOf(i), { data: { user: i }, expires }]));
  await call(store, "set", "id2500", { user: 2500, cookie: {} });
  for (const other of others) await call(other, "set", "id0", { user: "other", cookie: {} });
  await db.put(`${prefix}settings`, null);

  assert.equal(await call(store, "length"), 2501);
  assert.deepEqual((await call(store, "all")).map(({ user }) => user).sort((a, b) => a - b), times(2501, (i) => i));
  await call(store, "clear");
  assert.deepEqual([await call(store, "length"), await call(store, "get", "id7")], [0, null]);
  for (const other of others) assert.equal((await call(other, "get", "id0")).user, "other");
  assert.equal(await db.count(prefix), 3);
});

test("all() omits expired sessions", async (t) => {
  const { db, prefix } = await fixture(t);
  const store = sessionStore(session, db, { prefix, ttlMs: 1_000_000 });
  await call(store, "set", "id", { cookie: {} });
  clock(t)(1001);
  assert.deepEqual(await call(store, "all"), []);
});

test("a request in flight does not undo clear()", async (t) => {
  const { app, visit, park } = await site(t);
  app.get("/clear", (req, res) => req.sessionStore.clear(() => res.end()));
  await visit("/login");
  const slow = await park();
  assert.ok((await visit("/clear")).set.tidemark);
  slow.req.session.theme = "light";
  await slow.end();
  assert.equal((await visit("/me")).body, "nobody");
});

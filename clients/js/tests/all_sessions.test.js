"use strict";
// Tests the methods `length`, `all`, `ids` and `clear` of the store for express-session.

const assert = require("node:assert/strict");
const { createHash } = require("node:crypto");
const { test } = require("node:test");
const { promisify } = require("node:util");
const session = require("express-session");
const { sessionStore } = require("../express.js");
const { runExample } = require("./manual.js");
const { mockDateNow, startSite } = require("./site.js");
const { Queue, fixture, problemResponse, times } = require("./support.js");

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
  mockDateNow(t)(1001);
  assert.deepEqual(await call(store, "all"), []);
});

test("a request in flight does not undo clear()", async (t) => {
  const { app, visit, park } = await startSite(t);
  app.get("/clear", (req, res) => req.sessionStore.clear(() => res.end()));
  await visit("/login");
  const slow = await park();
  assert.ok((await visit("/clear")).set.tidemark);
  slow.req.session.theme = "light";
  await slow.end();
  assert.equal((await visit("/me")).body, "nobody");
});

test("a listed id ends its session, but is no login", async (t) => {
  const { db, prefix } = await fixture(t);
  const store = sessionStore(session, db, { prefix, disableTouch: true });
  for (const user of ["ada", "bob"]) await call(store, "set", `id of ${user}`, { user, cookie: {} });
  const listed = await call(store, "all");
  assert.deepEqual(await call(store, "ids"), listed.map(({ id }) => id));
  const { id } = listed.find(({ user }) => user === "ada");
  assert.deepEqual([store.isSameId(id, "id of ada"), store.isSameId(id, "id of bob")], [true, false]);
  await assert.rejects(call(store, "get", id), /only be given to destroy/);
  for (const method of ["set", "touch"]) await assert.rejects(call(store, method, id, { cookie: {} }), /to destroy/);
  assert.equal(await call(store, "get", id.slice(-64)), null);
  await call(store, "destroy", id);
  assert.deepEqual((await call(store, "all")).map(({ user }) => user), ["bob"]);
});

test("the manual's logout everywhere spares the present browser", async (t) => {
  const { app, visit, cookies, db, prefix, stored } = await startSite(t);
  await runExample("/logout-others", { app, store: sessionStore(session, db, { prefix }) });
  for (let browsers = 0; browsers < 3; ++browsers) {
    delete cookies["connect.sid"];
    await visit("/login");
  }
  assert.equal((await visit("/logout-others", { method: "POST" })).status, 204);
  assert.deepEqual([(await stored()).length, (await visit("/me")).body], [1, "ada"]);
});

test("a failure rejects a call that is awaited, and is only a warning if nobody waits", async (t) => {
  const { through, proxy, prefix } = await fixture(t);
  const [store, warnings] = [sessionStore(session, through, { prefix }), new Queue()];
  const { mock } = t.mock.method(process, "emitWarning", (text) => warnings.put(text));
  proxy.meddle = () => problemResponse(403, 10, "access_denied");
  for (const [method, ...all] of [
    ["get", "id"], ["set", "id", { cookie: {} }], ["touch", "id", { cookie: {} }], ["destroy", "id"], ["length"],
    ["all"], ["ids"], ["clear"],
  ]) {
    await assert.rejects(async () => await store[method](...all), { reason: "access_denied" });
    store[method](...all);
    assert.match(await warnings.get(), /^NoEffect/);
    assert.equal(store[method].constructor, Function); // express-openid-connect inspects that
  }
  assert.equal(mock.calls.length, 8);
});

"use strict";
// Tests that the store for express-session handles a million sessions with the client's default timeout.

const assert = require("node:assert/strict");
const { createHash } = require("node:crypto");
const { test } = require("node:test");
const { promisify } = require("node:util");
const session = require("express-session");
const { sessionStore } = require("../express.js");
const { Client } = require("../index.js");
const { encodeAsText } = require("../lib/stored_session.js");
const { nodes, times } = require("./support.js");

const [COUNT, BATCH] = [1_000_000, 2000];

test("length(), all() and clear() work with a million sessions", async (t) => {
  const db = new Client(nodes.other);
  t.after(() => db.close());
  const store = sessionStore(session, db);
  const cookie = { originalMaxAge: null, expires: null, httpOnly: true, path: "/" };
  const keyOf = (user) => `sessions/${createHash("sha256").update(`${user}`).digest("hex")}`;
  const write = (user) => ["w", keyOf(user), encodeAsText({ cookie, user }, Date.now() + 1e7)];
  for (let first = 0; first < COUNT; first += BATCH) await db.txn(times(BATCH, (i) => write(first + i)));

  const call = (method) => promisify(store[method]).call(store);
  await t.test("length", async () => assert.equal(await call("length"), COUNT));
  await t.test("all", async () => assert.equal(new Set((await call("all")).map(({ user }) => user)).size, COUNT));
  await t.test("clear", () => call("clear"));
  assert.equal(await db.count("sessions/"), 0);
});

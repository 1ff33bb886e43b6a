"use strict";
// Visitors without a valid cookie, and what the session store demands of a node.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { promisify } = require("node:util");
const express = require("express");
const expressSession = require("express-session");
const { middleware, sessionStore } = require("../express.js");
const { Session, currentSession, signToken } = require("../index.js");
const { CUT_CONNECTION, fixture, listen, nodes, problemResponse, send } = require("./support.js");

test("assumeNew applies neither after a write in doubt nor to a wrong signature, which warns once", async (t) => {
  const { through, proxy, key } = await fixture(t);
  const warn = t.mock.method(process, "emitWarning", () => {});
  const site = await listen(t, express().use(middleware({ secret: "s", assumeNew: true }))
    .get("/", (req, res) => res.end(req.tidemark.token))
    .post("/", (req, res) => through.put(key, 1).catch(() => res.end())));
  const tokenOf = async (cookie) => (await send(site, { url: "/", headers: { cookie } })).body;
  proxy.script("PUT", CUT_CONNECTION, problemResponse(401, 10, "access_denied"));
  const [cookie] = (await send(site, { method: "POST", url: "/" })).headers["set-cookie"];
  assert.doesNotMatch(cookie, /Max-Age=0/);
  assert.deepEqual([await tokenOf("a=1"), await tokenOf(cookie.split(";")[0]), warn.mock.callCount()], ["new", "", 0]);
  const wrong = `tidemark=${signToken(new Session("new"), "other")}`;
  assert.deepEqual([await tokenOf(wrong), await tokenOf(wrong), warn.mock.callCount()], ["", "", 1]);
});

test("the store accepts no stale answer", async (t) => {
  const { db, key, through, proxy } = await fixture(t);
  const session = new Session();
  await db.put(key, 1, { session });
  const store = sessionStore(expressSession, through);
  await session.run(() => promisify(store.get).call(store, "sid"));
  assert.deepEqual(proxy.seen.map(({ url }) => url.replace(/.*?&/, "")),
    ["stale_if_error_ms=0", "max_staleness_ms=0"]);
});

test("outside of any session, the signed token is empty", () => {
  assert.equal(signToken(currentSession(), "s"), "");
});

test("the store does not take the owner of a login cookie for new", async (t) => {
  const { client, key } = await fixture(t);
  const store = sessionStore(expressSession, client(nodes.lazy));
  await promisify(store.set).call(store, key, { user: "ada" });
  assert.equal((await new Session("new").run(() => promisify(store.get).call(store, key)))?.user, "ada");
});

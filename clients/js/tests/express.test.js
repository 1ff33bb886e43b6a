"use strict";
// The middleware and the session store, in Express.

const assert = require("node:assert/strict");
const { createHmac } = require("node:crypto");
const { Readable } = require("node:stream");
const { test } = require("node:test");
const express = require("express");
const session = require("express-session");
const { middleware, sessionStore } = require("../express.js");
const { mockDateNow, startSite } = require("./site.js");
const {
  controlNodes, fixture, otherClusterToken, tokenIndexOf, listen, problemResponse, send,
} = require("./support.js");

// clients/python/tests/middleware_test.py has the same.
const SIGNED = "9f3a1c20:12:2:5be1c09a.PiHiAqRF9JmIcNGQNpGHNYLmSWgfqAcTbBtpYwxV7A0";

test("the headers wait for the save, so the cookie covers the login", async (t) => {
  const { visit, proxy, stored } = await startSite(t);
  const { set, status, headers } = await visit("/login");
  const [{ modIndex, ttlMs, key }] = await stored();
  assert.deepEqual([status, tokenIndexOf(set.tidemark)], [302, modIndex]);
  assert.match(headers["set-cookie"][1], /; Path=\/; Max-Age=31536000; HttpOnly; SameSite=Lax$/);
  assert.ok(ttlMs > 800_000 && ttlMs <= 1_000_000 && !set["connect.sid"].includes(key.split("/")[1]));
  const me = await visit("/me");
  assert.deepEqual([me.body, me.set], ["ada", {}]);
  assert.equal(proxy.seen.at(-1).headers["tidemark-session"], set.tidemark.split(".")[0]);
});

test("only a cookie that is ours has a token", async (t) => {
  const { visit, cookies } = await startSite(t, { secret: ["newer", "secret"] });
  cookies.tidemark = SIGNED;
  assert.equal((await visit("/token")).body, SIGNED.split(".")[0]);
  delete cookies.tidemark;
  const another = (await visit("/login")).set.tidemark;
  cookies.tidemark = `${SIGNED}; tidemark=${another}`; // neither is known to be the newer
  assert.equal((await visit("/token")).body, "");
  for (const forged of [SIGNED.replace(":12", ":13"), SIGNED.slice(0, -1), SIGNED.split(".")[0], "new", "é.é"]) {
    cookies.tidemark = forged;
    assert.equal((await visit("/token")).body, "");
  }
  for (const options of [undefined, { secret: "" }, { secret: [] }, { secret: "a", cookieName: "a;b" }]) {
    assert.throws(() => middleware(options), TypeError);
  }
});

test("a refused token calls the hook, and the user stays logged in", async (t) => {
  const lost = [];
  const { visit, cookies } = await startSite(t, { onLost: async (req, error) => lost.push([req.url, error.reason]) });
  await visit("/login");
  const token = await otherClusterToken();
  const signature = createHmac("sha256", "secret").update(`tidemark-session:${token}`).digest("base64url");
  cookies.tidemark = `${token}.${signature}`;
  assert.deepEqual([(await visit("/me")).body, (await visit("/me")).body], ["ada", "ada"]);
  assert.deepEqual(lost, [["/me", "token_other_cluster"]]);
});

test("the cookie covers writes in listeners, and those that nobody awaits", async (t) => {
  const { app, visit, through, db, key } = await startSite(t);
  const parts = Array(50).fill("x".repeat(20_000));
  const ways = {
    listener: (req, res) => req.resume().on("end", () => through.put(key, 1).then(() => res.end("ok"))),
    object: (req, res) => (through.put(key, 1), res.writeHead(200, { "Set-Cookie": "own=1" }).end("ok")),
    list: (req, res) => (through.put(key, 1), res.writeHead(200, "Fine", ["Set-Cookie", "own=1"]).end("ok")),
    pipe: (req, res) => (through.put(key, 1), Readable.from(parts).pipe(res)),
  };
  for (const [name, handler] of Object.entries(ways)) {
    app.post(`/${name}`, handler);
    const { set, body } = await visit(`/${name}`, { method: "POST", body: name === "listener" ? parts.join("") : "" });
    assert.equal(tokenIndexOf(set.tidemark), (await db.read(key)).modIndex, name);
    assert.ok(body === (name === "pipe" ? parts.join("") : "ok"), name);
    assert.equal(set.own, ["object", "list"].includes(name) ? "1" : undefined);
  }
});

for (const resave of [false, true]) {
  test(`a page view renews only after a tenth, and sets no cookie; resave: ${resave}`, async (t) => {
    const moveTo = mockDateNow(t);
    const { visit, proxy } = await startSite(t, {}, { resave, cookie: { maxAge: 10_000_000 } });
    await visit("/login");
    for (const [seconds, writes] of [[0, 0], [500, 0], [1200, 1], [1500, 0], [10_900, 1]]) {
      proxy.seen.length = 0;
      moveTo(seconds);
      const { body, set } = await visit("/me");
      assert.deepEqual([body, set.tidemark], ["ada", undefined]);
      assert.deepEqual(proxy.headers("PUT", "if-match").map((match) => match[0]), Array(writes).fill('"'));
    }
    moveTo(22_000);
    assert.equal((await visit("/me")).body, "nobody");
  });
}

test("neither a late renewal nor a late save undoes a logout", async (t) => {
  const { visit, park, stored, proxy } = await startSite(t);
  await visit("/login");
  const [renewal, save] = [await park(), await park()];
  await visit("/logout");
  mockDateNow(t)(500);
  save.req.session.theme = "light";
  await Promise.all([renewal.end(), save.end()]);
  assert.deepEqual([await stored(), proxy.headers("PUT", "host").length], [[], 3]);
});

test("a late save adds only its own changes, also if somebody else ends the response", async (t) => {
  const { visit, park, stored } = await startSite(t);
  await visit("/login");
  const [renewal, late, logout] = [await park(), await park(), await park()];
  delete logout.req.session.user;
  await logout.end();
  mockDateNow(t)(500);
  await renewal.end();
  late.req.session.cart = [1];
  late.req.session.save();
  delete late.req.session.theme;
  const { set } = await renewal.req.tidemark.run(late.end);
  const [{ value, modIndex }] = await stored();
  assert.deepEqual({ ...JSON.parse(value.json), cookie: null }, { cookie: null, cart: [1] });
  assert.equal(tokenIndexOf(set.tidemark), modIndex);
});

test("a cookie that an overlapping write has moved back does not lose the login", async (t) => {
  const { visit, proxy } = await startSite(t);
  await visit("/login");
  // A follower that lacks the session may say so to any read that is not linearizable.
  proxy.meddle =
    (request) => (request.url.endsWith("max_staleness_ms=0") ? request.forward() : problemResponse(404, 20));
  assert.equal((await visit("/me")).body, "ada");
});

test("loading a session leaves the token within reach of a mirror", async (t) => {
  const { visit, park, db } = await startSite(t);
  const { set } = await visit("/login");
  await db.put("elsewhere", 1);
  await controlNodes("settle");
  const { req, end } = await park();
  assert.deepEqual([req.session.user, req.tidemark.token], ["ada", set.tidemark.split(".")[0]]);
  await end();
});

test("the save of a copy does not undo a logout", async (t) => {
  const { visit, park, stored } = await startSite(t);
  await visit("/login");
  const { req, end } = await park();
  await visit("/logout");
  const save = (copy) => new Promise((resolve) => req.sessionStore.set(req.sessionID, { ...copy, seen: 1 }, resolve));
  await save(req.session);
  await req.tidemark.run(() => save(JSON.parse(JSON.stringify(req.session))));
  await end();
  assert.deepEqual(await stored(), []);
});

test("a slow request keeps the lifetime that another one has set", async (t) => {
  const { visit, park, stored } = await startSite(t);
  await visit("/login");
  const [slow, remember] = [await park(), await park()];
  remember.req.session.cookie.maxAge = 50_000_000;
  await remember.end();
  slow.req.session.cart = [1];
  await new Promise((resolve) => slow.req.session.save(resolve));
  await slow.end();
  const [{ value, ttlMs }] = await stored();
  const { cart, cookie } = JSON.parse(value.json);
  assert.ok(cart && ttlMs > 40_000_000 && cookie.originalMaxAge > 40_000_000);
});

test("a response that is held back takes no further headers", async (t) => {
  const { app, visit, through, key } = await startSite(t);
  let refusal;
  app.get("/twice", (req, res) => {
    through.put(key, 1);
    res.send("first");
    try {
      res.status(500).send("the second");
    } catch (error) {
      refusal = `${error.code} ${error.message.slice(0, 18)}`;
    }
  });
  app.get("/stream", (req, res) => ((req.session.user = "ada"), through.put(key, 1), res.write("a"), res.end("b")));
  const { status, body } = await visit("/twice");
  assert.deepEqual([status, body, refusal], [200, "first", "ERR_HTTP_HEADERS_SENT Cannot set headers"]);
  assert.deepEqual([(await visit("/stream")).body, (await visit("/me")).body], ["ab", "ada"]);
});

test("a page view outlives a renewal that fails", async (t) => {
  const { visit, park, proxy } = await startSite(t);
  await visit("/login");
  proxy.script("PUT", problemResponse(403, 10, "access_denied"));
  mockDateNow(t)(200);
  const { req, end } = await park();
  req.session.touch();
  assert.equal(await new Promise((resolve) => req.sessionStore.touch(req.sessionID, req.session, resolve)), null);
  await end();
  assert.equal(proxy.headers("PUT", "host").length, 2); // the end of the request does not wait for another
});

test("the wrong order of middleware is refused", async (t) => {
  const { through } = await fixture(t);
  const app = express().set("env", "test");
  app.use(session({ secret: "a", store: sessionStore(session, through), resave: false, saveUninitialized: false }));
  app.use(middleware({ secret: "a" }));
  assert.match((await send(await listen(t, app), { url: "/" })).body, /must stand before express-session/);
});

"use strict";
// Logins and logouts hold behind a wrapper of the session store. store_outages_test.py covers failures and moves.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { promisify } = require("node:util");
const { mockDateNow, startSite } = require("./site.js");
const { WRAPPERS } = require("./store_wrappers.js");
const { problemResponse } = require("./support.js");

const call = (object, method, ...all) => promisify(object[method]).call(object, ...all);

const LOGOUTS = {
  "the session's destroy": (req) => call(req.session, "destroy"),
  "the store's destroy": (req) => call(req.sessionStore, "destroy", req.sessionID),
  regenerate: (req) => call(req.session, "regenerate"),
  "another request": (req, visit) => visit("/logout"),
};
const LOADS = {
  "the request's session": (req) => req.session,
  "a reloaded session": (req) => call(req.session, "reload").then(() => req.session),
  "a session beside another": (req) => call(req.sessionStore, "get", "other").then(() => req.session),
  "the result of load": (req) => call(req.sessionStore, "load", req.sessionID),
};

for (const [kind, wrap] of Object.entries(WRAPPERS)) {
  test(`behind a wrapper that ${kind}, no save undoes a logout`, async (t) => {
    const { visit, park } = await startSite(t, { wrap });
    for (const [how, logout] of Object.entries(LOGOUTS)) {
      for (const [what, load] of Object.entries(LOADS)) {
        await visit("/login");
        const { req, end } = await park();
        const { sessionID, sessionStore } = req;
        await call(sessionStore, "set", "other", { cookie: {} });
        await req.tidemark.run(async () => {
          const loaded = await load(req);
          await logout(req, visit);
          await call(Object.assign(loaded, { seen: 1 }), "save");
        });
        await end();
        assert.equal(await call(sessionStore, "get", sessionID), null, `${what}, ended by ${how}`);
      }
    }
  });

  test(`behind a wrapper that ${kind}, a slow page view does not undo a login`, async (t) => {
    const { app, visit, park } = await startSite(t, { wrap }, { rolling: true });
    app.get("/bob", (req, res) => req.session.regenerate(() => ((req.session.user = "bob"), res.end())));
    await visit("/login");
    const slow = await park();
    await visit("/bob");
    await slow.end();
    assert.equal((await visit("/me")).body, "bob");
  });

  test(`behind a wrapper that ${kind}, a login may repeat the id`, async (t) => {
    const { app, visit } = await startSite(t, { wrap }, { genid: () => "same" });
    app.get("/bob", (req, res) => req.session.regenerate(() => ((req.session.user = "bob"), res.end())));
    for (const url of ["/login", "/bob", "/bob"]) await visit(url);
    assert.equal((await visit("/me")).body, "bob");
  });

  test(`behind a wrapper that ${kind}, the response waits for a logout at its end`, async (t) => {
    const { app, visit, proxy } = await startSite(t, { wrap }, { unset: "destroy" });
    app.set("env", "test").get("/unset", (req, res) => ((req.session = null), res.send("x".repeat(100_000))));
    await visit("/login");
    const refused = () => (proxy.script("DELETE", problemResponse(403, 10, "access_denied")), visit("/unset"));
    assert.equal((await refused()).status, 500);
    const { set, body } = await visit("/unset");
    assert.deepEqual([Object.keys(set), body.length], [["tidemark"], 100_000]);
    assert.equal((await refused()).status, 500); // during a move, a miss may be a hidden outage
  });
}

// As in a WebSocket, these calls run outside of the request's context.
for (const [kind, wrap] of Object.entries({ ...WRAPPERS, "is absent": undefined })) {
  test(`if the wrapper ${kind}, a reloaded session can undo a page's change`, async (t) => {
    const { app, visit, park } = await startSite(t, { wrap });
    app.get("/admin", (req, res) => res.json((req.session.isAdmin = true)));
    await visit("/login");
    const { req, end } = await park();
    await visit("/admin");
    await call(req.session, "reload");
    delete req.session.isAdmin;
    await call(req.session, "save");
    await end();
    assert.deepEqual(Object.keys(await call(req.sessionStore, "get", req.sessionID)), ["cookie", "user", "theme"]);
  });

  for (const method of ["set", "touch"]) {
    test(`if the wrapper ${kind}, ${method} renews a session that a page has saved meanwhile`, async (t) => {
      const [{ app, visit, park }, moveTo] = [await startSite(t, { wrap }), mockDateNow(t)];
      app.get("/bob", (req, res) => res.json((req.session.user = "bob")));
      await visit("/login");
      const { req, end } = await park();
      await visit("/bob");
      moveTo(900);
      await call(req.sessionStore, method, req.sessionID, req.session.touch());
      moveTo(1500);
      assert.equal((await visit("/me")).body, "bob");
      await end();
    });
  }

  test(`if the wrapper ${kind}, a login outside of the request's context may repeat the id`, async (t) => {
    const { visit, park } = await startSite(t, { wrap }, { genid: () => "same" });
    await visit("/login");
    const { req, end } = await park();
    await call(req.session, "regenerate");
    req.session.user = "bob";
    await end();
    assert.equal((await visit("/me")).body, "bob");
  });
}

test("the store can make a new id behind a wrapper that inherits from the store", async (t) => {
  const wrap = (store) => Object.assign(Object.create(store), { regenerate: store.regenerate.bind(store) });
  const { req, end } = await (await startSite(t, { wrap })).park();
  const { sessionID } = req;
  await call(req.session, "regenerate");
  assert.notEqual(req.sessionID, sessionID);
  await end();
});

test("behind a wrapper, a response with its own writeHead arrives although the handler then closes", async (t) => {
  const { app, visit } = await startSite(t, { wrap: WRAPPERS["is a proxy"] });
  app.get("/close", (req, res) => (res.writeHead(201), res.end("hi"), req.socket.end()));
  await visit("/login");
  const { status, body } = await visit("/close");
  assert.deepEqual([status, body], [201, "hi"]);
});

test("behind a wrapper, a session that is loaded outside of any request does not undo a logout", async (t) => {
  const { visit, park, stored } = await startSite(t, { wrap: WRAPPERS["forwards later"] });
  await visit("/login");
  const { req, end } = await park();
  await end();
  const loaded = await call(req.sessionStore, "load", req.sessionID);
  await visit("/logout");
  await call(loaded, "save");
  assert.deepEqual(await stored(), []);
});

test("a server can close a connection whose response waits for a wrapper that hangs", async (t) => {
  const { visit, park } =
    await startSite(t, { wrap: (store) => Object.assign(WRAPPERS.forwards(store), { touch() {} }) });
  await visit("/login");
  const { req, res, response } = await park();
  res.send("page");
  req.socket.destroy();
  await assert.rejects(response, { code: "ECONNRESET" });
});

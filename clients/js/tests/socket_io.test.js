"use strict";
// The middleware and the session store under the real Socket.IO.

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { promisify } = require("node:util");
const express = require("express");
const session = require("express-session");
const { io: connect } = require("socket.io-client");
const { middleware, sessionStore } = require("../express.js");
const { openRequests } = require("../lib/middleware.js");
const { runExample, secret } = require("./manual.js");
const { HOUR_MS, fixture, nodes, send } = require("./support.js");

const SERVERS = {
  "a current engine.io": require("socket.io").Server,
  "engine.io 6.6.4": require(process.env.OLD_SOCKET_IO).Server,
};
const IDIOMS = {
  "io.engine.use": (io, layer) => io.engine.use(layer),
  "io.use": (io, layer) => io.use((socket, next) => layer(socket.request, {}, next)),
};
const TRANSPORTS = [["websocket"], ["polling"], ["polling", "websocket"]];

/** The site's `db` reads at a lazy replica, which shows only the writes that a read demands. */
async function site(t, Server) {
  const { client, db: writer, prefix, key } = await fixture(t);
  const db = client(nodes.lazy);
  const [app, cookies] = [express(), {}];
  const server = app.listen(0, "127.0.0.1");
  await once(server, "listening");
  const [io, endpoint] = [new Server(server), `127.0.0.1:${server.address().port}`];
  t.after(() => (io.close(), server.closeAllConnections()));
  const cookie = () => Object.entries(cookies).map((pair) => pair.join("=")).join("; ");
  async function post(url) {
    const { status, headers } = await send(endpoint, { method: "POST", url, headers: { cookie: cookie() } });
    assert.equal(status, 200);
    const pairs = (headers["set-cookie"] ?? []).map((line) => line.split(";")[0].split("="));
    Object.assign(cookies, Object.fromEntries(pairs));
  }
  function open(transports, more) {
    const options = { transports, extraHeaders: { cookie: cookie() }, reconnection: false, timeout: HOUR_MS };
    const socket = connect(`http://${endpoint}`, { ...options, ...more });
    t.after(() => socket.close());
    return socket;
  }
  return { db, writer, prefix, key, app, io, post, open };
}

for (const [version, Server] of Object.entries(SERVERS)) {
  for (const [idiom, use] of Object.entries(IDIOMS)) {
    for (const transports of TRANSPORTS) {
      test(`with ${version} and ${idiom}, handlers over ${transports} share the session of the pages`, async (t) => {
        const { db, prefix, key, app, io, post, open } = await site(t, Server);
        const store = sessionStore(session, db, { prefix });
        const layers = [middleware({ secret }), session({ secret, store, resave: false, saveUninitialized: false })];
        app.use(layers).post("/set", (req, res) => res.json(Object.assign(req.session, req.query)));
        app.post("/write", async (req, res) => res.json(await db.put(key, "written")));
        app.post("/logout", (req, res) => req.session.destroy(() => res.end()));
        for (const layer of layers) use(io, layer);
        io.on("connection", (socket) => {
          const req = socket.request;
          const call = (method) => promisify(req.session[method]).call(req.session);
          const handlers = {
            read: () => db.get(key, { session: req.tidemark }),
            save: (changes) => (Object.assign(req.session, changes), call("save")),
            reload: () => call("reload").then(() => ({ ...req.session, cookie: undefined })),
          };
          socket.onAny((name, given, done) => req.tidemark.run(() => handlers[name](given)).catch(String).then(done));
        });

        await post("/set?user=ada");
        const socket = open(transports);
        const ask = (name, given) => socket.emitWithAck(name, given);
        assert.deepEqual(await ask("reload"), { user: "ada" });
        await post("/set?page=2");
        await ask("save", { room: "a" });
        assert.deepEqual(await ask("reload"), { user: "ada", page: "2", room: "a" });
        await post("/logout");
        await ask("save", { room: "b" });
        assert.deepEqual([await ask("reload"), await store.length()], ["Error: failed to load session", 0]);
        await post("/write");
        assert.equal(await ask("read"), "written");

        socket.close();
        while (openRequests.size) await sleep(1);
      });
    }
  }
}

for (const transports of TRANSPORTS) {
  test(`in the manual's example, a handler over ${transports} sees the writes of later pages`, async (t) => {
    const { client, proxy } = await fixture(t);
    const { app, io, post, open, writer, prefix } = await site(t, SERVERS["a current engine.io"]);
    const db = client(proxy.endpoint);
    await runExample("io.engine.use", { app, io, db, store: sessionStore(session, writer, { prefix }) });
    app.post("/login", (req, res) => res.json((req.session.user = "ada")));
    await post("/login");
    const socket = open(transports);
    await writer.put("users/ada/theme", prefix);
    assert.equal(await socket.emitWithAck("theme"), prefix);
    assert.match(proxy.seen.at(-1).url, /max_staleness_ms=0/);
  });
}

for (const [idiom, use] of Object.entries({ ...IDIOMS, "no middleware of its own": () => {} })) {
  for (const transports of TRANSPORTS) {
    test(`with ${idiom}, the handshake over ${transports} sets the socket cookie, and no write waits`, async (t) => {
      const { client, key } = await fixture(t);
      const { io, open } = await site(t, SERVERS["a current engine.io"]);
      const db = client(nodes.endpoints[0], { maxStalenessMs: 3_000_000 }); // a wait would hang the test
      use(io, middleware({ secret }));
      io.on("connection", (socket) =>
        socket.on("save", (done) => db.put(key, 1, { session: socket.request.tidemark }).then(() => done())));
      const socket = open(transports, { withCredentials: true });
      // This client keeps only the cookies of polls.
      const { engine } = socket.io;
      const handshake = engine.transport.ws && once(engine.transport.ws, "upgrade");
      await socket.emitWithAck("save");
      const cookies = handshake ? (await handshake)[0].headers["set-cookie"] : [...engine._cookieJar.cookies];
      assert.match(cookies.join(), /^tidemark_ws\b/);
    });
  }
}

for (const transports of TRANSPORTS) {
  test(`a job that a handler over ${transports} has started does not wait after the socket has closed`, async (t) => {
    const { client, key } = await fixture(t);
    const { io, open } = await site(t, SERVERS["a current engine.io"]);
    const db = client(nodes.endpoints[0], { maxStalenessMs: 1 });
    const warnings = t.mock.method(process, "emitWarning", () => {}).mock;
    io.engine.use(middleware({ secret }));
    const job = new Promise((resolve) => io.on("connection", (socket) =>
      resolve(once(socket, "disconnect").then(() => db.put(key, 1)))));
    const socket = open(transports);
    await once(socket, "connect");
    socket.close();
    await job;
    assert.deepEqual(warnings.calls.map((call) => call.arguments[0]).filter((text) => /waits/.test(text)), []);
  });
}

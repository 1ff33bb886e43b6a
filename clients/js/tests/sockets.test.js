"use strict";
// The socket cookie: which responses set it, and how its user reads.

const assert = require("node:assert/strict");
const { once } = require("node:events");
const http = require("node:http");
const http2 = require("node:http2");
const { test } = require("node:test");
const express = require("express");
const session = require("express-session");
const Fastify = require("fastify");
const { WebSocket, WebSocketServer } = require("ws");
const { middleware, sessionStore } = require("../express.js");
const { plugin } = require("../fastify.js");
const { Session, currentSession, signToken } = require("../index.js");
const { withSession } = require("../web.js");
const { HOUR_MS, Queue, collect, fixture, listen, nodes, problemResponse, send } = require("./support.js");

const secret = "secret";
const ENDLESS_MS = 3_000_000; // a write that waits for this bound hangs its test
const SOCKET_COOKIE = "tidemark_ws=1; Path=/; HttpOnly; SameSite=Lax";

async function serve(t, server) {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  return `127.0.0.1:${server.address().port}`;
}

/** Opens a WebSocket, waits for its first message, and returns the cookies of its handshake. */
async function handshakeCookies(endpoint) {
  const socket = new WebSocket(`ws://${endpoint}`);
  const [[{ headers }]] = await Promise.all([once(socket, "upgrade"), once(socket, "message")]);
  socket.close();
  return headers["set-cookie"] ?? [];
}

/** Runs `page` for a user who has a socket, and whose token covers the value "old". Writes "new" before. */
async function visitWithSocket(db, key, page, options) {
  const user = new Session();
  await db.put(key, "old", { session: user });
  await db.put(key, "new");
  const headers = { cookie: `tidemark=${signToken(user, secret)}; tidemark_ws=1` };
  const handler = withSession(async () => Response.json(await page()), { secret, ...options });
  return (await handler(new Request("http://site/", { headers }))).json();
}

const appWith = (store) =>
  express().use(middleware({ secret }), session({ secret, store, resave: false, saveUninitialized: false }));

const isLinearizable = ({ url, headers }) => url.includes("max_staleness_ms=0") || !headers["tidemark-session"];

for (const socketsWrite of [true, false]) {
  test(`with socketsWrite ${socketsWrite}, a server's first request may be a handshake`, async (t) => {
    const { client, key } = await fixture(t);
    const [db, server] = [client(nodes.endpoints[0], { maxStalenessMs: ENDLESS_MS }), http.createServer()];
    const [layer, warn] = [middleware({ secret, socketsWrite }), t.mock.method(process, "emitWarning")];
    // Like express-ws, run the middleware after the handshake.
    new WebSocketServer({ server }).on("connection", (socket, req) =>
      layer(req, new http.ServerResponse(req), () => db.put(key, 1).then(() => socket.send("saved"))));
    assert.deepEqual(await handshakeCookies(await serve(t, server)), socketsWrite ? [SOCKET_COOKIE] : []);
    assert.equal(warn.mock.callCount(), 0);
  });
}

test("a handshake gets the cookies of its own server's middleware, also if it is written as bytes", async (t) => {
  const [own, sockets] = [middleware({ secret, cookieName: "own" }), new WebSocketServer({ noServer: true })];
  middleware({ secret });
  const server = http.createServer((req, res) => own(req, res, () => res.end())).on("upgrade", (req, socket, head) => {
    const { write } = socket;
    socket.write = (text, ...rest) => write.call(socket, Buffer.from(text), ...rest);
    sockets.handleUpgrade(req, socket, head, (accepted) => accepted.send("hello"));
  });
  const endpoint = await serve(t, server);
  await send(endpoint, { url: "/" });
  assert.deepEqual(await handshakeCookies(endpoint), [SOCKET_COOKIE.replace("tidemark", "own")]);
});

test("a copy of the package that is loaded anew, as in Jest, takes over the handshakes", async (t) => {
  middleware({ secret, cookieName: "earlier" });
  for (const file of ["../lib/node_http.js", "../lib/middleware.js"]) delete require.cache[require.resolve(file)];
  require("../lib/middleware.js").middleware({ secret });
  const server = http.createServer();
  new WebSocketServer({ server }).on("connection", (socket) => socket.send("hello"));
  assert.deepEqual(await handshakeCookies(await serve(t, server)), [SOCKET_COOKIE]);
});

test("Fastify's injectWS works at a server that has served a request", async (t) => {
  const app = await Fastify().register(plugin, { secret }).register(require("@fastify/websocket"));
  app.get("/", { websocket: true }, (socket) => socket.on("message", (text) => socket.send(text)));
  t.after(() => app.close());
  await send(new URL(await app.listen({ host: "127.0.0.1", port: 0 })).host, { url: "/" });
  const socket = await app.injectWS("/");
  socket.send("hello");
  assert.equal(String((await once(socket, "message"))[0]), "hello");
  socket.terminate();
});

test("as on Deno, the request of a handshake may be unreadable after the upgrade", async (t) => {
  const { db, key } = await fixture(t);
  const response = await withSession(async (request) => {
    await db.put(key, 1);
    for (const name of ["get", "has"]) t.mock.method(request.headers, name, () => assert.fail("Request closed"));
    Object.defineProperty(request, "url", { get: () => assert.fail("Request closed") });
    return { status: 101, headers: new Headers() };
  }, { secret })(new Request("http://site/", { headers: { upgrade: "websocket" } }));
  assert.equal(response.headers.getSetCookie()[0], SOCKET_COOKIE);
});

test("a WebSocket over HTTP/2 gets the socket cookie", async (t) => {
  const layer = middleware({ secret });
  const server = http2.createServer({ settings: { enableConnectProtocol: true } }, () => {})
    .on("connect", (req, res) => layer(req, res, () => res.writeHead(200).end()));
  const browser = http2.connect(`http://${await serve(t, server)}`);
  await once(browser, "remoteSettings");
  const [headers] = await once(browser.request({ ":method": "CONNECT", ":protocol": "websocket" }), "response");
  browser.destroy();
  assert.deepEqual(headers["set-cookie"], [SOCKET_COOKIE]);
});

test("a stream of JSON lines sets the socket cookie and is private, but a whole file stays public", async (t) => {
  const app = express().use(middleware({ secret }), (req, res, next) => {
    res.set({ "Content-Type": "application/x-ndjson", "Cache-Control": "public" });
    next();
  });
  app.get("/send", (req, res) => res.send("1\n")).get("/end", (req, res) => res.end("1\n"));
  app.get("/stream", (req, res) => res.write("1\n", () => res.end()));
  const [endpoint, found] = [await listen(t, app), []];
  for (const url of ["/send", "/end", "/stream"]) {
    const { headers } = await send(endpoint, { url });
    found.push([headers["set-cookie"], headers["cache-control"]]);
  }
  assert.deepEqual(found, [[undefined, "public"], [undefined, "public"], [[SOCKET_COOKIE], "private"]]);
});

test("a public file whose request changes the session is private", async (t) => {
  const { db, prefix } = await fixture(t);
  const store = sessionStore(session, db, { prefix });
  const app = appWith(store);
  app.use((req, res) => ((req.session.visits = (req.session.visits ?? 0) + 1), res.sendFile(__filename)));
  const endpoint = await listen(t, app);
  const login = (await send(endpoint, { url: "/" })).headers["set-cookie"].find((line) => line.startsWith("connect"));
  const { headers } = await send(endpoint, { url: "/", headers: { cookie: login.split(";")[0] } });
  assert.match(headers["set-cookie"].join(), /tidemark_pending/);
  assert.match(headers["cache-control"], /^private, max-age/);
});

test("each kind of first read sees a socket's write", async (t) => {
  const { client, key, prefix } = await fixture(t);
  const db = client(nodes.lazy);
  for (const read of [
    () => db.get(key, { maxStalenessMs: HOUR_MS }), async () => (await db.getMany([key]))[0],
    async () => (await collect(db.scan(prefix)))[0].value, () => db.mirror(prefix).get(key),
    () => db.mirror(prefix, { assumeNew: true }).get(key), () => db.get(key, { staleIfErrorMs: "any" }),
    () => db.get(key, { session: new Session(currentSession().token) }),
  ]) assert.equal(await visitWithSocket(db, key, read), "new");
  assert.equal(await visitWithSocket(db, key, () => db.get(key), { socketsWrite: false }), "old");
});

test("a page makes one linearizable read, however many keys it reads in turn or at once", async (t) => {
  const { client, db: writer, proxy, key, prefix } = await fixture(t);
  for (const db of [client(proxy.endpoint), client(proxy.endpoint, { batchReads: false })]) {
    proxy.seen.length = 0;
    await visitWithSocket(writer, key, async () => {
      await Promise.all([db.get(key), db.get(`${key}2`), db.getMany([key]), db.count(prefix)]);
      return [await db.get(key), await db.get(key)];
    });
    assert.equal(proxy.seen.filter((request) => request.url !== "/readyz" && isLinearizable(request)).length, 1);
  }
});

test("a job gets no token before the first read or write", async (t) => {
  const { db, key } = await fixture(t);
  const hasToken = () => Boolean(signToken(currentSession(), secret));
  for (const call of [() => db.get(key), () => db.put(key, 1)]) {
    const page = async () => [hasToken(), await call().then(hasToken)];
    assert.deepEqual(await visitWithSocket(db, key, page), [false, true]);
  }
});

test("without a leader, a read with staleIfErrorMs falls back on the token", async (t) => {
  const { db: writer, client, proxy, key } = await fixture(t);
  const db = client(proxy.endpoint);
  proxy.ignoresProbes = true;
  proxy.meddle = (request) => (isLinearizable(request) ? problemResponse(503, 11) : request.forward());
  assert.match(await visitWithSocket(writer, key, () => db.get(key, { staleIfErrorMs: "any" })), /old|new/);
});

test("the read that falls back on the token allows no more staleness than the time that has passed", async (t) => {
  const { db: writer, client, proxy, key } = await fixture(t);
  const [db, startedAt] = [client(proxy.endpoint, { maxStalenessMs: HOUR_MS }), performance.now()];
  proxy.ignoresProbes = true;
  proxy.meddle = (request) => (isLinearizable(request) ? problemResponse(503, 11) : request.forward());
  assert.equal(await visitWithSocket(writer, key, () => db.get(key)), "new");
  assert.ok(/max_staleness_ms=(\d+)/.exec(proxy.seen.at(-1).url)[1] <= performance.now() - startedAt);
});

test("the stale-if-error of a node serves a user with a socket", async (t) => {
  const { db: writer, client, proxy, key } = await fixture(t);
  const db = client(proxy.endpoint);
  proxy.ignoresProbes = true;
  // The node's default applies only to a read without a bound.
  proxy.meddle = (request) => (request.url.includes("max_staleness_ms") ? problemResponse(503, 11, "stale") :
    request.forward().then((answer) => ({ ...answer, headers: { ...answer.headers, "tidemark-stale": "5000" } })));
  assert.match(await visitWithSocket(writer, key, () => db.get(key)), /old|new/);
});

test("a user with a socket gets a token that includes a job's write", async (t) => {
  const { db, key } = await fixture(t);
  const [user, job] = [new Session(), new Session()];
  await db.put(key, "old", { session: user });
  await db.put(key, "new", { session: job });
  const headers = { cookie: `tidemark=${signToken(user, secret)}; tidemark_ws=1` };
  const handler = withSession(() => (currentSession().include(job), new Response()), { secret });
  const [line] = (await handler(new Request("http://site/", { headers }))).headers.getSetCookie();
  assert.equal(line.split(";")[0], `tidemark=${signToken(job, secret)}`);
});

test("with socketsWrite false, an event stream sets no cookie and ends at once", async (t) => {
  const { client, key } = await fixture(t);
  const db = client(nodes.endpoints[0], { maxStalenessMs: ENDLESS_MS });
  const layer = middleware({ secret, socketsWrite: false });
  const endpoint = await listen(t, (req, res) => layer(req, res, () => {
    res.writeHead(200, { "content-type": "text/event-stream" }).flushHeaders();
    db.put(key, 1).then(() => res.end());
  }));
  assert.equal((await send(endpoint, { url: "/" })).headers["set-cookie"], undefined);
});

test("the next page sees a login session that a socket has saved", async (t) => {
  const { client, prefix } = await fixture(t);
  const [store, requests] = [sessionStore(session, client(nodes.lazy), { prefix }), new Queue()];
  const app = appWith(store);
  app.post("/", (req, res) => res.json((req.session.room = "old"))).get("/", (req, res) => res.json(req.session.room));
  app.get("/events", (req, res) => (res.type("text/event-stream").flushHeaders(), requests.put(req)));
  const endpoint = await listen(t, app);
  const pairsOf = ({ headers }) => headers["set-cookie"].map((line) => line.split(";")[0]);
  const jar = pairsOf(await send(endpoint, { method: "POST", url: "/" }));
  const headers = { cookie: jar.join("; ") };
  const [events] = await once(http.get(`http://${endpoint}/events`, { headers }), "response");
  events.on("error", () => {});
  const req = await requests.get();
  await new Promise((resolve) => Object.assign(req.session, { room: "new" }).save(resolve));
  const { body } = await send(endpoint, { url: "/", headers: { cookie: [...jar, ...pairsOf(events)].join("; ") } });
  assert.equal(body, '"new"');
});

"use strict";
// withSession under @hono/node-server, which replaces the global Response by a class of its own.

const assert = require("node:assert/strict");
const { once } = require("node:events");
const { test } = require("node:test");
const { serve, upgradeWebSocket } = require("@hono/node-server");
const { Hono } = require("hono");
const { WebSocket, WebSocketServer } = require("ws");
const { currentSession } = require("../index.js");
const { withSession } = require("../web.js");
const { Queue, fixture, nodes } = require("./support.js");

const ENDLESS_MS = 3_000_000; // a write that waits for this bound hangs its test
const TYPES = ["text/event-stream", "text/html", "text/plain"];

async function serveApp(t, app, wrap = (handler) => handler) {
  const websocket = { server: new WebSocketServer({ noServer: true }) };
  const fetch = wrap(withSession(app.fetch, { secret: "secret" }));
  const server = serve({ fetch, hostname: "127.0.0.1", port: 0, websocket });
  await once(server, "listening");
  t.after(() => server.close().closeAllConnections());
  return `127.0.0.1:${server.address().port}`;
}

/** Returns a response that sends "a", and then the result of `work`. */
function streamOf(type, work) {
  const parts = [() => "a", work];
  const pull = async (out) => (parts.length ? out.enqueue(Buffer.from(await parts.shift()())) : out.close());
  return new Response(new ReadableStream({ pull }, { highWaterMark: 0 }), { headers: { "content-type": type } });
}

/** Returns a function that writes, and says whether that write had to wait. */
async function waitingWriter(t) {
  const { client, key } = await fixture(t);
  const db = client(nodes.endpoints[0], { maxStalenessMs: 1 });
  const warnings = t.mock.method(process, "emitWarning", () => {}).mock;
  return async (session) => {
    const earlierCount = warnings.callCount();
    await db.put(key, 1, { session });
    return /waits/.test(warnings.calls[earlierCount]?.arguments[0]) ? "waited" : "returned at once";
  };
}

for (const type of TYPES) {
  for (const passesSession of [false, true]) {
    test(`a write ${passesSession ? "with" : "without"} a session in a stream of ${type} waits`, async (t) => {
      const [write, hasHeaders] = [await waitingWriter(t), new Queue()];
      const app = new Hono().get("/", () => {
        const session = passesSession ? currentSession() : undefined;
        return streamOf(type, () => hasHeaders.get().then(() => write(session)).catch(String));
      });
      // An application's own wrapper may pass on only the request.
      for (const wrap of [undefined, (handler) => (request) => handler(request)]) {
        const response = await fetch(`http://${await serveApp(t, app, wrap)}/`);
        hasHeaders.put();
        assert.equal(await response.text(), "awaited");
      }
    });
  }

  test(`a write after a stream of ${type} has ended does not wait`, async (t) => {
    const { client, key } = await fixture(t);
    const warnings = t.mock.method(process, "emitWarning", () => {}).mock;
    const [hasHeaders, sessions] = [new Queue(), new Queue()];
    const app = new Hono().get("/", (c) => {
      const session = currentSession();
      c.env.outgoing.on("finish", () => sessions.put(session));
      return streamOf(type, () => hasHeaders.get().then(() => "b"));
    });
    const response = await fetch(`http://${await serveApp(t, app)}/`);
    hasHeaders.put();
    assert.equal(await response.text(), "ab");
    await client(nodes.endpoints[0], { maxStalenessMs: ENDLESS_MS }).put(key, 1, { session: await sessions.get() });
    assert.match(warnings.calls[0].arguments[0], /came too late/);
  });
}

test("a write without a session in a WebSocket waits", async (t) => {
  const write = await waitingWriter(t);
  const onMessage = async (_, socket) => socket.send(await write());
  const app = new Hono().get("/", upgradeWebSocket(() => ({ onMessage })));
  const socket = new WebSocket(`ws://${await serveApp(t, app)}/`);
  await once(socket, "open");
  socket.send("save");
  const [answer] = await once(socket, "message");
  socket.close();
  assert.equal(String(answer), "waited");
});

test("a write in a streamed page needs no wait if the staleness bound is zero", async (t) => {
  const { client, key } = await fixture(t);
  const [db, hasHeaders] = [client(nodes.endpoints[0], { maxStalenessMs: 0 }), new Queue()];
  const write = () => hasHeaders.get().then(() => db.put(key, 1)).then(() => "b");
  const response = await fetch(`http://${await serveApp(t, new Hono().get("/", () => streamOf("text/html", write)))}/`);
  hasHeaders.put();
  assert.equal(await response.text(), "ab");
});

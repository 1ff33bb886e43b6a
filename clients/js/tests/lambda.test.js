"use strict";
// Express behind an adapter for AWS Lambda, which gives the response a stand-in for a socket.

const assert = require("node:assert/strict");
const { once } = require("node:events");
const http = require("node:http");
const { Readable } = require("node:stream");
const { test } = require("node:test");
const express = require("express");
const session = require("express-session");
const { middleware, sessionStore } = require("../express.js");
const { fixture } = require("./support.js");

/** Returns the bytes that the response has written by the time at which it seems to have ended. */
async function invoke(app, method, url) {
  const req = Object.assign(new http.IncomingMessage({ readable: false }), { method, url, complete: true });
  const res = new http.ServerResponse(req);
  const nothing = () => {};
  let sent = "";
  res.assignSocket({
    writable: true, _writableState: {}, on: nothing, removeListener: nothing, cork: nothing, uncork: nothing,
    destroy: nothing, write: (data, _, done) => ((sent += data), void done?.()), // serverless-express returns nothing
  });
  await app(req, res);
  if (!res.writableEnded) await once(res, "finish");
  return sent;
}

test("a response that waits for a write reaches the adapter whole", { timeout: 100_000 }, async (t) => {
  const { db, prefix, key } = await fixture(t);
  const ended = [];
  const app = express().use(middleware({ secret: "secret" }));
  const store = sessionStore(session, db, { prefix });
  app.all("/login", session({ secret: "secret", store, resave: false, saveUninitialized: false }), (req, res) => {
    req.session.user = "ada";
    res.status(201).send("welcome");
  });
  app.all("/write", (req, res) => {
    db.put(key, 1);
    ended.push(res.status(201).send("welcome").writableEnded);
  });
  for (const method of ["GET", "POST"]) {
    for (const url of ["/login", "/write"]) {
      assert.match(await invoke(app, method, url), /^HTTP\/1.1 201[^]*tidemark=[^]*welcome$/, `${method} ${url}`);
    }
  }
  assert.deepEqual(ended, [true, true]);
});

test("a piped response whose first piece was held back reaches the adapter whole", { timeout: 100_000 }, async () => {
  const pieces = ["a", "b", "c"].map((letter) => letter.repeat(100_000));
  const app = express().use(middleware({ secret: "secret" }), (req, res) => Readable.from(pieces).pipe(res));
  const sent = await invoke(app, "POST", "/");
  assert.ok(pieces.every((piece) => sent.includes(piece)));
});

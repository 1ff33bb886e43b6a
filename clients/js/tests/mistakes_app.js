"use strict";
// Stores a note and shows it, with the mistake that the path names: node mistakes_app.js PORT ENDPOINTS.

const { AsyncResource } = require("node:async_hooks");
const express = require("express");
const { Client, Session, currentSession } = require("tidemark");
const { middleware } = require("tidemark/express");

// A slow read must not be sent twice, because the test counts reads.
const db = new Client(process.argv[3], { timeoutMs: 600_000 });
const pool = new AsyncResource("pool"); // calls back in its own context, as a connection pool does
const jobs = [];

express().use(middleware({ secret: "for this test only" }))
  .get("/write/:mistake/:key", async ({ params: { mistake, key } }, res) => {
    const session = currentSession();
    await db.put("visited", true); // a user without any write has no cookie, and reads linearizably
    const before = session.token;
    await pool.runInAsyncScope(() => db.put(key, "note", mistake === "pool" ? {} : { session }));
    jobs.push(mistake === "job" ? before : session.token);
    res.end();
  })
  .get("/show/:mistake/:key", async ({ params: { mistake, key } }, res) =>
    res.end(await db.get(key, mistake === "new" ? { session: new Session("new") } : {})))
  .get("/work/:mistake/:key", async ({ params: { key } }, res) =>
    res.end(await db.get(key, { session: new Session(jobs.pop()) })))
  .listen(Number(process.argv[2]), "127.0.0.1");

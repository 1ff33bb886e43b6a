"use strict";
// Serves one request of an Express site that keeps its sessions in Tidemark. It is used like django_site.py.
// COMPACT=true sets the store's option `compact`.

const fs = require("node:fs");
const express = require("express");
const session = require("express-session");
const { Client } = require("../../clients/js");
const { middleware, sessionStore } = require("../../clients/js/express");

const [endpoint, cookieHeader, changes, oldFolder, step] = process.argv.slice(2);
const secret = "the secret of the samples";
const db = new Client(endpoint, { timeoutMs: 60_000 });
const app = express();
let token;

function oldStore() {
  const [store, file] = [new session.MemoryStore(), `${oldFolder}/express.json`];
  if (fs.existsSync(file)) store.sessions = JSON.parse(fs.readFileSync(file, "utf8"));
  process.on("exit", () => fs.writeFileSync(file, JSON.stringify(store.sessions)));
  return store;
}
const store = sessionStore(session, db, {
  ...(oldFolder && { move: { from: oldStore(), step: Number(step) } }),
  ...(process.env.COMPACT === "true" && { compact: true }),
});

app.use(middleware({ secret }));
app.use((req, _, next) => {
  token = req.tidemark.token ?? null;
  next();
});
app.use(session({
  secret, store, resave: false, saveUninitialized: false,
  cookie: { maxAge: 100 * 365 * 86_400_000 }, // so that the samples do not expire
}));
app.get("/", (req, res, next) => {
  const found = { token, session: { ...req.session, cookie: undefined } };
  if (changes === "null") return req.session.destroy((error) => (error ? next(error) : res.json(found)));
  Object.assign(req.session, JSON.parse(changes));
  return res.json(found);
});

const server = app.listen(0, "127.0.0.1", () => {
  const options = { host: "127.0.0.1", port: server.address().port, headers: { cookie: cookieHeader }, agent: false };
  require("node:http").get(options, async (response) => {
    const found = await require("node:stream/consumers").json(response);
    const cookies = (response.headers["set-cookie"] ?? []).map((line) => /^(.*?)=([^;]*)/.exec(line).slice(1));
    console.log(JSON.stringify({ ...found, cookies: Object.fromEntries(cookies) }));
    server.close();
    db.close();
  });
});

"use strict";
// Serves one request of a Fastify site that keeps its sessions in Tidemark. It is used like express_site.js.

const { Client } = require("../../clients/js");
const { plugin, sessionStore } = require("../../clients/js/fastify");

const [endpoint, cookieHeader, changes] = process.argv.slice(2);
const secret = "the secret of the samples";
const db = new Client(endpoint, { timeoutMs: 60_000 });
const store = sessionStore(db, process.env.COMPACT === "true" ? { compact: true } : undefined);
const app = require("fastify")();
let token;

app.register(plugin, { secret });
app.addHook("onRequest", async (request) => {
  token = request.tidemark.token ?? null;
});
app.register(require("@fastify/cookie"));
app.register(require("@fastify/session"), {
  secret: secret.repeat(2), store, saveUninitialized: false,
  cookie: { secure: false, maxAge: 100 * 365 * 86_400_000 }, // so that the samples do not expire
});
app.get("/", async ({ session }) => {
  const own = Object.entries(session).filter(([name]) => name !== "cookie" && !name.startsWith("_"));
  if (changes === "null") await session.destroy();
  else Object.assign(session, JSON.parse(changes));
  return { token, session: Object.fromEntries(own) };
});

app.listen({ host: "127.0.0.1", port: 0 }).then(async (url) => {
  const response = await fetch(url, { headers: { cookie: cookieHeader } });
  const cookies = response.headers.getSetCookie().map((line) => /^(.*?)=([^;]*)/.exec(line).slice(1));
  console.log(JSON.stringify({ ...await response.json(), cookies: Object.fromEntries(cookies) }));
  await app.close();
  db.close();
});

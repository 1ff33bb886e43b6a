"use strict";
// Serves /ADAPTER/ACTION?key=KEY with each adapter, for cookies_test.py: cookie_site.js PORT ENDPOINT PACKAGE

const { AsyncLocalStorage } = require("node:async_hooks");
const http = require("node:http");
const express = require("express");
const session = require("express-session");
const Fastify = require("fastify");

const [port, endpoint, packageDir] = process.argv.slice(2);
const { Client, MayHaveHappened } = require(packageDir);
const { middleware, sessionStore } = require(`${packageDir}/express.js`);
const [db, secret] = [new Client(endpoint, { timeoutMs: 100_000 }), "secret"];

/** Returns the body, and the headers with the cookie that the response forwards. */
async function performAction(url) {
  const { pathname, searchParams: query } = new URL(url, "http://site");
  const headers = { "content-type": "text/html" };
  if (pathname.endsWith("/read")) return [(await db.get(query.get("key"))) ?? "missing", headers];
  await db.put(query.get("key"), "saved").catch((error) => error instanceof MayHaveHappened || Promise.reject(error));
  if (!query.has("backend")) return ["ok", headers];
  const response = await fetch(query.get("backend"), { method: "POST" });
  return ["ok", { ...headers, "set-cookie": response.headers.getSetCookie()[0] }];
}

async function handler({ url }) {
  const [body, headers] = await performAction(url);
  return new Response(body, { headers });
}

const toFetchRequest = ({ url, method, headers }) => new Request(`http://site${url}`, { method, headers });

const toNodeHandler = (fetchHandler) => async (req, res) => {
  const response = await fetchHandler(toFetchRequest(req));
  res.writeHead(response.status, [...response.headers].flat()).end(await response.text());
};

const tidemarkMiddleware = middleware({ secret });
const fastify = Fastify().register(require(`${packageDir}/fastify.js`).plugin, { secret });
fastify.all("/*", async (request, reply) => {
  const [body, headers] = await performAction(request.url);
  return reply.headers(headers).send(body);
});
const nextHeadersStorage = new AsyncLocalStorage();
const next = require(`${packageDir}/next.js`).nextSessions(
  { headers: () => nextHeadersStorage.getStore(), cookies: () => new Map() }, { secret });

const APPS = {
  express: express().use(tidemarkMiddleware, session({
    secret, store: sessionStore(session, db), resave: false, saveUninitialized: false,
  }), async (req, res) => {
    if (req.query.user) req.session.user = req.query.user;
    const [body, headers] = await performAction(req.url);
    res.set(headers).send(body);
  }),
  writehead: (req, res) => tidemarkMiddleware(req, res, async () => {
    const [body, headers] = await performAction(req.url);
    res.writeHead(200, headers).end(body);
  }),
  fastify: (req, res) => fastify.routing(req, res),
  web: toNodeHandler(require(`${packageDir}/web.js`).withSession(handler, { secret })),
  next: toNodeHandler((request) => nextHeadersStorage.run(request.headers, () => next.route(handler)(request))),
};

fastify.ready(() => http.createServer((req, res) => {
  const app = APPS[req.url.split("/")[1]];
  return app ? app(req, res) : res.writeHead(404).end();
}).listen(port, "127.0.0.1"));

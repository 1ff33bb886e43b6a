"use strict";
// Serves /ADAPTER/ACTION?key=KEY with each adapter, for cookies_test.py: cookie_site.js PORT ENDPOINT PACKAGE

const { AsyncLocalStorage } = require("node:async_hooks");
const http = require("node:http");
const express = require("express");
const session = require("express-session");
const Fastify = require("fastify");

const [port, endpoint, folder] = process.argv.slice(2);
const { Client, MayHaveHappened } = require(folder);
const { middleware, sessionStore } = require(`${folder}/express.js`);
const [db, secret] = [new Client(endpoint, { timeoutMs: 100_000 }), "secret"];

/** Returns the body, and the headers with the cookie that the response forwards. */
async function act(url) {
  const { pathname, searchParams: query } = new URL(url, "http://site");
  const headers = { "content-type": "text/html" };
  if (pathname.endsWith("/read")) return [(await db.get(query.get("key"))) ?? "missing", headers];
  await db.put(query.get("key"), "saved").catch((error) => error instanceof MayHaveHappened || Promise.reject(error));
  if (!query.has("backend")) return ["ok", headers];
  const response = await fetch(query.get("backend"), { method: "POST" });
  return ["ok", { ...headers, "set-cookie": response.headers.getSetCookie()[0] }];
}

async function handler({ url }) {
  const [body, headers] = await act(url);
  return new Response(body, { headers });
}

const requestOf = ({ url, method, headers }) => new Request(`http://site${url}`, { method, headers });

const served = (wrapped) => async (req, res) => {
  const response = await wrapped(requestOf(req));
  res.writeHead(response.status, [...response.headers].flat()).end(await response.text());
};

const layer = middleware({ secret });
const fastify = Fastify().register(require(`${folder}/fastify.js`).plugin, { secret });
fastify.all("/*", async (request, reply) => {
  const [body, headers] = await act(request.url);
  return reply.headers(headers).send(body);
});
const inNext = new AsyncLocalStorage();
const next = require(`${folder}/next.js`).nextSessions(
  { headers: () => inNext.getStore(), cookies: () => new Map() }, { secret });

const APPS = {
  express: express().use(layer, session({
    secret, store: sessionStore(session, db), resave: false, saveUninitialized: false,
  }), async (req, res) => {
    if (req.query.user) req.session.user = req.query.user;
    const [body, headers] = await act(req.url);
    res.set(headers).send(body);
  }),
  writehead: (req, res) => layer(req, res, async () => {
    const [body, headers] = await act(req.url);
    res.writeHead(200, headers).end(body);
  }),
  fastify: (req, res) => fastify.routing(req, res),
  web: served(require(`${folder}/web.js`).withSession(handler, { secret })),
  next: served((request) => inNext.run(request.headers, () => next.route(handler)(request))),
};

fastify.ready(() => http.createServer((req, res) => {
  const app = APPS[req.url.split("/")[1]];
  return app ? app(req, res) : res.writeHead(404).end();
}).listen(port, "127.0.0.1"));

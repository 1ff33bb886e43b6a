"use strict";
// The driver with which tidemark_server.check_client tests the JavaScript package (docs/any-language.md).

const { createInterface } = require("node:readline");
const { Client, HistoryLost, MayHaveHappened, NoEffect, Session } = require("../js/index.js");
const { SessionCookie } = require("../js/lib/cookie.js");
const { parse, stringify } = require("../js/lib/json.js");

const sessions = new Map();
let db, sessionCookie;

const operations = {
  start({ endpoints, timeout_ms: timeoutMs, secret }) {
    [db, sessionCookie] = [new Client(endpoints, { timeoutMs }), new SessionCookie({ secret })];
    return ["cookie", "overlap"];
  },
  get: ({ key }, session) => db.get(key, { session }),
  put: ({ key, value }, session) => db.put(key, value, { session }),
  create: ({ key, value }, session) => db.put(key, value, { ifAbsent: true, session }),
  add: ({ key }, session) => db.increment(key, 1, { session }),
  sign: (_, session) => sessionCookie.signedValueOf(session),
  verify: ({ session: name, cookie }) => void sessions.set(name, sessionCookie.sessionOf(`tidemark=${cookie}`)),
};

function errorKindOf(error) {
  if (error instanceof MayHaveHappened) return "unknown";
  if (error instanceof HistoryLost) return "lost";
  if (error instanceof NoEffect) return "failed";
  throw error;
}

createInterface({ input: process.stdin }).on("line", async (line) => {
  const operation = parse(line);
  const { id, op, session: name } = operation;
  if (!sessions.has(name)) sessions.set(name, new Session());
  try {
    console.log(stringify({ id, value: (await operations[op](operation, sessions.get(name))) ?? null }));
  } catch (error) {
    console.log(stringify({ id, error: errorKindOf(error) }));
  }
});

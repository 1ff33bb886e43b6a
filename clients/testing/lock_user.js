"use strict";
// Uses a lock as `tidemark lock` does: lock_user.js ENDPOINTS NAME OPTIONS. See locks_test.py.

require("./child_clock.js");
const { once } = require("node:events");
const { Client } = require("../js/index.js");

const STATUS = { LockTimeout: 1, Unavailable: 3, MayHaveHappened: 3, LockLost: 4, AbortError: 130 };
const [endpoints, name, options] = process.argv.slice(2);
const { ttl, wait, timeout, users } = JSON.parse(options);
const db = new Client(endpoints, { timeoutMs: timeout * 1000 });
const endOfInput = once(process.stdin.resume(), "end");
const stops = Array.from({ length: users }, () => new AbortController());
process.on("SIGINT", () => stops.forEach((stop) => stop.abort()));

const use = ({ signal }) => db.lock(name, { ttlMs: ttl * 1000, timeoutMs: wait * 1000, signal }, (held) => {
  console.log(String(held.fencingToken));
  return Promise.race([endOfInput, once(held.signal, "abort")]);
});

Promise.all(stops.map(use))
  .catch((error) => (process.exitCode = STATUS[error.name] ?? (console.error(error), 99)))
  .finally(() => process.stdin.destroy());

"use strict";
// Uses a lock as `tidemark lock` does: lock_user.js ENDPOINTS NAME OPTIONS. See locks_test.py.

require("./child_clock.js");
const { once } = require("node:events");
const { Client } = require("../js/index.js");

const EXIT_STATUS_BY_ERROR = { LockTimeout: 1, Unavailable: 3, MayHaveHappened: 3, LockLost: 4, AbortError: 130 };
const [endpoints, name, options] = process.argv.slice(2);
const { ttl, wait, timeout, users } = JSON.parse(options);
const db = new Client(endpoints, { timeoutMs: timeout * 1000 });
const endOfInput = once(process.stdin.resume(), "end");
const controllers = Array.from({ length: users }, () => new AbortController());
process.on("SIGINT", () => controllers.forEach((controller) => controller.abort()));

const holdLock = ({ signal }) => db.lock(name, { ttlMs: ttl * 1000, timeoutMs: wait * 1000, signal }, (heldLock) => {
  console.log(String(heldLock.fencingToken));
  return Promise.race([endOfInput, once(heldLock.signal, "abort")]);
});

Promise.all(controllers.map(holdLock))
  .catch((error) => (process.exitCode = EXIT_STATUS_BY_ERROR[error.name] ?? (console.error(error), 99)))
  .finally(() => process.stdin.destroy());

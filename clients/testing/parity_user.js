"use strict";
// Runs the commands of parity_test.py with the JavaScript package: parity_user.js ENDPOINTS TIMEOUT_MS

const { createInterface } = require("node:readline");
const { Client } = require("../js/index.js");

const db = new Client(process.argv[2], { timeoutMs: Number(process.argv[3]) });
const withShortTimeout = () => ({ signal: AbortSignal.timeout(100) });
const describeOutcome = (call) => call.then(() => "ok", (error) => `error: ${error.message}`);
let heldLock, since;

const commands = {
  get: (key) => describeOutcome(db.get(key)),
  put: (key) => describeOutcome(db.put(key, 1)),
  hurried_get: (key) => describeOutcome(db.get(key, withShortTimeout())),
  hurried_gets: (key) =>
    describeOutcome(Promise.all([db.get(key, withShortTimeout()), db.get(key, withShortTimeout())])),
  hurried_put: (key) => describeOutcome(db.update(key, () => 1, withShortTimeout())), // put takes no signal
  async hurried_watch(prefix) {
    const changes = db.changes(prefix, { since, ...(since && withShortTimeout()) });
    await describeOutcome(since ? changes.next() : changes.ready);
    return (since = changes.since);
  },
  puts: async (key) => [...new Set(await Promise.all(Array.from({ length: 200 }, () => commands.put(key))))].join("\t"),
  async scan(prefix) {
    const keys = [];
    for await (const { key } of db.scan(prefix, { pageSize: 3 })) keys.push(key);
    return String(keys.length);
  },
  delete_prefix: (prefix) => describeOutcome(db.deletePrefix(prefix)),
  update: (key) => describeOutcome(db.update(key, () => 2)),
  lock: (name) => describeOutcome(db.lock(name, { ttlMs: 3_600_000 }).then((lock) => (heldLock = lock))),
  release: async () => ((await heldLock.release()) ? "ok" : "lost"),
};

(async () => {
  for await (const line of createInterface({ input: process.stdin })) {
    const [verb, key] = line.split(" ");
    console.log(await commands[verb](key));
  }
})();

"use strict";
// Runs the commands of parity_test.py with the JavaScript package: parity_user.js ENDPOINTS TIMEOUT_MS

const { createInterface } = require("node:readline");
const { Client } = require("../js/index.js");

const db = new Client(process.argv[2], { timeoutMs: Number(process.argv[3]) });
const hurry = () => ({ signal: AbortSignal.timeout(100) });
const outcome = (call) => call.then(() => "ok", (error) => `error: ${error.message}`);
let held, since;

const commands = {
  get: (key) => outcome(db.get(key)),
  put: (key) => outcome(db.put(key, 1)),
  hurried_get: (key) => outcome(db.get(key, hurry())),
  hurried_gets: (key) => outcome(Promise.all([db.get(key, hurry()), db.get(key, hurry())])),
  hurried_put: (key) => outcome(db.update(key, () => 1, hurry())), // put takes no signal
  async hurried_watch(prefix) {
    const changes = db.changes(prefix, { since, ...(since && hurry()) });
    await outcome(since ? changes.next() : changes.ready);
    return (since = changes.since);
  },
  puts: async (key) => [...new Set(await Promise.all(Array.from({ length: 200 }, () => commands.put(key))))].join("\t"),
  async scan(prefix) {
    const keys = [];
    for await (const { key } of db.scan(prefix, { pageSize: 3 })) keys.push(key);
    return String(keys.length);
  },
  delete_prefix: (prefix) => outcome(db.deletePrefix(prefix)),
  update: (key) => outcome(db.update(key, () => 2)),
  lock: (name) => outcome(db.lock(name, { ttlMs: 3_600_000 }).then((lock) => (held = lock))),
  release: async () => ((await held.release()) ? "ok" : "lost"),
};

(async () => {
  for await (const line of createInterface({ input: process.stdin })) {
    const [verb, key] = line.split(" ");
    console.log(await commands[verb](key));
  }
})();

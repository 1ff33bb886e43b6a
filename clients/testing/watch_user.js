"use strict";
// Watches as `tidemark watch` does: watch_user.js PREFIX SINCE TIMEOUT_MS ENDPOINT... See watches_test.py.

require("./child_clock.js");
const { Client, Unavailable } = require("../js/index.js");

const [prefix, since, timeoutMs, ...endpoints] = process.argv.slice(2);

async function watch() {
  const db = new Client(endpoints, { timeoutMs: Number(timeoutMs) });
  for await (const { key } of db.changes(prefix, { since: since || undefined })) console.log(key);
}

watch().catch((error) => {
  console.error(error.reason ?? error);
  process.exitCode = error instanceof Unavailable ? 3 : 1;
});

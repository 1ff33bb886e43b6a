"use strict";
// Tries once to take a lock, and prints as JSON what its key holds meanwhile: javascript_lock.js ENDPOINT NAME

const { Client, LockTimeout } = require("../../clients/js");

const [endpoint, name] = process.argv.slice(2);
const db = new Client([endpoint]);
db.lock(name, { ttlMs: 3_600_000, timeoutMs: 0 }, () => db.get(name))
  .catch((error) => {
    if (!(error instanceof LockTimeout)) throw error;
  })
  .then((holder) => console.log(JSON.stringify({ holder })))
  .finally(() => db.close());

"use strict";
// Implements `Client.update`: reads, changes and conditionally writes a key, and retries after a conflict.

const { setTimeout: sleep } = require("node:timers/promises");
const { ConditionFailed } = require("./errors.js");

const MAX_BACKOFF_MS = 200;
const MAX_TTL_MS = 3650 * 86_400_000;

/**
 * @param {import("./client.js").Client} db @param {string} key @param {(value: any) => unknown} change
 * @param {import("../index.js").UpdateOptions} options
 */
async function update(db, key, change, { ttlMs, session, signal }) {
  for (let conflicts = 0; ; ++conflicts) {
    // Read linearizably, because `change` may act on the value, and a write based on a stale value would fail.
    const entry = await db.read(key, { session, signal, maxStalenessMs: 0 });
    const readAt = performance.now();
    const value = await change(entry?.value);
    if (value === undefined) throw new TypeError("the function of update() must return the new value");
    signal?.throwIfAborted();
    // A write clears the key's TTL, so compute the remaining TTL to set it again.
    const remainingMs = entry?.ttlMs === undefined ? undefined :
      Math.min(Math.max(Math.ceil(entry.ttlMs - (performance.now() - readAt)), 1), MAX_TTL_MS);
    try {
      await db.compareAndSet(key, entry, value, { session, ttlMs: ttlMs === null ? undefined : ttlMs ?? remainingMs });
      return value;
    } catch (error) {
      if (!(error instanceof ConditionFailed)) throw error;
    }
    await sleep(Math.random() * Math.min(2 ** conflicts, MAX_BACKOFF_MS));
  }
}

module.exports = { update };

"use strict";
// Queues the client's DNS lookups. Node.js runs only two lookups at a time, and an unanswered lookup can take ten
// seconds or more. So background lookups normally run one at a time in the whole process, and the application can still
// run a lookup of its own.

const dns = require("node:dns");
const { promisify } = require("node:util");

const SLOW_QUEUE_MS = 50; // after this time in the queue, a lookup tries `startIfAnswered`

/** @typedef {{result: Promise<dns.LookupAddress[]>, start: () => void}} Lookup */

let runningCount = 0;
/** @type {Set<() => void>} */
const queuedStarts = new Set();

/**
 * Keeps a queued lookup from waiting behind a lookup that hangs. Queries the DNS server for `host` directly, which
 * Node.js's limit on concurrent lookups does not affect. If the query succeeds, the queued lookup starts at once. The
 * query's result is not used, because a direct query ignores /etc/hosts and search domains.
 * @param {string} host @param {() => void} start
 */
async function startIfAnswered(host, start) {
  try {
    if (!queuedStarts.has(start)) return;
    await new dns.promises.Resolver({ timeout: 1000, tries: 1 }).resolve4(host);
    start();
  } catch {
    // The direct query has failed, so the lookup stays in the queue.
  }
}

/**
 * Queues a lookup. It begins when its turn comes, or at once if the returned `start` is called.
 * @param {string} host @param {number} [family] @returns {Lookup}
 */
function queueLookup(host, family) {
  const { promise: result, resolve, reject } = Promise.withResolvers();
  const start = () => {
    if (!queuedStarts.delete(start)) return;
    ++runningCount;
    const hints = family || process.platform === "win32" ? 0 : dns.ADDRCONFIG; // as in net.connect
    promisify(dns.lookup)(host, { all: true, family, hints })
      .finally(() => --runningCount || queuedStarts.values().next().value?.()).then(resolve, reject);
  };
  queuedStarts.add(start);
  if (runningCount) setTimeout(startIfAnswered, SLOW_QUEUE_MS, host, start).unref();
  else start();
  return { result, start };
}

module.exports = { queueLookup };

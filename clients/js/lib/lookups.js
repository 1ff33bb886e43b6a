"use strict";
// Node.js runs only two lookups at a time, and a lookup that gets no answer keeps its slot for ten seconds or more. So
// the lookups that no call waits for take turns, in the whole process, and leave a slot to the application.

const dns = require("node:dns");

const SLOW_MS = 50;

/** @typedef {{result: Promise<dns.LookupAddress[]>, start: () => void}} Lookup */

let running = 0;
/** Each function starts a lookup that waits for its turn. @type {Set<() => void>} */
const waiting = new Set();

/**
 * A name that the name server answers need not wait behind an unanswered name. A direct DNS query takes no lookup
 * slot, but cannot replace the lookup, because the query ignores /etc/hosts and the search domains.
 * @param {string} host @param {() => void} start
 */
async function startIfAnswered(host, start) {
  try {
    if (!waiting.has(start)) return;
    await new dns.promises.Resolver({ timeout: 1000, tries: 1 }).resolve4(host);
    start();
  } catch {
    // The lookup waits for its turn.
  }
}

/**
 * The lookup begins when its turn has come, or `start` is called.
 * @param {string} host @param {number} [family] @returns {Lookup}
 */
function lookUp(host, family) {
  let start = () => {};
  /** @type {Lookup["result"]} */
  const result = new Promise((resolve, reject) => {
    start = () => {
      if (!waiting.delete(start)) return;
      ++running;
      const hints = family || process.platform === "win32" ? 0 : dns.ADDRCONFIG; // as in net.connect
      new Promise((found, failed) => {
        dns.lookup(host, { all: true, family, hints }, (error, all) => (error ? failed(error) : found(all)));
      }).finally(() => --running || waiting.values().next().value?.()).then(resolve, reject);
    };
  });
  waiting.add(start);
  if (running) setTimeout(startIfAnswered, SLOW_MS, host, start).unref();
  else start();
  return { result, start };
}

module.exports = { lookUp };

"use strict";
// Makes a write wait if its user may hear of it, although no cookie can carry its token. A replica cannot tell that
// user's next request from one without a write. But after the staleness bound, every read sees the write.

const { clearTimeout, setTimeout } = require("node:timers");
const { Session } = require("./session.js");
const { currentSessionlessOrigin } = require("./sessionless_writes.js");

/**
 * The web request for which a write is made. Other loaded copies of this package use these members.
 * @typedef {object} Origin
 * @property {import("./cookie.js").SessionCookie} cookie
 * @property {() => boolean} isTooLateForCookie
 * @property {() => boolean} mustWriteWait
 * @property {() => Promise<unknown>} [responseEnd] ends a wait early, for a request that cannot tell if it is open
 * @property {() => Promise<void>} [waitForLastWrite] is for a response whose cookie turns out to be read-only
 */

const DEFAULT_MAX_STALENESS_MS = 1000; // of a mirror, and of a node that does not report its own
const LAZY_MAX_STALENESS_MS = 3_600_000; // the default of a lazy replica, which lags on purpose for tests
const CLOCK_MARGIN = 1.1; // this machine's clock may run fast
const CATCH_UP_READ = { method: "GET", target: "/v1/key?key=%00&if_behind=wait" }; // any key but "" would do

/** An internal option of a write, with which it returns at once even if it is too late for the cookie. */
const WITHOUT_WAIT = Symbol.for("tidemark.withoutWait");

/** @param {Session} session @returns {Origin | undefined} */
function originOf(session) {
  if (session._isImplicit) return currentSessionlessOrigin();
  // A copy of the package from release 0.16 makes requests without these members.
  return session._exchange?.mustWriteWait && session._exchange;
}

/** Returns false if the response has ended first. @param {number} boundMs @param {Promise<unknown>} [responseEnd] */
const waitUnlessEnded = (boundMs, responseEnd) => new Promise((resolve) => {
  const timer = setTimeout(resolve, Math.ceil(CLOCK_MARGIN * boundMs), true);
  // If the runtime cannot report the end, wait in full.
  responseEnd?.then(() => (clearTimeout(timer), resolve(false)), () => {});
});

class LateWrites {
  hasMirror = false;
  /** @type {Record<string, any>} */
  lastWriteHeaders = {};
  #caller;
  #maxStalenessMs;

  /** @param {import("./caller.js").Caller} caller @param {number} [maxStalenessMs] the client's option */
  constructor(caller, maxStalenessMs) {
    this.#caller = caller;
    this.#maxStalenessMs = maxStalenessMs;
  }

  /** Returns `result`, after the wait if one is needed. @template T @param {Session} session @param {T} result */
  afterWrite(session, result) {
    const origin = originOf(session);
    if (!origin) return result;
    if (origin.mustWriteWait()) return this.#waitUntilVisible(session, origin).then(() => result);
    if (origin.isTooLateForCookie()) origin.cookie.warnOfLateWrite();
    else origin.waitForLastWrite = () => this.#waitUntilVisible(session, origin);
    return result;
  }

  /** @param {Session} session @param {Origin} origin */
  async #waitUntilVisible(session, origin) {
    const boundMs = this.#stalenessBoundMs();
    if (!boundMs) return;
    const responseEnd = origin.responseEnd?.();
    // Warn only after a first part of the wait, because the write may turn out to be a job's.
    const firstMs = Math.min(boundMs, DEFAULT_MAX_STALENESS_MS);
    const isStillOpen = await waitUnlessEnded(firstMs, responseEnd);
    if (!isStillOpen) return;
    let totalMs = boundMs;
    if (boundMs >= LAZY_MAX_STALENESS_MS) {
      // A read with the write's token makes a lazy replica catch up, so a test waits only as long as usual.
      await this.#caller.call(CATCH_UP_READ, new Session(session.token)).catch(() => {});
      if (this.#caller.hasSeenLazyReplica) totalMs = firstMs;
    }
    origin.cookie.warnOfWait(CLOCK_MARGIN * totalMs);
    if (firstMs < totalMs) await waitUnlessEnded(totalMs - firstMs, responseEnd);
  }

  #stalenessBoundMs() {
    const reportedMs = Number(this.lastWriteHeaders["tidemark-max-staleness-ms"]);
    const nodeBoundMs = reportedMs >= 0 ? reportedMs : DEFAULT_MAX_STALENESS_MS;
    return this.#maxStalenessMs ?? (this.hasMirror ? Math.max(nodeBoundMs, DEFAULT_MAX_STALENESS_MS) : nodeBoundMs);
  }
}

module.exports = { DEFAULT_MAX_STALENESS_MS, LateWrites, WITHOUT_WAIT };

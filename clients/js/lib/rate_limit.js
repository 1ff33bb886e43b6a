"use strict";
// A store for express-rate-limit: one counter for each client, which expires with its window.

const { TidemarkError } = require("./errors.js");
const { RateWindows } = require("./rate_windows.js");
const { noOthers, text } = require("./reads.js");
const { report } = require("./report.js");
const { Session } = require("./session.js");

// Count hits outside the user's session. Otherwise every request would advance the user's token, which sets the cookie
// and makes the token too new for the in-memory mirrors.
const apart = () => ({ session: new Session() });

class TidemarkRateLimitStore {
  localKeys = false;
  #db;
  #givenPrefix;
  #windowMs = 60_000;
  #windows = new RateWindows();

  /** @param {import("./client.js").Client} db @param {string} prefix */
  constructor(db, prefix) {
    this.#db = db;
    this.#givenPrefix = prefix;
  }

  /** Includes the window's length, or a limiter with a short window would reset the counts of one with a long one. */
  get prefix() {
    return `${this.#givenPrefix}${this.#windowMs}/`;
  }

  /** @param {{windowMs: number}} options */
  init({ windowMs }) {
    this.#windowMs = Math.ceil(windowMs);
  }

  /** @param {string} key */
  async get(key) {
    const count = await this.#read(key);
    return count && { totalHits: count.hits, resetTime: this.#windows.endOf(key, count) };
  }

  /** @param {string} key */
  async increment(key) {
    const count = await this.#add(key, 1);
    return { totalHits: Math.max(count.hits, 1), resetTime: this.#windows.noteHit(key, count) };
  }

  /** A failure is only a warning, because express-rate-limit does not catch it. @param {string} key */
  async decrement(key) {
    try {
      await this.#takeBack(key);
    } catch (error) {
      if (!(error instanceof TidemarkError)) throw error;
      process.emitWarning(`a hit was not taken back: ${error.message}`, "TidemarkWarning");
    }
  }

  /** Applications need not await this, because its type in express-rate-limit has no result. @param {string} key */
  resetKey(key) {
    return report(this.#db.delete(this.prefix + key, apart()).then(() => this.#windows.end(key)));
  }

  resetAll() {
    return report(this.#db.deletePrefix(this.prefix, apart()).then(() => this.#windows.endAll()));
  }

  /**
   * Undoes one hit, unless the hit may belong to an earlier window or the counter would go below 0. Either case would
   * allow too many requests.
   * @param {string} key
   */
  async #takeBack(key) {
    const count = await this.#read(key);
    if (!count || !(count.hits > 0) || this.#windows.mayBeOfEarlierWindow(key, count)) return;
    // Undo the decrement if the counter went negative, as when the window has just ended. A conditional write instead
    // would mostly fail for a busy client.
    if ((await this.#add(key, -1)).hits < 0) await this.#add(key, 1);
  }

  /** @param {string} key */
  async #read(key) {
    const sentAt = Date.now();
    const entry = await this.#db.read(this.prefix + key, apart());
    return entry && { hits: Number(entry.value), ttlMs: entry.ttlMs ?? this.#windowMs, sentAt };
  }

  /** @param {string} key @param {number} hits */
  async #add(key, hits) {
    const sentAt = Date.now();
    const operations = [["add", this.prefix + key, hits], ["set_ttl_if_none", this.prefix + key, this.#windowMs]];
    const [[, , totalHits], [, , ttlMs]] = await this.#db.txn(operations, apart());
    return { hits: totalHits, ttlMs, sentAt };
  }
}

/** @param {import("./client.js").Client} db @param {{prefix?: string}} [options] */
function rateLimitStore(db, { prefix = "rate-limits/", ...rest } = {}) {
  noOthers(rest);
  if (!db?.txn) throw new TypeError("call rateLimitStore(client)");
  if (!text(prefix, "prefix")) throw new RangeError("the prefix must not be empty");
  return new TidemarkRateLimitStore(db, prefix);
}

module.exports = { rateLimitStore };

"use strict";
// A store for express-rate-limit: one counter for each client, which expires with its window.

const { noOthers, text } = require("./reads.js");
const { Session } = require("./session.js");

// Not the user's session. Otherwise every response would set the cookie, and every request be ahead of the mirrors.
const apart = () => ({ session: new Session() });

/** @param {number} totalHits @param {number} [ttlMs] */
const infoOf = (totalHits, ttlMs) =>
  ({ totalHits, resetTime: ttlMs === undefined ? ttlMs : new Date(Date.now() + ttlMs) });

class TidemarkRateLimitStore {
  localKeys = false;
  #db;
  #windowMs = 60_000;

  /** @param {import("./client.js").Client} db @param {string} prefix */
  constructor(db, prefix) {
    this.#db = db;
    this.prefix = prefix;
  }

  /** @param {{windowMs: number}} options */
  init({ windowMs }) {
    this.#windowMs = Math.ceil(windowMs);
  }

  /** @param {string} key */
  async get(key) {
    const entry = await this.#db.read(this.prefix + key, apart());
    return entry && infoOf(Number(entry.value), entry.ttlMs);
  }

  /** @param {string} key */
  async increment(key) {
    const { totalHits, resetTime } = await this.#add(key, 1);
    return { totalHits: Math.max(totalHits, 1), resetTime };
  }

  /** A counter below 0 would allow more than the limit. @param {string} key */
  async decrement(key) {
    if (!(((await this.get(key))?.totalHits ?? 0) > 0)) return;
    // The window may have ended since that read. A condition on the version would mostly fail for a busy client.
    if ((await this.#add(key, -1)).totalHits < 0) await this.#add(key, 1);
  }

  /** @param {string} key */
  async resetKey(key) {
    await this.#db.delete(this.prefix + key, apart());
  }

  async resetAll() {
    await this.#db.deletePrefix(this.prefix, apart());
  }

  /** @param {string} key @param {number} hits */
  async #add(key, hits) {
    const operations = [["add", this.prefix + key, hits], ["set_ttl_if_none", this.prefix + key, this.#windowMs]];
    const [[, , totalHits], [, , ttlMs]] = await this.#db.txn(operations, apart());
    return infoOf(totalHits, ttlMs);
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

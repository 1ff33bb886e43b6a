"use strict";
// What the three kinds of read send, and the iterators over their pages.

const { NoEffect } = require("./errors.js");
const { stringify } = require("./json.js");
const { parseToken } = require("./session.js");

/**
 * @typedef {import("./session.js").Session} Session
 * @typedef {import("../index.js").Entry} Entry
 * @typedef {{session: Session, maxStalenessMs?: number, signal?: AbortSignal, inBackground?: boolean}} How
 * @typedef {Record<string, string | number | boolean | undefined>} Query
 */

const POLL_MS = 5000; // a node that hangs is noticed only after this time

/** @param {unknown} value @param {string} name */
function text(value, name) {
  if (typeof value !== "string") throw new TypeError(`${name} must be a string; keys of other types need txn()`);
  if (/\p{Surrogate}/u.test(value)) throw new TypeError(`${name} has half of a surrogate pair`);
  return value;
}

/** Refuses a misspelt option, which might have been a condition. @param {object} rest */
function noOthers(rest) {
  const [name] = Object.keys(rest);
  if (name !== undefined) throw new TypeError(`there is no option ${name}`);
}

/** @param {string} path @param {Query} query */
function targetOf(path, query) {
  const given = Object.entries(query).filter(([, value]) => value !== undefined && value !== false);
  const pairs = given.map(([name, value]) => `${name}=${encodeURIComponent(text(String(value), name))}`);
  return pairs.length ? `${path}?${pairs.join("&")}` : path;
}

/** @param {string} key */
function pathOf(key) {
  // Proxies resolve "." and "..", and merge slashes.
  return "/v1/keys/" + encodeURIComponent(text(key, "a key")).replaceAll(".", "%2E");
}

class Reads {
  #caller;
  #maxStalenessMs;

  /** @param {import("./caller.js").Caller} caller @param {number} [maxStalenessMs] */
  constructor(caller, maxStalenessMs) {
    this.#caller = caller;
    this.#maxStalenessMs = maxStalenessMs;
  }

  /** @param {string} path @param {Query} query @param {How} how @param {number} [waitsMs] */
  get(path, query, { session, maxStalenessMs = this.#maxStalenessMs, signal, inBackground }, waitsMs) {
    const target = targetOf(path, { ...query, max_staleness_ms: maxStalenessMs });
    const hasPosition = Boolean(query.since);
    return this.#caller.call({ method: "GET", target, waitsMs, hasPosition, signal, inBackground }, session);
  }

  /** @param {string} path @param {Query} query @param {How} how @param {number} [waitsMs] */
  async page(path, query, how, waitsMs) {
    const reply = await this.get(path, query, how, waitsMs);
    if (!reply.body?.since) throw new NoEffect(`the answer to GET ${path} is not a node's`);
    return reply;
  }

  /** The pages of a scan. @param {Query} query @param {How} how @param {number} [limit] of all pages together */
  async *pages(query, how, limit = Infinity) {
    for (let more = true; more && limit > 0;) {
      if (query.limit) query = { ...query, limit: Math.min(Number(query.limit), limit) };
      const reply = await this.page("/v1/keys", query, how);
      yield reply;
      const { next, count } = reply.body;
      more = reply.body.more;
      limit -= count;
      if (typeof next === "string") query = { ...query, after: next, after_json: undefined };
      else if (more) query = { ...query, after: undefined, after_json: stringify(next) };
    }
  }

  /** @param {Query} query @param {How} how @param {number} [limit] */
  scan(query, how, limit) {
    const pages = this.pages({ ...query, meta: true }, how, limit);
    /** @type {AsyncGenerator<Entry> & {since?: string}} */
    const scan = entries();
    async function* entries() {
      for await (const { body } of pages) {
        scan.since ??= body.since;
        for (const { key, value, mod_index: modIndex, mod_stamp: stamp, ttl_ms: ttlMs } of body.items) {
          yield { key, value, version: `${modIndex}-${stamp}`, modIndex, ttlMs, servedBy: body.served_by };
        }
      }
    }
    return scan;
  }

  /** @param {Query} query @param {How} how @param {string} [since] @returns {import("../index.js").Changes} */
  changes(query, how, since) {
    let asked = since === undefined ? undefined : parseToken(since).text; // behind what was received
    /** @param {number} waitsMs */
    const poll = async (waitsMs) =>
      (await this.page("/v1/changes", { ...query, since: asked, max_wait_ms: waitsMs, meta: true }, how, waitsMs)).body;
    // Without a position, the retry of a long poll would skip what has happened since its first try.
    const ready = asked ? Promise.resolve() : poll(0).then((page) => void (changes.since = asked = page.since));
    ready.catch(() => {}); // the iteration reports it
    async function* iterate() {
      await ready;
      for (;;) {
        const page = await poll(POLL_MS);
        for (const [i, { kind, key, value, index, since: behind }] of page.changes.entries()) {
          if (page.changes[i + 1]?.index !== index) changes.since = behind;
          yield { kind, key, value, index, since: /** @type {string} */ (changes.since) };
        }
        changes.since = asked = page.since;
      }
    }
    /** @type {import("../index.js").Changes & {since: string | undefined}} */
    const changes = Object.assign(iterate(), { since: asked, ready });
    return changes;
  }
}

module.exports = { Reads, noOthers, pathOf, targetOf, text };

"use strict";
// Sends the read requests, and provides the iterators of `scan` and `changes`.

const { setTimeout: sleep } = require("node:timers/promises");
const { Batches } = require("./batches.js");
const { Compacted, NoEffect, Unavailable } = require("./errors.js");
const { stringify } = require("./json.js");
const { parseToken } = require("./session.js");
const { StreamReads } = require("./stream_reads.js");

/**
 * @typedef {import("./session.js").Session} Session
 * @typedef {import("../index.js").Entry} Entry
 * @typedef {import("../index.js").ReadOptions & {session: Session} & Details} How
 * @typedef {Pick<Request, "inBackground" | "hasFallback" | "hasSoftBound" | "isAborted"> &
 *   {withMeta?: boolean}} Details
 * @typedef {import("./caller.js").Request} Request
 * @typedef {import("./session.js").Token} Token
 * @typedef {Record<string, string | number | boolean | undefined>} Query
 */

const POLL_MS = 5000; // the length of a long poll; a node that hangs is noticed only after this time
const RETRY_MS = 200;

/** @param {unknown} value @param {string} name */
function text(value, name) {
  if (typeof value !== "string") throw new TypeError(`${name} must be a string; keys of other types need txn()`);
  if (/\p{Surrogate}/u.test(value)) throw new TypeError(`${name} has half of a surrogate pair`);
  return value;
}

/**
 * Throws on an unknown option, so that a misspelt write condition is not silently ignored.
 * @param {object} options @param {string[]} known
 */
function noOthers(options, ...known) {
  for (const name of Object.keys(options)) if (!known.includes(name)) throw new TypeError(`there is no option ${name}`);
}

/**
 * Returns an option's number, which may be written as a string, as in an environment variable.
 * @param {unknown} value @param {string} name
 */
function numberOf(value, name) {
  const number = typeof value === "string" && value.trim() ? Number(value) : value;
  if (typeof number !== "number" || Number.isNaN(number)) throw new TypeError(`${name} must be a number`);
  return Math.min(number, Number.MAX_SAFE_INTEGER);
}

/** @param {unknown} ms */
function checkStaleIfError(ms) {
  if (ms === undefined || ms === "any" || (Number.isSafeInteger(ms) && Number(ms) >= 0)) return;
  throw new RangeError('staleIfErrorMs must be an integer that is not negative, or "any"');
}

/** Validates `onStale` early, because it is called only in an outage. @param {unknown} onStale */
function checkOnStale(onStale) {
  if (onStale !== undefined && typeof onStale !== "function") throw new TypeError("onStale must be a function");
}

/** @param {string} target a path, perhaps with parameters already @param {Query} query */
function targetOf(target, query) {
  for (const name of Object.keys(query)) {
    const value = query[name];
    if (value === undefined || value === false) continue;
    target += `${target.includes("?") ? "&" : "?"}${name}=${encodeURIComponent(text(String(value), name))}`;
  }
  return target;
}

/**
 * Returns the request target for a key. The key goes in the query, because proxies normalize dots and slashes in a
 * path.
 * @param {string} key @param {Query} [query]
 */
function keyTarget(key, query = {}) {
  return targetOf(`/v1/key?key=${encodeURIComponent(text(key, "a key"))}`, query);
}

/**
 * Returns `{stale, ageMs}` if the reply exceeds its staleness bound, or else undefined.
 * @param {import("./caller.js").Reply} reply @returns {import("./caller.js").Mark | undefined}
 */
function markOf({ headers }) {
  const age = headers["tidemark-stale"];
  return age === undefined ? undefined : { stale: true, ageMs: /^\d+$/.test(age) ? Number(age) : undefined };
}

/** @param {string} key @param {unknown} value @param {Record<string, any>} headers @param {number} [ttlMs] */
function entryOf(key, value, headers, ttlMs) {
  // Strip the quotes, and the "W/" that a compressing proxy adds to the ETag.
  const version = headers.etag?.replace(/^W\/|"/g, "");
  const node = headers["tidemark-served-by"];
  const servedBy = node && decodeURIComponent(node);
  return { key, value, version, modIndex: version && parseInt(version), ttlMs, servedBy };
}

/** @param {any} item from a scan or a batch read @param {{body: any, mark?: object}} reply @returns {Entry} */
function entryOfItem({ key, value, mod_index: modIndex, mod_stamp: stamp, ttl_ms: ttlMs }, { body, mark }) {
  return { key, value, version: `${modIndex}-${stamp}`, modIndex, ttlMs, servedBy: body.served_by, ...mark };
}

/**
 * Removes the items up to the key `last`. A node sends some again if the key at which the last page ended was deleted.
 * @param {{items: any[], count: number}} page @param {unknown} last @param {boolean} isReversed
 */
function dropRepeated(page, last, isReversed) {
  page.items = page.items.filter(({ key }) => typeof key !== "string" || typeof last !== "string" ||
    Buffer.compare(Buffer.from(key), Buffer.from(last)) === (isReversed ? -1 : 1));
  page.count = page.items.length;
}

class Reads {
  #caller;
  #batches;
  #inStream;
  #maxStalenessMs;
  #closes = 0;
  /** One abort controller for each poll for changes in flight. @type {Set<AbortController>} */
  #polls = new Set();

  /** @param {import("./caller.js").Caller} caller @param {{maxStalenessMs?: number, batchReads: boolean}} options */
  constructor(caller, { maxStalenessMs, batchReads }) {
    this.#caller = caller;
    this.#batches = batchReads ? new Batches(this.batch.bind(this)) : undefined;
    this.#inStream = new StreamReads(caller);
    this.#maxStalenessMs = maxStalenessMs;
  }

  get isLazy() {
    return this.#caller.isLazy;
  }

  /** Ends all existing `changes` iterators. */
  close() {
    ++this.#closes;
    for (const poll of this.#polls) poll.abort(new NoEffect("the client was closed"));
  }

  /**
   * Reads one key. Without `how.withMeta`, the entry may contain only `value`.
   * @param {string} key @param {How} how @returns {Promise<{entry?: Entry, token?: Token, judged: Token[]}>}
   */
  get(key, how) {
    return this.#inStream.run(how, (own) => this.#get(key, own));
  }

  /** @param {string} key @param {How} how */
  async #get(key, how) {
    const deadline = this.#caller.deadlineOf();
    // Do not batch at a lazy replica, which lags on purpose and must see each read's own token.
    const batches = this.isLazy ? undefined : this.#batches;
    const answer = await batches?.read(text(key, "a key"), how, deadline);
    if (answer) {
      const { item, reply, judged } = answer;
      if (reply.mark) how.onStale?.(reply.mark.ageMs);
      return { entry: "value" in item ? entryOfItem(item, reply) : undefined, token: reply.token, judged };
    }
    const request = { method: "GET", target: keyTarget(key, this.#boundOf(how)), deadline };
    const { found, body, headers, mark, token, judged } = this.#noted(await this.#call(request, how), how);
    this.#batches?.notePosition(token, judged);
    if (!found) return { entry: undefined, token, judged };
    if (!how.withMeta) return { entry: /** @type {Entry} */ ({ value: body }), token, judged };
    const ttl = headers["tidemark-ttl-ms"];
    return { entry: Object.assign(entryOf(key, body, headers, ttl && Number(ttl)), mark), token, judged };
  }

  /** @param {string[]} keys @param {How} how @param {Query} [query] */
  async batch(keys, how, query) {
    const reply = await this.#inStream.run(how, async (own) => {
      const target = targetOf("/v1/batch-read", { ...query, ...this.#boundOf(own) });
      return this.#noted(await this.#call({ method: "POST", target, body: JSON.stringify({ keys }) }, own), own);
    });
    if (reply.body?.items?.length !== keys.length) throw new NoEffect("the answer to a batch read is not a node's");
    return reply;
  }

  /** @param {string} path @param {Query} query @param {How} how @param {number} [waitsMs] */
  async page(path, query, how, waitsMs) {
    const target = targetOf(path, { ...query, ...this.#boundOf(how) });
    const request = { method: "GET", target, waitsMs, hasPosition: Boolean(query.since) };
    const reply = this.#noted(await this.#call(request, how), how);
    if (!reply.body?.since) throw new NoEffect(`the answer to GET ${path} is not a node's`);
    return reply;
  }

  /**
   * Yields the pages of a scan, with at most `limit` entries in total.
   * @param {Query} query @param {How} how @param {number} [limit]
   */
  async *pages(query, how, limit = Infinity) {
    for (let more = true, last; more && limit > 0;) {
      if (query.limit) query = { ...query, limit: Math.min(Number(query.limit), limit) };
      const reply = await this.#inStream.run(how, (own) => this.page("/v1/keys", query, own));
      if (query.cursor && reply.body.items) dropRepeated(reply.body, last, Boolean(query.reverse));
      last = reply.body.items?.at(-1)?.key ?? last;
      yield reply;
      const { next, cursor, count } = reply.body;
      more = reply.body.more;
      limit -= count;
      query = { ...query, cursor, after: undefined, after_json: undefined };
      if (cursor || !more) continue; // the node sends a cursor if the next key is too long for a URL
      if (typeof next === "string") query.after = next;
      else query.after_json = stringify(next);
    }
  }

  /** @param {Query} query @param {How} how @param {number} [limit] */
  scan(query, how, limit) {
    const pages = this.pages({ ...query, meta: true }, how, limit);
    /** @type {AsyncGenerator<Entry> & {since?: string}} */
    const scan = entries();
    async function* entries() {
      for await (const reply of pages) {
        scan.since ??= reply.body.since;
        for (const item of reply.body.items) yield entryOfItem(item, reply);
      }
    }
    return scan;
  }

  /** @param {Query} query @param {How} how @param {string} [since] @returns {import("../index.js").Changes} */
  changes(query, how, since) {
    let asked = since === undefined ? undefined : parseToken(since).text; // the position of the next poll
    const closes = this.#closes;
    const isClosed = () => this.#closes !== closes;
    let hasAnswer = false; // until a node has answered, outages are errors, since the endpoints may be wrong
    const poll = async () => {
      let hasWarned = false;
      // Retry for a while after Compacted, because an endpoint that still has the changes may not be back up yet.
      for (let givesUpAt = Infinity; ;) {
        const waitsMs = hasAnswer && givesUpAt === Infinity ? POLL_MS : 0;
        try {
          const page = await this.#poll({ ...query, since: asked, max_wait_ms: waitsMs, meta: true }, how, waitsMs);
          hasAnswer = true;
          return page;
        } catch (error) {
          if (error instanceof Compacted) {
            givesUpAt = Math.min(givesUpAt, this.#caller.deadlineOf());
            if (!error._isPartial || performance.now() >= givesUpAt) throw error;
          } else {
            if (!hasAnswer || !(error instanceof Unavailable) || how.signal?.aborted) throw error;
            if (!hasWarned) process.emitWarning(`a watch waits for the cluster: ${error.message}`, "TidemarkWarning");
            [hasWarned, givesUpAt] = [true, Infinity];
          }
          await sleep(RETRY_MS);
          if (isClosed()) throw error;
        }
      }
    };
    /** The reply that fixed the starting position. It may already contain changes. @type {any} */
    let firstPage;
    // First fetch a starting position. Without one, a retried long poll would miss the changes since its first try.
    const ready = asked ? Promise.resolve() : poll().then((page) => {
      firstPage = page;
      changes.since = page.since;
    });
    ready.catch(() => {}); // the iterator reports the error
    async function* iterate() {
      /** @param {unknown} error */
      const unlessClosed = (error) => (isClosed() ? undefined : Promise.reject(error));
      await ready.catch(unlessClosed);
      while (!isClosed()) {
        const page = firstPage ?? (await poll().catch(unlessClosed));
        firstPage = undefined;
        if (!page) return;
        for (const [i, { kind, key, value, index, since: after }] of page.changes.entries()) {
          if (isClosed()) return;
          if (page.changes[i + 1]?.index !== index) changes.since = after;
          yield { kind, key, value, index, since: /** @type {string} */ (changes.since) };
        }
        changes.since = asked = page.since;
      }
    }
    /** @type {import("../index.js").Changes & {since: string | undefined}} */
    const changes = Object.assign(iterate(), { since: asked, ready });
    return changes;
  }

  /** @param {How} how */
  #boundOf({ maxStalenessMs = this.#maxStalenessMs }) {
    return { max_staleness_ms: maxStalenessMs };
  }

  /** @param {Request} request @param {How} how */
  #call({ method, target, body, deadline, waitsMs, hasPosition }, how) {
    const { session, signal, inBackground, hasFallback, hasSoftBound, staleIfErrorMs, isAborted } = how;
    // List the properties explicitly, because object spread is many times slower here.
    return this.#caller.call({
      method, target, body, deadline, waitsMs, hasPosition, signal, inBackground, hasFallback, hasSoftBound,
      staleIfErrorMs, isAborted,
    }, session);
  }

  /**
   * Records the replica's key prefix from the reply. If the reply is stale, sets `reply.mark` and calls `onStale`.
   * @param {import("./caller.js").Reply} reply @param {How} how
   */
  #noted(reply, { onStale }) {
    this.#batches?.notePrefix(reply.headers["tidemark-prefix"]);
    reply.mark = markOf(reply);
    if (reply.mark) onStale?.(reply.mark.ageMs);
    return reply;
  }

  /**
   * Fetches one page of changes. The caller's signal or close() aborts the request.
   * @param {Query} query @param {How} how @param {number} waitsMs
   */
  async #poll(query, how, waitsMs) {
    how.signal?.throwIfAborted();
    const poll = new AbortController();
    const abort = () => poll.abort(how.signal?.reason);
    how.signal?.addEventListener("abort", abort);
    this.#polls.add(poll);
    try {
      return (await this.page("/v1/changes", query, { ...how, signal: poll.signal }, waitsMs)).body;
    } finally {
      this.#polls.delete(poll);
      how.signal?.removeEventListener("abort", abort);
    }
  }
}

module.exports = {
  POLL_MS, Reads, checkOnStale, checkStaleIfError, entryOf, keyTarget, noOthers, numberOf, targetOf, text,
};

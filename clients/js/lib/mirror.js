"use strict";
// A prefix in the memory of this process, which answers a session only if it provably covers it.

const { setTimeout: sleep } = require("node:timers/promises");
const { Compacted, HistoryLost } = require("./errors.js");
const { parse, stringify } = require("./json.js");
const { noOthers, text } = require("./reads.js");
const { Session, chosen, parseToken } = require("./session.js");

/** @typedef {import("./session.js").Token} Token */

// The first clock may stand still while the machine is suspended, and the second may be set back.
const now = () => [performance.now(), Date.now()];

/** One scan and the changes behind it. All of it belongs to one history. */
class Copy {
  /** When the last request with a complete reply was sent. @type {number[] | undefined} */
  askedAt;

  /** @param {Map<string, string | null>} values @param {Token} position */
  constructor(values, position) {
    this.values = values; // as JSON, so that no caller changes another's. null: it came without its value
    this.position = position;
    // Tokens of these lines, up to these indexes, are part of the copy.
    this.proven = new Map([[position.line, position.index]]);
  }

  /** @param {Token} token */
  covers(token) {
    return token.index <= (this.proven.get(token.line) ?? 0);
  }

  /** @param {any} page @param {number[]} askedAt */
  apply(page, askedAt) {
    const position = parseToken(page.since);
    for (const { kind, key, value } of page.changes) {
      if (kind === "write") this.values.set(key, value === undefined ? null : keep(value));
      else this.values.delete(key);
    }
    this.position = position;
    this.proven.set(position.line, position.index);
    if (page.complete) this.askedAt = askedAt;
  }

  /**
   * A node has found the session's tokens in the history of its own token, which may be that of the copy.
   * @param {import("./caller.js").Reply} reply
   */
  learn({ token, judged }) {
    const reach = (token && this.proven.get(token.line)) ?? 0;
    for (const one of judged) {
      if (one.index <= reach && !this.covers(one)) this.proven.set(one.line, one.index);
    }
  }
}

/** @param {unknown} value */
function keep(value) {
  try {
    return stringify(value);
  } catch {
    return null; // a number such as 1e999
  }
}

class Mirror {
  hits = 0;
  misses = 0;
  #reads;
  #prefix;
  #boundMs;
  #quarterMs;
  #stop = new AbortController();
  #closed;
  /** @type {Copy | undefined} */
  #copy;

  /**
   * @param {import("./reads.js").Reads} reads @param {string} prefix @param {number} boundMs
   * @param {() => void} closed
   */
  constructor(reads, prefix, boundMs, closed) {
    this.#reads = reads;
    this.#prefix = text(prefix, "prefix");
    this.#boundMs = boundMs;
    // The node's own bound, and how long a poll waits. A copy gets as old as one bound and two polls.
    this.#quarterMs = Math.floor(boundMs / 4);
    this.#closed = closed;
    new Session().run(() => this.#follow()); // not in the session of the user who happens to be the first
  }

  /** @param {string} key @param {{session?: unknown}} [options] */
  async get(key, { session: given, ...rest } = {}) {
    noOthers(rest);
    if (!text(key, "a key").startsWith(this.#prefix)) {
      throw new RangeError(`the key ${stringify(key)} lacks the mirror's prefix ${stringify(this.#prefix)}`);
    }
    const session = chosen(given);
    const values = this.#recall(session, (values) => values.get(key) !== null);
    if (values) return values.has(key) ? parse(String(values.get(key))) : undefined;
    const reply = await this.#reads.get(key, { session, maxStalenessMs: this.#boundMs });
    this.#copy?.learn(reply);
    return reply.found ? reply.body : undefined;
  }

  /** @param {{session?: unknown}} [options] */
  async items({ session: given, ...rest } = {}) {
    noOthers(rest);
    const session = chosen(given);
    const values = this.#recall(session, (values) => ![...values.values()].includes(null));
    if (values) {
      const keys = [...values.keys()].sort((one, other) => Buffer.from(one).compare(Buffer.from(other)));
      return new Map(keys.map((key) => [key, parse(String(values.get(key)))]));
    }
    const items = new Map();
    for await (const reply of this.#reads.pages({ prefix: this.#prefix }, { session, maxStalenessMs: this.#boundMs })) {
      this.#copy?.learn(reply);
      for (const { key, value } of reply.body.items) items.set(key, value);
    }
    return items;
  }

  /** @param {{timeoutMs?: number, session?: unknown}} [options] */
  async wait({ timeoutMs = 10_000, session: given, ...rest } = {}) {
    noOthers(rest);
    const session = chosen(given);
    for (const deadline = performance.now() + timeoutMs; ; await sleep(5)) {
      const copy = this.#fresh();
      // A token of another line is not waited for: only a read can have it judged.
      if (copy && session._held().every((one) => copy.covers(one) || one.index < copy.position.index)) return true;
      if (this.#stop.signal.aborted || performance.now() >= deadline) return false;
    }
  }

  close() {
    if (this.#stop.signal.aborted) return;
    this.#stop.abort();
    this.#copy = undefined;
    this.#closed();
  }

  #fresh() {
    const askedAt = this.#copy?.askedAt;
    if (!askedAt || this.#stop.signal.aborted) return undefined;
    const ageMs = Math.max(...now().map((time, i) => time - askedAt[i])) + this.#quarterMs;
    return ageMs < this.#boundMs ? this.#copy : undefined;
  }

  /** @param {Session} session @param {(values: Map<string, string | null>) => boolean} suffice */
  #recall(session, suffice) {
    const copy = this.#fresh();
    const held = session._held();
    // A session without a token may have lost it, so nothing is known to cover it.
    if (!copy || !session.token || !held.every((one) => copy.covers(one)) || !suffice(copy.values)) {
      ++this.misses;
      return undefined;
    }
    session._advance(held, copy.position);
    ++this.hits;
    return copy.values;
  }

  async #follow() {
    const { signal } = this.#stop;
    const how = { session: new Session(), maxStalenessMs: this.#quarterMs, signal, inBackground: true };
    let hasWarned = false;
    while (!signal.aborted) {
      try {
        if (!this.#copy) how.session = new Session();
        const copy = (this.#copy ??= await this.#load(how));
        // The pages show several states. A complete reply covers the session of the scan, and so its last page.
        const waitsMs = copy.askedAt ? Math.min(this.#quarterMs, 5000) : 0;
        const askedAt = now();
        const query = { prefix: this.#prefix, since: copy.position.text, max_wait_ms: waitsMs };
        copy.apply((await this.#reads.page("/v1/changes", query, how, waitsMs)).body, askedAt);
        hasWarned = false;
      } catch (error) {
        const beginsAnew = error instanceof Compacted || error instanceof HistoryLost;
        if (beginsAnew) {
          this.#copy = undefined;
        } else if (!hasWarned && !signal.aborted) {
          const what = `the mirror of ${stringify(this.#prefix)} falls behind, so reads go to the nodes`;
          process.emitWarning(`${what}: ${error}`, "TidemarkWarning");
          hasWarned = true;
        }
        await sleep(beginsAnew ? 50 : 500, undefined, { ref: false });
      }
    }
  }

  /** @param {import("./reads.js").How} how */
  async #load(how) {
    const values = new Map();
    let since;
    for await (const { body } of this.#reads.pages({ prefix: this.#prefix }, how)) {
      since ??= body.since;
      for (const { key, value } of body.items) values.set(key, keep(value));
    }
    return new Copy(values, parseToken(since));
  }
}

module.exports = { Mirror };

"use strict";
// Combines the reads that start in the same event loop iteration into batch reads, because HTTP overhead is most of the
// cost of a read.
//
// A batch is abandoned if it fails or takes too long. Each read that the batch did not answer is then sent alone if
// there is time left, so that each read gets its own result or error.

const { unescape } = require("node:querystring");
const { setImmediate } = require("node:timers");
const { NoEffect, Unavailable } = require("./errors.js");
const { Session } = require("./session.js");

/**
 * @typedef {import("./session.js").Token} Token
 * @typedef {import("./reads.js").How} How
 * @typedef {Awaited<ReturnType<import("./reads.js").Reads["batch"]>>} Reply
 * @typedef {{item: any, reply: Reply, judged: Token[]}} Answer
 *
 * @typedef {object} Read
 * @property {string} key
 * @property {Token[]} held
 * @property {How} how
 * @property {number} deadline
 * @property {(answer?: Answer) => void} resolve without an answer, the read is sent alone
 * @property {(error: Error) => void} reject
 * @property {(() => void) | undefined} abort the listener on the read's abort signal
 *
 * A Group holds reads that can share a batch. `kind` selects the batch's session token:
 * - "none": no token, so the batch is linearizable.
 * - "new": the token "new", for reads whose tokens are in the current log history. A read whose token is ahead of
 *   the reply is resent alone. So a forged or very recent token does not delay the other reads.
 * - "highest": the highest of the reads' tokens, which are all from one other term. Only a node can validate those.
 * @typedef {{kind: "none" | "new" | "highest", reads: Read[]}} Group
 */

const MAX_KEYS = 100;
const MAX_KEY_LENGTH = 1000; // so that a batch fits into a request
const MAX_PREFIXES = 16;
const MAX_EARLIER_LINES = 10_000;
const PAUSE_MS = 60_000; // how long batching stays off after a refusal, as by a proxy that allows no POST

/** Whether the error means that the cluster or a proxy does not support batch reads. @param {unknown} error */
function lacksBatches(error) {
  if (!(error instanceof NoEffect)) return false;
  return error.reason === "level_too_low" || (error.code === undefined && error.problem.status !== undefined);
}

/** @param {Read} read @param {Answer} [answer] @param {unknown} [error] why the batch failed */
function finish({ how, deadline, resolve, reject, abort }, answer, error) {
  if (abort) how.signal?.removeEventListener("abort", abort);
  const isOver = error instanceof Unavailable && performance.now() >= deadline;
  if (isOver) reject(new Unavailable(error.message, error.problem));
  else resolve(answer);
}

/** @param {Group["kind"]} kind @param {Read[]} reads */
function sessionOf(kind, reads) {
  if (kind !== "highest") return new Session(kind === "new" ? "new" : undefined);
  return new Session(reads.map(({ held }) => held[0]).reduce((max, one) => (one.index > max.index ? one : max)).text);
}

class Batches {
  #send;
  /** The reads that have started in this iteration of the event loop. @type {Read[]} */
  #reads = [];
  #pausedUntil = 0;
  /** The cluster id and Raft term (`Token.line`) of the last reply's session token. @type {string | undefined} */
  #line;
  /**
   * For each earlier Raft term, the highest log index known to be in the history of the last reply. Many terms occur,
   * because each user's cookie keeps the term of that user's last write.
   * @type {Map<string, number>}
   */
  #earlier = new Map();
  /**
   * The key prefixes that replicas serve. Reads are grouped by them, because a replica forwards the whole batch if one
   * key is outside its prefix.
   * @type {string[]}
   */
  #prefixes = [];

  /** @param {import("./reads.js").Reads["batch"]} send */
  constructor(send) {
    this.#send = send;
  }

  /** @param {Token | undefined} position a reply's token @param {Token[]} judged the tokens that it covers */
  notePosition(position, judged) {
    if (!position) return;
    // Forget the earlier terms when the term changes, because the cluster may have been restored from a backup.
    if (position.line !== this.#line || this.#earlier.size >= MAX_EARLIER_LINES) this.#earlier.clear();
    this.#line = position.line;
    for (const token of judged) if (!this.#isOfHistory(token)) this.#earlier.set(token.line, token.index);
  }

  /** Whether the token is known to belong to the same log history as the last reply. @param {Token} token */
  #isOfHistory({ line, index }) {
    return line === this.#line || index <= (this.#earlier.get(line) ?? -1);
  }

  /** @param {string} [header] a reply's Tidemark-Prefix header */
  notePrefix(header) {
    const prefix = header && unescape(header);
    if (prefix && !this.#prefixes.includes(prefix)) this.#prefixes = [prefix, ...this.#prefixes].slice(0, MAX_PREFIXES);
  }

  /**
   * Queues a read for the next batch. The result is undefined if the read must be sent alone.
   * @param {string} key @param {How} how @param {number} deadline
   * @returns {Promise<Answer | undefined> | undefined}
   */
  read(key, how, deadline) {
    const { session, signal } = how;
    const held = session._held();
    const isPlain = held.length < 2 && held[0]?.index !== 0 && !session._isUnsure() && key.length <= MAX_KEY_LENGTH;
    if (!isPlain || signal?.aborted || performance.now() < this.#pausedUntil) return undefined;
    if (!this.#reads.length) setImmediate(this.#flush);
    return new Promise((resolve, reject) => {
      const abort = signal ? () => finish(read) : undefined;
      /** @type {Read} */
      const read = { key, held, how, deadline, resolve, reject, abort };
      if (abort) signal?.addEventListener("abort", abort);
      this.#reads.push(read);
    });
  }

  #flush = () => {
    const all = this.#reads;
    this.#reads = [];
    if (all.length === 1) return finish(all[0]);
    for (const { kind, reads } of this.#grouped(all)) {
      for (let i = 0; i < reads.length; i += MAX_KEYS) this.#answer(kind, reads.slice(i, i + MAX_KEYS));
    }
  };

  /** @param {Read[]} reads */
  #grouped(reads) {
    /** @type {Map<string, Group>} */
    const groups = new Map();
    for (const read of reads) {
      const { key, held: [token], how } = read;
      const kind = token && !this.#isOfHistory(token) ? "highest" : token || how.session._isNew ? "new" : "none";
      const within = this.#prefixes.filter((prefix) => key.startsWith(prefix));
      const name = `${kind === "highest" ? token.line : kind} ${how.maxStalenessMs} ${how.staleIfErrorMs} ${within}`;
      const group = groups.get(name) ?? { kind, reads: [] };
      groups.set(name, group);
      group.reads.push(read);
    }
    return groups.values();
  }

  /** @param {Group["kind"]} kind @param {Read[]} reads */
  async #answer(kind, reads) {
    if (reads.length === 1) return finish(reads[0]);
    let reply;
    try {
      reply = await this.#ask(kind, reads);
    } catch (error) {
      if (lacksBatches(error)) this.#pausedUntil = performance.now() + PAUSE_MS;
      return reads.forEach((read) => finish(read, undefined, error));
    }
    // Resend each read alone to a lazy (test) replica. It lags on purpose to expose missing session tokens, which a
    // batch would hide.
    if ("tidemark-lazy" in reply.headers) return reads.forEach((read) => finish(read));
    const position = reply.token;
    this.notePosition(position, reply.judged);
    for (const [i, read] of reads.entries()) {
      const { held, how } = read;
      const isCovered = position &&
        (kind === "highest" || held.every((token) => this.#isOfHistory(token) && token.index <= position.index));
      if (isCovered) how.session._advance(held, position);
      finish(read, isCovered ? { item: reply.body.items[i], reply, judged: held } : undefined);
    }
  }

  /** @param {Group["kind"]} kind @param {Read[]} reads */
  #ask(kind, reads) {
    const { maxStalenessMs, staleIfErrorMs } = reads[0].how;
    const isAborted = () => reads.some((read) => read.how.signal?.aborted);
    const how = { session: sessionOf(kind, reads), maxStalenessMs, staleIfErrorMs, hasFallback: true, isAborted };
    const query = { meta: reads.some((read) => read.how.withMeta), if_behind: kind === "highest" ? "fail" : undefined };
    return this.#send(reads.map(({ key }) => key), how, query);
  }
}

module.exports = { Batches };

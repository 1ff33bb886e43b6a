"use strict";
// A prefix in the memory of this process, which answers a session only if it provably covers it.

const { setTimeout: sleep } = require("node:timers/promises");
const { msSince, now } = require("./clock.js");
const { Copy } = require("./copy.js");
const { Compacted, HistoryLost, NoEffect, Unavailable } = require("./errors.js");
const { stringify } = require("./json.js");
const { Outage } = require("./outage.js");
const { Pace } = require("./pace.js");
const { checkOnStale, noOthers, text } = require("./reads.js");
const { Session, chosen, currentSession, parseToken } = require("./session.js");

/**
 * @typedef {import("./session.js").Token} Token
 * @typedef {import("./reads.js").How} How
 * @typedef {import("../index.js").MirrorReadOptions} Options
 */

// How long a read waits for the copy to catch up. A node proves a new token at once, while changes wait for the leader.
const MAX_CATCH_UP_MS = 25;
const LATE_POLLS = 8; // in a row, after which the bound counts as too short

/**
 * With `assumeNew`, mirrors read in these sessions, in place of those that have no token. The latter stay without one,
 * so that their other reads are still linearizable.
 * @type {WeakMap<Session, Session>}
 */
const assumedSessions = new WeakMap();

class Follower {
  hits = 0;
  misses = 0;
  #reads;
  #prefix;
  #boundMs;
  #assumeNew;
  #staleIfErrorMs;
  #pace;
  #latePolls = 0;
  #hasWarnedOfBound = false;
  #stop = new AbortController();
  /** @type {Copy | undefined} */
  #copy;
  /** For an outage: the last copy that was complete, also while the next one loads. @type {Copy | undefined} */
  #fallback;
  #outage = new Outage();
  /** The request that all reads share which are ahead of the copy. @type {Promise<void> | undefined} */
  #catchUp;
  /** The highest of their tokens, for the next such request. @type {Token | undefined} */
  #wanted;
  #isCatchUpSlow = false;

  /**
   * @param {import("./reads.js").Reads} reads @param {string} prefix
   * @param {{maxStalenessMs: number, assumeNew: boolean, staleIfErrorMs?: number | "any"}} options
   */
  constructor(reads, prefix, { maxStalenessMs: boundMs, assumeNew, staleIfErrorMs }) {
    this.#reads = reads;
    this.#prefix = text(prefix, "prefix");
    this.#boundMs = boundMs;
    this.#assumeNew = assumeNew;
    this.#staleIfErrorMs = staleIfErrorMs;
    this.#pace = new Pace(boundMs);
    new Session().run(() => this.#follow()); // not in the session of the user who happens to be the first
  }

  get prefix() {
    return this.#prefix;
  }

  /** @param {string} key @param {Options} [options] */
  async get(key, options = {}) {
    if (!text(key, "a key").startsWith(this.#prefix)) {
      throw new RangeError(`the key ${stringify(key)} lacks the mirror's prefix ${stringify(this.#prefix)}`);
    }
    return this.#read(options, {
      isIn: (copy) => copy.knows(key),
      recall: (copy) => copy.get(key),
      fetch: async (how) => {
        const reply = await this.#reads.get(key, how);
        this.#copy?.learn(reply);
        return reply.entry?.value;
      },
    });
  }

  /** @param {Options} [options] */
  async items(options = {}) {
    return this.#read(options, {
      isIn: (copy) => copy.knows(),
      recall: (copy) => copy.items(),
      fetch: async (how) => {
        const items = new Map();
        for await (const reply of this.#reads.pages({ prefix: this.#prefix }, how)) {
          this.#copy?.learn(reply);
          for (const { key, value } of reply.body.items) items.set(key, value);
        }
        return items;
      },
    });
  }

  /** @param {{timeoutMs?: number, session?: unknown}} [options] */
  async wait({ timeoutMs = 10_000, session: given, ...rest } = {}) {
    noOthers(rest);
    const session = chosen(given);
    for (const deadline = performance.now() + timeoutMs; ; await sleep(5)) {
      if (this.#forwardsAll()) return true;
      const copy = this.#fresh();
      // A token of another line is not waited for: only a read can have it judged.
      if (copy && session._held().every((one) => copy.covers(one) || one.index < copy.position.index)) return true;
      if (this.#stop.signal.aborted || performance.now() >= deadline) return false;
    }
  }

  close() {
    if (this.#stop.signal.aborted) return;
    this.#stop.abort();
    this.#copy = this.#fallback = undefined;
  }

  /** Returns nothing while the copy is old, but no outage is known. */
  status() {
    if (this.#fresh() || this.#forwardsAll()) return "READY";
    if (!this.#outage.hasBegun || this.#stop.signal.aborted) return undefined;
    return this.#stale() ? "STALE" : "ERROR";
  }

  /** At a lazy replica, a copy would show the writes that a token lacks, and would advance that token past them. */
  #forwardsAll() {
    return this.#reads.isLazy && !this.#stop.signal.aborted;
  }

  /** @param {unknown} given */
  #sessionOf(given) {
    const session = chosen(given);
    // One that has written and has no token is in doubt, or has lost its history.
    if (!this.#assumeNew || session.token || session.wrote || session._isUnsure()) return session;
    const assumed = assumedSessions.get(session) ?? new Session("new", { onLost() {} });
    assumed._exchange = session._exchange;
    assumedSessions.set(session, assumed);
    return assumed;
  }

  /** Returns the session's token if only later changes keep the copy from covering it. @param {Session} session */
  #tokenAhead(session) {
    const [token, other] = session._held();
    const copy = this.#fresh();
    return copy && token && !other && token.index > copy.position.index && !session._isUnsure() ? token : undefined;
  }

  /** Writes to other prefixes do not end the long poll, so the copy lags after them. @param {Session} session */
  async #waitForCatchUp(session) {
    let timer;
    const timeout = new Promise((resolve) => (timer = setTimeout(resolve, MAX_CATCH_UP_MS, true)));
    // A request that is in flight already may be too early for this token.
    for (let requests = this.#catchUp ? 2 : 1, token; requests-- && (token = this.#tokenAhead(session));) {
      if (token.index > (this.#wanted?.index ?? 0)) this.#wanted = token;
      this.#catchUp ??= this.#askAtOnce().finally(() => (this.#catchUp = undefined));
      if (this.#isCatchUpSlow || (await Promise.race([this.#catchUp, timeout]))) break;
    }
    clearTimeout(timer);
  }

  async #askAtOnce() {
    await null; // the other reads that have waited name their tokens first
    const [copy, session, began] = [this.#copy, new Session(this.#wanted?.text), performance.now()];
    this.#wanted = undefined;
    // If the token is refused, each read goes to a node with its own. Other errors are those of #follow too.
    if (copy) await this.#update(copy, session, 0).catch(() => {});
    this.#isCatchUpSlow = performance.now() - began > MAX_CATCH_UP_MS;
  }

  /** @param {Copy | undefined} copy */
  #ageOf(copy) {
    const freshAt = this.#stop.signal.aborted || this.#reads.isLazy ? undefined : copy?.freshAt;
    return freshAt ? msSince(freshAt) : Infinity;
  }

  #fresh() {
    return this.#ageOf(this.#copy) < this.#boundMs ? this.#copy : undefined;
  }

  /** Returns the copy that may answer in an outage. */
  #stale() {
    const [ageMs, maxMs = 0] = [this.#ageOf(this.#fallback), this.#staleIfErrorMs];
    return ageMs < (maxMs === "any" ? Infinity : maxMs) ? this.#fallback : undefined;
  }

  /**
   * @template T @param {Options} options
   * @param {{isIn: (copy: Copy) => boolean, recall: (copy: Copy) => T, fetch: (how: How) => Promise<T>}} read
   */
  async #read({ session: given, onStale, ...rest }, { isIn, recall, fetch }) {
    noOthers(rest);
    checkOnStale(onStale);
    const session = this.#sessionOf(given);
    if (this.#tokenAhead(session)) await this.#waitForCatchUp(session);
    // A session without a token may have lost it, so nothing is known to cover it.
    const ifUsable = (/** @type {Copy | undefined} */ copy) =>
      (copy && session.token && session._held().every((one) => copy.covers(one)) && isIn(copy) ? copy : undefined);
    const fresh = ifUsable(this.#fresh());
    const stale = () => ifUsable(this.#stale());
    /** @param {Copy} copy */
    const hit = (copy) => {
      session._advance(session._held(), copy.position);
      if (copy !== fresh) onStale?.(Math.ceil(this.#ageOf(copy)));
      return recall(copy);
    };
    const copy = fresh ?? (this.#outage.hasBegun && stale());
    ++this[copy ? "hits" : "misses"];
    if (copy) return hit(copy);
    const hasSoftBound = Boolean(given ?? currentSession());
    const how = { session, maxStalenessMs: this.#boundMs, hasSoftBound, staleIfErrorMs: this.#staleIfErrorMs, onStale };
    if (!stale()) return fetch(how);
    try {
      return await this.#outage.abortIf(stale, (signal) => fetch({ ...how, signal }));
    } catch (error) {
      const fallback = error instanceof Unavailable && stale();
      if (!fallback) throw error;
      return hit(fallback);
    }
  }

  async #follow() {
    const { signal } = this.#stop;
    let session = new Session();
    let hasWarned = false;
    while (!signal.aborted && !this.#reads.isLazy) {
      try {
        if (!this.#copy) session = new Session();
        const copy = (this.#copy ??= await this.#load(session));
        if (await this.#updateInPace(copy, session)) {
          this.#outage.noteAnswer();
          if (this.#staleIfErrorMs) this.#fallback = copy;
        }
        hasWarned = false;
      } catch (error) {
        const isDenied = error instanceof NoEffect && [401, 403].includes(error.problem.status);
        if (isDenied || error instanceof HistoryLost) this.#fallback = undefined;
        const beginsAnew = error instanceof Compacted || error instanceof HistoryLost;
        if (beginsAnew) {
          this.#copy = undefined;
        } else if (!hasWarned && !signal.aborted) {
          const what = `the mirror of ${stringify(this.#prefix)} falls behind`;
          process.emitWarning(`${what}: ${error}`, "TidemarkWarning");
          hasWarned = true;
        }
        await sleep(beginsAnew ? 50 : 500, undefined, { ref: false });
      }
    }
  }

  /** @param {Copy} copy @param {Session} session */
  async #updateInPace(copy, session) {
    // The pages show several states. A complete reply covers the session of the scan, and so its last page.
    const [waitsMs, began, ageMs] = [copy.freshAt ? this.#pace.waitMs : 0, performance.now(), this.#ageOf(copy)];
    this.#outage.noteRequest(waitsMs);
    const isComplete = await this.#update(copy, session, waitsMs);
    const tookMs = performance.now() - began;
    this.#pace.note(isComplete, tookMs - waitsMs);
    this.#latePolls = ageMs + tookMs >= this.#boundMs ? this.#latePolls + 1 : 0;
    if (this.#latePolls >= LATE_POLLS && !this.#hasWarnedOfBound) {
      this.#hasWarnedOfBound = true;
      const what = `the mirror of ${stringify(this.#prefix)} cannot stay within ${this.#boundMs} ms`;
      process.emitWarning(`${what}, so reads go to a node: raise its maxStalenessMs`, "TidemarkWarning");
    }
    return isComplete;
  }

  /** @param {Session} session */
  #howOf(session) {
    return { session, maxStalenessMs: this.#pace.nodeBoundMs, signal: this.#stop.signal, inBackground: true };
  }

  /** Returns whether the reply was complete. @param {Copy} copy @param {Session} session @param {number} waitsMs */
  async #update(copy, session, waitsMs) {
    const how = this.#howOf(session);
    const [since, freshAt] = [copy.position, now().map((time) => time - how.maxStalenessMs)];
    const query = { prefix: this.#prefix, since: since.text, max_wait_ms: waitsMs };
    const { body } = await this.#reads.page("/v1/changes", query, how, waitsMs);
    copy.apply(body, since, freshAt);
    return body.complete;
  }

  /** @param {Session} session */
  async #load(session) {
    const values = new Map();
    let since;
    this.#outage.noteRequest(0);
    for await (const { body } of this.#reads.pages({ prefix: this.#prefix }, this.#howOf(session))) {
      this.#outage.noteAnswer();
      this.#outage.noteRequest(0);
      since ??= body.since;
      for (const { key, value } of body.items) values.set(key, value);
      if (this.#reads.isLazy) break; // the next page's token would make the replica catch up
    }
    return new Copy(values, parseToken(since));
  }
}

module.exports = { Follower };

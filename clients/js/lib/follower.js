"use strict";
// Keeps a mirror's keys in memory and up to date. Answers from memory only if the copy has all that a session has seen.

const { setTimeout: sleep } = require("node:timers/promises");
const { msSince, now } = require("./clock.js");
const { Copy } = require("./copy.js");
const { Compacted, HistoryLost, NoEffect, Unavailable } = require("./errors.js");
const { stringify } = require("./json.js");
const { Outage } = require("./outage.js");
const { Pace } = require("./pace.js");
const { checkOnStale, noOthers, numberOf, text } = require("./reads.js");
const { Session, chosen, currentSession, parseToken } = require("./session.js");

/**
 * @typedef {import("./session.js").Token} Token
 * @typedef {import("./reads.js").How} How
 * @typedef {import("../index.js").MirrorReadOptions} Options
 */

// How long a read waits for the in-memory copy to reach the read's session token. After that, it asks a node.
const MAX_CATCH_UP_MS = 25;
const LATE_POLLS = 8; // after this many late polls in a row, warn that the staleness bound is too short

/**
 * Maps each session without a token to the substitute in which its mirror reads run, if `assumeNew` is set. The
 * original stays without a token, so that its other reads are linearizable.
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
  /** With `staleIfErrorMs`, the last complete copy, kept even while a new one loads. @type {Copy | undefined} */
  #fallback;
  #outage = new Outage();
  /** The request for changes that is shared by all reads waiting for the copy. @type {Promise<void> | undefined} */
  #catchUp;
  /** The highest token among the waiting reads, to send with the next catch-up request. @type {Token | undefined} */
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
    new Session().run(() => this.#follow()); // do not inherit the session of the user who creates the mirror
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
    for (const deadline = performance.now() + numberOf(timeoutMs ?? 0, "timeoutMs"); ; await sleep(5)) {
      if (this.#forwardsAll()) return true;
      const copy = this.#fresh();
      // Do not wait for an older token from another term, because only a read at a node can validate it.
      if (copy && session._held().every((one) => copy.covers(one) || one.index < copy.position.index)) return true;
      if (this.#stop.signal.aborted || performance.now() >= deadline) return false;
    }
  }

  close() {
    if (this.#stop.signal.aborted) return;
    this.#stop.abort();
    this.#copy = this.#fallback = undefined;
  }

  /** Returns the OpenFeature status, or undefined if the mirror is closed, or is outdated without a known outage. */
  status() {
    if (this.#fresh() || this.#forwardsAll()) return "READY";
    if (!this.#outage.hasBegun || this.#stop.signal.aborted) return undefined;
    return this.#stale() ? "STALE" : "ERROR";
  }

  /** Whether all reads bypass the copy. They do at a lazy (test) replica, whose deliberate lag a copy would hide. */
  #forwardsAll() {
    return this.#reads.isLazy && !this.#stop.signal.aborted;
  }

  /** @param {unknown} given */
  #sessionOf(given) {
    const session = chosen(given);
    // Treat the session as new only if it has no token and has not written. A session that has written may lack a token
    // because a write's outcome is unknown, or because its history was lost.
    if (!this.#assumeNew || session.token || session.wrote || session._isUnsure()) return session;
    const assumed = assumedSessions.get(session) ?? new Session("new", { onLost() {} });
    assumed._exchange = session._exchange;
    assumedSessions.set(session, assumed);
    return assumed;
  }

  /**
   * Returns the session's only token if the copy is fresh but has not reached that token's index. Returns undefined if
   * the session may have missed the token of a write.
   * @param {Session} session
   */
  #tokenAhead(session) {
    const [token, other] = session._held();
    const copy = this.#fresh();
    return copy && token && !other && token.index > copy.position.index && !session._isUnsure() ? token : undefined;
  }

  /**
   * Waits briefly for the copy to reach the session's token. After a write outside the mirror's prefix, the token is
   * ahead, because such a write does not wake the long poll.
   * @param {Session} session
   */
  async #waitForCatchUp(session) {
    let timer;
    const timeout = new Promise((resolve) => (timer = setTimeout(resolve, MAX_CATCH_UP_MS, true)));
    // Allow a second request if one is already in flight, because that one may predate this token.
    for (let requests = this.#catchUp ? 2 : 1, token; requests-- && (token = this.#tokenAhead(session));) {
      if (token.index > (this.#wanted?.index ?? 0)) this.#wanted = token;
      this.#catchUp ??= this.#askAtOnce().finally(() => (this.#catchUp = undefined));
      if (this.#isCatchUpSlow || (await Promise.race([this.#catchUp, timeout]))) break;
    }
    clearTimeout(timer);
  }

  async #askAtOnce() {
    await null; // lets the other waiting reads add their tokens to #wanted first
    const [copy, session, began] = [this.#copy, new Session(this.#wanted?.text), performance.now()];
    this.#wanted = undefined;
    // Ignore errors: the waiting reads then go to a node with their own tokens, and #follow reports lasting failures.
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

  /** Returns the last complete copy if it is recent enough for `staleIfErrorMs`, for use in an outage. */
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
    // Never answer a session without a token from memory, because it may have lost the token of a write.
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
    // After a scan, fetch the changes at once instead of long polling. The scan's pages may show different states, so
    // the copy is consistent only after it has caught up.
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

  /**
   * Polls for changes and applies them to the copy. Returns whether the node reports that the copy has caught up.
   * @param {Copy} copy @param {Session} session @param {number} waitsMs
   */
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
      if (this.#reads.isLazy) break; // the next page's token would end the replica's deliberate lag
    }
    return new Copy(values, parseToken(since));
  }
}

module.exports = { Follower };

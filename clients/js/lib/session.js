"use strict";
// Session tokens, and the session of the running request.

const { AsyncLocalStorage } = require("node:async_hooks");
const { NoEffect } = require("./errors.js");
const { markClasses, shared } = require("./shared.js");

/**
 * A line is a cluster, a term and its stamp. Indexes can be compared only within one line.
 * @typedef {{index: number, line: string, text: string}} Token
 */

const TOKEN = /^([0-9a-f]{8}):(\d{1,16})(?:-(\d{1,16}))?:(\d{1,16}):([0-9a-f]{8})$/;
const MAX_INCLUDED_LINES = 4; // so that the cookie stays small

/** @param {string} text @returns {Token} */
function parseToken(text) {
  const match = typeof text === "string" && TOKEN.exec(text);
  if (!match) throw new TypeError(`${JSON.stringify(String(text).slice(0, 100))} is no session token`);
  const { 1: cluster, 2: index, 3: needs, 4: term, 5: stamp } = match;
  // One that demands a further index can be compared with no other.
  const line = needs ? text : `${cluster}:${term}:${stamp}`;
  return { index: Math.max(Number(index), Number(needs ?? 0)), line, text };
}

/** @type {AsyncLocalStorage<Session>} */
const current = shared("currentSession", () => new AsyncLocalStorage());

// The members that begin with an underscore are for all copies of this package.
class Session {
  /**
   * Requests that overlap can be answered from several terms, or even histories. Only a node can compare those.
   * @type {Map<string, Token>}
   */
  #tokens = new Map();
  // Writes with an open outcome, and how many of them came before a linearizable reply.
  _doubts = 0;
  _settled = 0;
  /** @type {Set<Promise<unknown>>} */
  _writes = new Set();
  /** Those of the writes that a session store makes. @type {Set<Promise<unknown>>} */
  _saves = new Set();
  _hasIncluded = false;
  /** If a wrapper has made the session for a request. @type {import("./exchange.js").Exchange | undefined} */
  _exchange;
  wrote = false;

  /** @param {string | null} [token] @param {{onLost?: (error: any) => unknown}} [options] */
  constructor(token, { onLost } = {}) {
    this._onLost = onLost;
    this._isNew = token === "new";
    if (!token || this._isNew) return;
    const [count, ...several] = String(token).split("+");
    for (const text of several.length && count === String(several.length) ? several : [token]) {
      this._advance([], parseToken(text));
    }
  }

  get token() {
    if (this._isUnsure()) return undefined;
    const texts = this._held().map((token) => token.text);
    if (texts.length > 1) return [texts.length, ...texts].join("+");
    return texts[0] ?? (this._isNew ? "new" : undefined);
  }

  /** @template T @param {() => T} body */
  run(body) {
    return current.run(this, body);
  }

  /** @param {unknown} other */
  include(other) {
    const text = other instanceof Session ? other.token : other;
    if (text != null && typeof text !== "string") throw new TypeError("include() takes a Session or a session token");
    let theirs = new Session();
    try {
      theirs = new Session(text);
    } catch {
      // A damaged token says as little as a missing one.
    }
    // A session without a token may have lost a later one than it gets here.
    const areKnown = this.token && theirs.token;
    for (const token of theirs._held()) this._advance([], token);
    if (!areKnown || this.#tokens.size > MAX_INCLUDED_LINES) this._addDoubt();
    this.wrote = this._hasIncluded = true;
    this._exchange?.noteWrite();
  }

  /** Whether it may have written more than its tokens say. */
  _isUnsure() {
    return this._doubts > this._settled;
  }

  /** Notes a write for which it has no token. */
  _addDoubt() {
    ++this._doubts;
    this.wrote = true;
  }

  _held() {
    const held = [...this.#tokens.values()];
    return held.length > 1 ? held.sort((one, other) => one.index - other.index) : held;
  }

  /**
   * Takes a token that is known to prove all of `covered`.
   * @param {Token[]} covered @param {Token} token
   */
  _advance(covered, token) {
    for (const old of covered) {
      if (old.line !== token.line && this.#tokens.get(old.line)?.index === old.index) this.#tokens.delete(old.line);
    }
    if (token.index > (this.#tokens.get(token.line)?.index ?? -1)) this.#tokens.set(token.line, token);
  }

  /**
   * Returns whether the request should be repeated.
   * @param {Token[]} refused @param {Error} error
   */
  async _recover(refused, error) {
    if (!this._onLost || !refused.length) return false;
    if (refused.some((token) => this.#tokens.has(token.line))) {
      this.#tokens.clear();
      this._isNew = false;
      this.wrote = true;
      await this._onLost(error);
    }
    return true;
  }

  /**
   * Notes a call in flight that may write, for whose token a response has to wait.
   * @template T @param {Promise<T>} write @param {{isSave?: boolean}} [options]
   */
  _track(write, { isSave = false } = {}) {
    /** @param {boolean} mayHaveWritten */
    const ended = (mayHaveWritten) => {
      for (const set of [this._writes, this._saves]) set.delete(tracked);
      if (mayHaveWritten && this.wrote && !isSave) this._exchange?.noteWrite();
    };
    /** @type {Promise<unknown>} */
    const tracked = write.then(() => ended(true), (error) => ended(!(error instanceof NoEffect)));
    this._writes.add(tracked);
    if (isSave) this._saves.add(tracked);
    return write.then((result) => result); // so that a rejection which nobody handles is still reported
  }
}

markClasses({ Session });

function currentSession() {
  return current.getStore();
}

/**
 * Outside of any session a call has one of its own, so it is linearizable.
 * @param {unknown} [explicit]
 */
function chosen(explicit) {
  if (explicit instanceof Session) return explicit;
  if (explicit != null) throw new TypeError("session must be a Session; new Session(token) makes one");
  return current.getStore() ?? new Session();
}

module.exports = { Session, chosen, currentSession, parseToken };

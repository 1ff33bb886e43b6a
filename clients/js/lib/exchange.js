"use strict";
// One request and its response: which session it has, which cookies it sets, and what those cannot cover.

const { clearTimeout, setTimeout } = require("node:timers");
const { setImmediate: nextTurn } = require("node:timers/promises");
const { PENDING_MS } = require("./cookie.js");
const { currentSession } = require("./session.js");

/**
 * @typedef {import("./cookie.js").Cookie} Cookie
 * @typedef {import("./session.js").Session} Session
 */

const OPEN_BODY_MS = 1000; // after which the user may well have sent another request
const MAX_HOLD_MS = 10_000; // deletePrefix can take minutes, and the function of update may wait for the response
const COVERED_MS = PENDING_MS - 5000; // the rest is for the replicas to get the write
const EVENT_STREAM = /^\s*text\/event-stream/i;
const PAGE = /^\s*(text\/html|application\/xhtml\+xml|text\/x-component)/i; // the last is that of React's servers

/** @param {Session} session */
const tokensOf = (session) => session._held().map(({ text }) => text).join("+");

// All copies of this package use the public members, through `session._exchange`.
class Exchange {
  /** The user's next request sees the writes that end before this time. Infinite while a cookie can be set. */
  coveredUntil = Infinity;
  /** The response's type, as far as it is known. @type {() => unknown} */
  contentType = () => undefined;
  isBodyOpen = () => true;
  /** Gives the status 500 to a response that has begun, but is still held back. @type {(() => void) | undefined} */
  failHeldResponse;
  /** Holds a response back while its `end` is on the way through other middleware. @type {(() => void) | undefined} */
  holdUntilEnd;
  /** Whether a wrapper further out will set a cookie for the writes of this request. */
  outerSetsCookie = false;
  hasWritten = false;
  /** The tokens that this user's cookie has had during the request. @type {Set<string>} */
  tokens;
  #sentAt = Infinity;
  /** That of the enclosing request, if it has another session and may be this user's. @type {Exchange | undefined} */
  #outer;
  /** Writes that enclose this request, perhaps, so that it must not wait for them. */
  #earlierWrites;

  /**
   * @param {Cookie} cookie @param {unknown} request the framework's object
   * @param {{cookies?: string | null, method?: string, upgrade?: string | null, needsOwnSession?: boolean}} head
   * @param {Session} [given] the session that another wrapper has made for this very request
   */
  constructor(cookie, request, { cookies, method = "GET", upgrade, needsOwnSession = false }, given) {
    this.cookie = cookie;
    /** @type {any} */
    this.request = request;
    this.header = cookies ?? "";
    this.isSafe = method === "GET" || method === "HEAD";
    this.isWebSocket = method === "CONNECT" || /websocket/i.test(upgrade ?? "");
    /** Whether the application goes on using the session, which gets none of the user's later cookies. */
    this.outlivesResponse = this.isWebSocket;
    /** @type {Session} */
    this.session = given ?? cookie.sessionOf(cookies, request);
    const outer = currentSession()?._exchange;
    if (outer?.cookie.name === cookie.name && !given) this.#nestIn(outer, needsOwnSession);
    this.isNested = this.session === outer?.session;
    if (this.isNested) this.outerSetsCookie = outer?.coveredUntil === Infinity;
    this.tokens = this.session._exchange?.tokens ?? new Set([tokensOf(this.session)]);
    this.#earlierWrites = new Set(this.session._writes);
    if (!this.isNested) this.session._exchange = this;
  }

  /**
   * Only our cookie tells whose request this is. A framework adds other cookies to an internal request, and a callback
   * can run in the context of another user.
   * @param {Exchange} outer @param {boolean} needsOwnSession
   */
  #nestIn(outer, needsOwnSession) {
    const [own, theirs, token] = [this.session, outer.session, tokensOf(this.session)];
    if (token && !outer.tokens.has(token)) return;
    const isUnsent = outer.coveredUntil === Infinity;
    if (token && isUnsent && !needsOwnSession) return void (this.session = theirs);
    this.#outer = outer;
    this.outerSetsCookie = isUnsent && (Boolean(token) || this.header === outer.header);
    if (token) for (const one of theirs._held()) own._advance([], one);
    if ((token ? theirs._isUnsure() : theirs.wrote) || outer.isOutdated()) ++own._doubts;
  }

  /** Whether the user may have written, in a later request, what the session does not know. */
  isOutdated() {
    if (this.outlivesResponse) return true;
    const type = String(this.contentType());
    return EVENT_STREAM.test(type) ||
      (performance.now() - this.#sentAt >= OPEN_BODY_MS && !PAGE.test(type) && this.isBodyOpen());
  }

  /** Is called after each write of the session that may have taken effect. */
  noteWrite() {
    const outer = this.#outer;
    this.hasWritten = true;
    if (outer) {
      for (const token of this.session._held()) outer.session._advance([], token);
      if (this.session._isUnsure()) ++outer.session._doubts;
    }
    if (outer && this.outerSetsCookie && outer.coveredUntil === Infinity) {
      outer.session.wrote = true;
      outer.noteWrite();
    } else if (performance.now() > this.coveredUntil) {
      this.cookie.warnOfLateWrite();
    }
  }

  writesInFlight() {
    return [...this.session._writes].filter((write) => !this.#earlierWrites.has(write));
  }

  /** Waits for the writes in flight, but not for later ones, which a job in the background may add for ever. */
  async awaitWrites() {
    const writes = this.writesInFlight();
    if (!writes.length) return;
    let timer;
    await Promise.race([Promise.all(writes), new Promise((resolve) => (timer = setTimeout(resolve, MAX_HOLD_MS)))]);
    clearTimeout(timer);
    await nextTurn(); // so that a write which follows one of these is in flight
  }

  /** Also waits for the writes that `body` has not awaited. @template T @param {() => T} body */
  async run(body) {
    try {
      return await this.session.run(body);
    } finally {
      await this.awaitWrites();
    }
  }

  /**
   * Notes that the headers leave, and returns their cookies.
   * @param {() => boolean} isHttps @param {boolean} isFinished whether the application has produced the whole body
   */
  send(isHttps, isFinished) {
    const { cookie, session } = this;
    const mayWrite = !(isFinished || this.isSafe) || this.writesInFlight().length > 0;
    this.#sentAt = performance.now();
    this.coveredUntil = mayWrite ? this.#sentAt + COVERED_MS : -Infinity;
    const cookies = mayWrite ? [cookie.pendingFields(isHttps())] : [];
    // Only after writes. Otherwise the late response to a read would replace the token of a write.
    if (!session.wrote) return cookies;
    // SvelteKit sends the cookie of one internal response with the next internal request.
    for (const one of [this, this.#outer]) one?.tokens.add(tokensOf(session));
    return [cookie.fieldsOf(session, isHttps()), ...cookies];
  }
}

module.exports = { Exchange };

"use strict";
// A response of node:http that is held back, and looks to the application as if it had been sent.

const { Stream } = require("node:stream");
const { setImmediate } = require("node:timers");
const { currentSession } = require("./session.js");

const HIGH_WATER_BYTES = 16_384; // the default if the response has no writableHighWaterMark
const ERROR_PAGE = "Internal Server Error";
// The headers that describe a response's body, let a cache keep it, or lead elsewhere. Those for security stay.
const HEADER_OF_SUCCESS = new RegExp("^(content-(?!security)|x-accel-)|(cache|surrogate)-control$|" +
  "^(etag|last-modified|expires|location|refresh|transfer-encoding|trailer|x-sendfile)$");

/** @param {string} verb */
function headersSentError(verb) {
  const error = new Error(`Cannot ${verb} headers after they are sent to the client`);
  return Object.assign(error, { code: "ERR_HTTP_HEADERS_SENT" });
}

class HeldResponse {
  isHeld = false;
  /** Whether an error page has been sent in place of the application's response. */
  isReplaced = false;
  queuedBytes = 0;
  #res;
  #session;
  /** @type {[string, any[]][]} */
  #queuedCalls = [];
  /** @type {(() => unknown)[]} */
  #overrideUndos = [];
  /** @type {(() => unknown)[]} */
  #deferredCloses = [];
  #statusCode = 0;
  #hasFailed = false;
  #owesDrain = false;
  /**
   * Listeners that were passed to `res.on("drain")`, but that the compression middleware attached to its zlib stream
   * instead of `res`. When `release` emits "drain" on `res`, these listeners miss the event, so it calls them directly.
   * Undefined once the response can no longer be held back.
   * @type {Function[] | undefined}
   */
  #divertedDrainListeners = [];

  /** @param {any} res @param {import("./session.js").Session} session the request's session */
  constructor(res, session) {
    this.#res = res;
    this.#session = session;
    const { on } = res;
    res.on = (/** @type {string} */ event, /** @type {Function} */ listener) => {
      const result = on.call(res, event, listener);
      if (event === "drain" && !res.writableEnded && this.#isDiverted(listener)) {
        this.#divertedDrainListeners?.push(listener);
      }
      return result;
    };
  }

  /** Also stops collecting them, because only a held response needs them. */
  forgetDrainListeners() {
    this.#divertedDrainListeners = undefined;
  }

  beginHolding() {
    this.isHeld = true;
    this.#statusCode = this.#res.statusCode;
    this.#overrideValue(this.#res, "headersSent", true);
    this.#overrideValue(this.#res, "_header", "held"); // older middleware checks this instead of headersSent
  }

  /**
   * Queues a call of the response's method `name`. Returns the response, or for `write`, whether more data fits.
   * @param {string} name @param {any[]} args
   */
  queueCall(name, args) {
    const res = this.#res;
    if (name === "writeHead") {
      if (this.#queuedCalls.length) throw headersSentError("write");
      res.statusCode = this.#statusCode = args[0] | 0;
    }
    this.#queuedCalls.push([name, args]);
    if (name === "end") this.#pretendEnded();
    if (name !== "write") return res;
    this.queuedBytes +=
      Buffer.byteLength(args[0], typeof args[1] === "string" ? /** @type {any} */ (args[1]) : undefined);
    this.#owesDrain = this.queuedBytes >= (res.writableHighWaterMark || HIGH_WATER_BYTES);
    return !this.#owesDrain;
  }

  /** Makes `release` send an error page, if the response is held and is not the application's own error page. */
  fail() {
    this.#hasFailed ||= this.isHeld && this.#statusCode < 500;
  }

  /** Ignores a call of the response's method, as if it had succeeded. @param {string} name @param {any[]} args */
  discardCall(name, args) {
    if (typeof args.at(-1) === "function") process.nextTick(args.at(-1));
    return name === "write" || this.#res;
  }

  /**
   * Defers closing the connection until the held response is sent. Express, for example, closes it after an error.
   * @param {() => unknown} [onClose] called when a close is deferred
   */
  deferClose(onClose) {
    const res = this.#res;
    const socketClosers = res.socket && !res.stream ? [[res.socket, "destroy"], [res.socket, "end"]] : [];
    for (const [target, name] of [[res, "destroy"], ...socketClosers]) {
      if (!target[name]) continue; // an adapter for AWS Lambda has only a stand-in for a socket
      const close = target[name].bind(target);
      this.#overrideValue(target, name, (/** @type {unknown[]} */ ...args) => {
        const isBroken = target !== res && ((name === "destroy" && args[0]) || !target.writable);
        if (isBroken || !this.isHeld) return close(...args);
        this.#deferredCloses.push(() => close(...args));
        onClose?.();
        return target;
      });
    }
  }

  /**
   * Sends the held response by replaying the queued calls.
   * @param {Record<string, Function>} methods @param {() => void} [prepare] may change the headers
   */
  release(methods, prepare) {
    const res = this.#res;
    [this.isHeld, this.queuedBytes] = [false, 0]; // the end may be held too
    for (const undo of this.#overrideUndos.splice(0).reverse()) undo();
    for (const close of this.#deferredCloses) setImmediate(close); // lets Node.js write the response first
    res.statusCode = this.#statusCode;
    prepare?.();
    let hasRoom = false;
    if (this.#hasFailed) this.#sendErrorPage(methods);
    for (const [name, args] of this.#queuedCalls.splice(0)) {
      const result = this.isReplaced ? this.discardCall(name, args) : methods[name].apply(res, args);
      if (name === "write") hasRoom = result !== false; // an adapter for AWS Lambda may return undefined
    }
    const diverted = this.#divertedDrainListeners?.filter((listener) => this.#isDiverted(listener)) ?? [];
    this.forgetDrainListeners();
    if (!this.#owesDrain || !hasRoom || (res.writableEnded && !this.isReplaced)) return;
    // Emit "drain" in the next tick, because the writer may still be inside `write`, and not listening yet.
    process.nextTick(() => {
      res.emit("drain");
      for (const listener of diverted) listener.call(res);
    });
  }

  /** @param {Record<string, Function>} methods */
  #sendErrorPage(methods) {
    const res = this.#res;
    for (const name of res.getHeaderNames()) if (HEADER_OF_SUCCESS.test(name)) res.removeHeader(name);
    res.statusCode = 500;
    res.setHeader("Content-Type", "text/plain");
    res.setHeader("Content-Length", ERROR_PAGE.length);
    res.setHeader("Cache-Control", "no-store");
    // Other middleware has added its headers only if writeHead was called. Otherwise `end` calls it.
    if (this.#queuedCalls.some(([name]) => name === "writeHead")) methods.writeHead.call(res, 500);
    methods.end.call(res, ERROR_PAGE);
    this.isReplaced = true;
  }

  /** @param {Function} listener */
  #isDiverted(listener) {
    return !this.#res.rawListeners("drain").includes(listener);
  }

  /**
   * Fakes `writableEnded` but not `finished`, which would let a server that shuts down close the connection. An adapter
   * for AWS Lambda sends whatever it has once it sees `writableEnded`, so there only the request's own code sees it.
   */
  #pretendEnded() {
    const isLambdaAdapter = this.#res.socket && !(this.#res.socket instanceof Stream);
    this.#overrideProperty(this.#res, "writableEnded",
      { get: () => !isLambdaAdapter || currentSession() === this.#session });
  }

  /** @param {object} target @param {string} name @param {unknown} value */
  #overrideValue(target, name, value) {
    this.#overrideProperty(target, name, { value, writable: true });
  }

  /** Overrides a property until `release`. @param {object} target @param {string} name @param {object} property */
  #overrideProperty(target, name, property) {
    const original = Object.getOwnPropertyDescriptor(target, name);
    Object.defineProperty(target, name, { ...property, configurable: true });
    this.#overrideUndos.push(() =>
      (original ? Object.defineProperty(target, name, original) : Reflect.deleteProperty(target, name)));
  }
}

module.exports = { HeldResponse, headersSentError };

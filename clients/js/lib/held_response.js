"use strict";
// A response of node:http that is held back, and looks to the application as if it had been sent.

const { Stream } = require("node:stream");
const { setImmediate } = require("node:timers");
const { currentSession } = require("./session.js");

const HIGH_WATER_BYTES = 16_384; // the default if the response has no writableHighWaterMark

/** @param {string} verb */
function headersSentError(verb) {
  const error = new Error(`Cannot ${verb} headers after they are sent to the client`);
  return Object.assign(error, { code: "ERR_HTTP_HEADERS_SENT" });
}

class HeldResponse {
  isHeld = false;
  bytes = 0;
  #res;
  #session;
  /** @type {[string, any[]][]} */
  #calls = [];
  /** @type {(() => unknown)[]} */
  #undos = [];
  /** @type {(() => unknown)[]} */
  #closes = [];
  #statusCode = 0;
  #owesDrain = false;
  /**
   * Listeners that were passed to `res.on("drain")`, but that the compression middleware attached to its zlib stream
   * instead of `res`. When `release` emits "drain" on `res`, these listeners miss the event, so it calls them directly.
   * Undefined once the response can no longer be held back.
   * @type {Function[] | undefined}
   */
  #listeners = [];

  /** @param {any} res @param {import("./session.js").Session} session the request's session */
  constructor(res, session) {
    this.#res = res;
    this.#session = session;
    const { on } = res;
    res.on = (/** @type {string} */ event, /** @type {Function} */ listener) => {
      const result = on.call(res, event, listener);
      if (event === "drain" && !res.writableEnded && this.#isTaken(listener)) this.#listeners?.push(listener);
      return result;
    };
  }

  /** Stops collecting "drain" listeners, which only a held response needs. */
  forgetListeners() {
    this.#listeners = undefined;
  }

  begin() {
    this.isHeld = true;
    this.#statusCode = this.#res.statusCode;
    this.#pretend(this.#res, "headersSent", true);
    this.#pretend(this.#res, "_header", "held"); // older middleware checks this instead of headersSent
  }

  /**
   * Queues a call of the response's method `name`. Returns the response, or for `write`, whether more data fits.
   * @param {string} name @param {any[]} all
   */
  add(name, all) {
    const res = this.#res;
    if (name === "writeHead") {
      if (this.#calls.length) throw headersSentError("write");
      res.statusCode = this.#statusCode = all[0] | 0;
    }
    this.#calls.push([name, all]);
    if (name === "end") this.#pretendEnded();
    if (name !== "write") return res;
    this.bytes += Buffer.byteLength(all[0], typeof all[1] === "string" ? /** @type {any} */ (all[1]) : undefined);
    this.#owesDrain = this.bytes >= (res.writableHighWaterMark || HIGH_WATER_BYTES);
    return !this.#owesDrain;
  }

  /** Replaces the status with 500, if the response is held. */
  fail() {
    this.#statusCode = 500;
    for (const call of this.#calls) if (call[0] === "writeHead") call[1] = [500];
  }

  /**
   * Defers closing the connection until the held response is sent. Express, for example, closes it after an error.
   * @param {() => unknown} [onClose] called when a close is deferred
   */
  keepConnection(onClose) {
    const res = this.#res;
    const ofSocket = res.socket && !res.stream ? [[res.socket, "destroy"], [res.socket, "end"]] : [];
    for (const [target, name] of [[res, "destroy"], ...ofSocket]) {
      if (!target[name]) continue; // an adapter for AWS Lambda has only a stand-in for a socket
      const close = target[name].bind(target);
      this.#pretend(target, name, (/** @type {unknown[]} */ ...all) => {
        const isBroken = target !== res && ((name === "destroy" && all[0]) || !target.writable);
        if (isBroken || !this.isHeld) return close(...all);
        this.#closes.push(() => close(...all));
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
    this.isHeld = false;
    for (const undo of this.#undos.splice(0).reverse()) undo();
    for (const close of this.#closes) setImmediate(close); // lets Node.js write the response first
    res.statusCode = this.#statusCode;
    prepare?.();
    let hasRoom = false;
    for (const [name, all] of this.#calls.splice(0)) {
      const result = methods[name].apply(res, all);
      if (name === "write") hasRoom = result !== false; // an adapter for AWS Lambda may return undefined
    }
    const taken = this.#listeners?.filter((listener) => this.#isTaken(listener)) ?? [];
    this.forgetListeners();
    if (!this.#owesDrain || !hasRoom || res.writableEnded) return;
    // Emit "drain" in the next tick, because the writer may still be inside `write`, and not listening yet.
    process.nextTick(() => {
      res.emit("drain");
      for (const listener of taken) listener.call(res);
    });
  }

  /** @param {Function} listener */
  #isTaken(listener) {
    return !this.#res.rawListeners("drain").includes(listener);
  }

  /**
   * Fakes `writableEnded` but not `finished`, which would let a server that shuts down close the connection. An adapter
   * for AWS Lambda sends whatever it has once it sees `writableEnded`, so there only the request's own code sees it.
   */
  #pretendEnded() {
    const isAdapted = this.#res.socket && !(this.#res.socket instanceof Stream);
    this.#override(this.#res, "writableEnded", { get: () => !isAdapted || currentSession() === this.#session });
  }

  /** @param {object} target @param {string} name @param {unknown} value */
  #pretend(target, name, value) {
    this.#override(target, name, { value, writable: true });
  }

  /** Overrides a property until `release`. @param {object} target @param {string} name @param {object} property */
  #override(target, name, property) {
    const own = Object.getOwnPropertyDescriptor(target, name);
    Object.defineProperty(target, name, { ...property, configurable: true });
    this.#undos.push(() => (own ? Object.defineProperty(target, name, own) : Reflect.deleteProperty(target, name)));
  }
}

module.exports = { HeldResponse, headersSentError };

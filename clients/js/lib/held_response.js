"use strict";
// A response of node:http that is held back, and looks to the application as if it had been sent.

const { setImmediate } = require("node:timers");

const HIGH_WATER_BYTES = 16_384; // if the response has no mark of its own

/** @param {string} verb */
function headersSentError(verb) {
  const error = new Error(`Cannot ${verb} headers after they are sent to the client`);
  return Object.assign(error, { code: "ERR_HTTP_HEADERS_SENT" });
}

class HeldResponse {
  isHeld = false;
  bytes = 0;
  #res;
  /** @type {[string, any[]][]} */
  #calls = [];
  /** @type {(() => unknown)[]} */
  #undos = [];
  /** @type {(() => unknown)[]} */
  #closes = [];
  #statusCode = 0;
  #owesDrain = false;
  /**
   * The listeners for "drain" that compression() takes for its own stream, which will never have been full.
   * @type {Function[] | undefined}
   */
  #listeners = [];

  /** @param {any} res */
  constructor(res) {
    this.#res = res;
    const { on } = res;
    res.on = (/** @type {string} */ event, /** @type {Function} */ listener) => {
      const result = on.call(res, event, listener);
      if (event === "drain" && !res.writableEnded && this.#isTaken(listener)) this.#listeners?.push(listener);
      return result;
    };
  }

  /** For a response that is not held. */
  forgetListeners() {
    this.#listeners = undefined;
  }

  begin() {
    this.isHeld = true;
    this.#statusCode = this.#res.statusCode;
    this.#pretend(this.#res, "headersSent", true);
    this.#pretend(this.#res, "_header", "held"); // older middleware asks for this one
  }

  /** Returns what the method would. @param {string} name @param {any[]} all */
  add(name, all) {
    const res = this.#res;
    if (name === "writeHead") {
      if (this.#calls.length) throw headersSentError("write");
      res.statusCode = this.#statusCode = all[0] | 0;
    }
    this.#calls.push([name, all]);
    // Not `finished`, by which a server that shuts down decides whether it may close the connection.
    if (name === "end") this.#pretend(res, "writableEnded", true);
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
   * After the response, a handler may close the connection, as Express does after an error. That has to wait.
   * @param {() => unknown} [onClose] is called when a close begins to wait
   */
  keepConnection(onClose) {
    const res = this.#res;
    const ofSocket = res.socket && !res.stream ? [[res.socket, "destroy"], [res.socket, "end"]] : [];
    for (const [target, name] of [[res, "destroy"], ...ofSocket]) {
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
   * Makes the calls.
   * @param {Record<string, Function>} methods @param {() => void} [prepare] may change the headers
   */
  release(methods, prepare) {
    const res = this.#res;
    this.isHeld = false;
    for (const undo of this.#undos.splice(0).reverse()) undo();
    for (const close of this.#closes) setImmediate(close); // Node.js writes at the end of this turn
    res.statusCode = this.#statusCode;
    prepare?.();
    let hasRoom = false;
    for (const [name, all] of this.#calls.splice(0)) {
      const result = methods[name].apply(res, all);
      if (name === "write") hasRoom = Boolean(result);
    }
    const taken = this.#listeners?.filter((listener) => this.#isTaken(listener)) ?? [];
    this.forgetListeners();
    if (!this.#owesDrain || !hasRoom || res.writableEnded) return;
    // Later, because the write that was told to wait may not have returned yet.
    process.nextTick(() => {
      res.emit("drain");
      for (const listener of taken) listener.call(res);
    });
  }

  /** @param {Function} listener */
  #isTaken(listener) {
    return !this.#res.rawListeners("drain").includes(listener);
  }

  /** Changes a property until the release. @param {object} target @param {string} name @param {unknown} value */
  #pretend(target, name, value) {
    const own = Object.getOwnPropertyDescriptor(target, name);
    Object.defineProperty(target, name, { value, configurable: true, writable: true });
    this.#undos.push(() => (own ? Object.defineProperty(target, name, own) : Reflect.deleteProperty(target, name)));
  }
}

module.exports = { HeldResponse, headersSentError };

"use strict";
// Parses one HTTP/1.1 response. This replaces node:http, which would use most of a read's CPU time.

/** @typedef {{status: number, headers: Record<string, string | undefined>, body: string}} Response */

const MAX_HEAD_BYTES = 1 << 17;
const STATUS = /^HTTP\/1\.([01]) (\d{3})(?: |\r\n|$)/;
const NO_HTTP = "the answer is no HTTP";
const NOTHING = Buffer.alloc(0);
const [LINE_END, HEAD_END] = [Buffer.from("\r\n"), Buffer.from("\r\n\r\n")];
const REMEMBERED_NAMES = 16;

/** The header names of the last response, by position. @type {{spelled: string, name: string}[]} */
const lastNames = [];

/**
 * Returns a header's name in lower case. Names are cached by position, because a string that was already used as a
 * property key is much faster to use again.
 * @param {string} spelled @param {number} position
 */
function nameOf(spelled, position) {
  const slot = position % REMEMBERED_NAMES;
  if (lastNames[slot]?.spelled !== spelled) lastNames[slot] = { spelled, name: spelled.toLowerCase() };
  return lastNames[slot].name;
}

/** @param {string} text @param {RegExp} form @param {number} radix */
function lengthIn(text, form, radix) {
  if (!form.test(text)) throw new Error("the answer has an invalid length");
  return parseInt(text, radix);
}

class ResponseParser {
  /** Whether the connection can be used again, once the response is complete. */
  keepsAlive = false;
  /** @type {"head" | "body" | "size" | "chunk" | "chunk end" | "trailer" | "done"} */
  #state = "head";
  /** @type {Buffer} */
  #input = NOTHING;
  #at = 0;
  #remaining = 0; // bytes left in the body or chunk; Infinity if the body ends when the connection closes
  /** @type {Buffer[]} */
  #parts = [];
  #status = 0;
  /** @type {Response["headers"]} */
  #headers = {};

  /** Returns the response once it is complete. Throws if it is malformed. @param {Buffer} bytes */
  push(bytes) {
    this.#input = this.#at < this.#input.length ? Buffer.concat([this.#input.subarray(this.#at), bytes]) : bytes;
    this.#at = 0;
    while (this.#state !== "done") if (!this.#step()) return undefined;
    this.keepsAlive &&= this.#at === this.#input.length;
    return this.#response();
  }

  /** Call this when the peer closes the connection. Returns the response, or throws if it is incomplete. */
  end() {
    if (this.#remaining !== Infinity) throw new Error("the connection was closed before the answer was complete");
    this.keepsAlive = false;
    return this.#response();
  }

  /** @returns {Response} */
  #response() {
    const body = this.#parts.length === 1 ? this.#parts[0] : Buffer.concat(this.#parts);
    return { status: this.#status, headers: this.#headers, body: body.toString() };
  }

  /** Parses the next part of the response. Returns false if more input is needed. */
  #step() {
    const state = this.#state;
    if (state === "head") return this.#takeHead();
    if (state === "body" || state === "chunk") {
      const part = this.#input.subarray(this.#at, Math.min(this.#at + this.#remaining, this.#input.length));
      this.#parts.push(part);
      this.#at += part.length;
      this.#remaining -= part.length;
      if (!this.#remaining) this.#state = state === "body" ? "done" : "chunk end";
      return !this.#remaining;
    }
    const line = this.#takeUntil(LINE_END);
    if (line === undefined) return false;
    if (state === "size") {
      this.#remaining = lengthIn(line, /^[0-9a-f]{1,12}\s*(;|$)/i, 16);
      this.#state = this.#remaining ? "chunk" : "trailer";
    } else if (state === "chunk end") {
      if (line) throw new Error("a chunk of the answer is longer than its size");
      this.#state = "size";
    } else if (!line) {
      this.#state = "done";
    }
    return true;
  }

  /** @param {Buffer} end */
  #takeUntil(end) {
    const start = this.#at;
    const found = this.#input.indexOf(end, start);
    if (found < 0 && this.#input.length - start > MAX_HEAD_BYTES) throw new Error(NO_HTTP);
    if (found < 0) return undefined;
    this.#at = found + end.length;
    return this.#input.toString("latin1", start, found);
  }

  #takeHead() {
    const head = this.#takeUntil(HEAD_END);
    if (head === undefined && "HTTP/".startsWith(this.#input.toString("latin1", this.#at, this.#at + 5))) return false;
    const match = head && STATUS.exec(head);
    if (!head || !match) throw new Error(NO_HTTP);
    this.#status = Number(match[2]);
    if (this.#status < 200) return true;
    const headers = this.#headers;
    for (let end = head.indexOf("\r\n"), position = 0; end >= 0; ++position) {
      const start = end + 2;
      const colon = head.indexOf(":", start);
      end = head.indexOf("\r\n", start);
      if (colon <= start || (end >= 0 && colon > end)) throw new Error(NO_HTTP);
      const name = nameOf(head.slice(start, colon), position);
      const value = head.slice(colon + 1, end < 0 ? head.length : end).trim();
      const earlier = headers[name];
      headers[name] = earlier === undefined || earlier === value ? value : `${earlier}, ${value}`;
    }
    this.keepsAlive = match[1] === "1" && !/close/i.test(headers.connection ?? "");
    if (this.#status === 204 || this.#status === 304) {
      this.#state = "done";
    } else if (/chunked/i.test(headers["transfer-encoding"] ?? "")) {
      this.#state = "size";
    } else {
      const length = headers["content-length"];
      this.#remaining = length === undefined ? Infinity : lengthIn(length, /^\d{1,15}$/, 10);
      this.#state = "body";
    }
    return true;
  }
}

module.exports = { ResponseParser };

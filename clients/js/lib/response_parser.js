"use strict";
// Parses one HTTP/1.1 response. This replaces node:http, which would use most of a read's CPU time.

/** @typedef {{status: number, headers: Record<string, string | undefined>, body: string}} Response */

const MAX_HEAD_BYTES = 1 << 17;
const STATUS_LINE = /^HTTP\/1\.([01]) (\d{3})(?: |\r\n|$)/;
const NOT_HTTP_MESSAGE = "the answer is no HTTP";
const EMPTY_BUFFER = Buffer.alloc(0);
const LINE_END = Buffer.from("\r\n");
const HEAD_END = Buffer.from("\r\n\r\n");
const MAX_CACHED_NAMES = 16;

/** The header names of the last response, by position. @type {{rawName: string, name: string}[]} */
const cachedHeaderNames = [];

/**
 * Returns a header's name in lower case. Names are cached by position, because a string that was already used as a
 * property key is much faster to use again.
 * @param {string} rawName @param {number} position
 */
function lowerCaseHeaderName(rawName, position) {
  const slot = position % MAX_CACHED_NAMES;
  if (cachedHeaderNames[slot]?.rawName !== rawName) cachedHeaderNames[slot] = { rawName, name: rawName.toLowerCase() };
  return cachedHeaderNames[slot].name;
}

/** @param {string} text @param {RegExp} pattern @param {number} radix */
function parseLength(text, pattern, radix) {
  if (!pattern.test(text)) throw new Error("the answer has an invalid length");
  return parseInt(text, radix);
}

class ResponseParser {
  /** Whether the connection can be used again, once the response is complete. */
  keepsAlive = false;
  /** @type {"head" | "body" | "size" | "chunk" | "chunk end" | "trailer" | "done"} */
  #state = "head";
  /** @type {Buffer} */
  #input = EMPTY_BUFFER;
  #offset = 0;
  #remainingBytes = 0; // of the body or chunk; Infinity if the body ends when the connection closes
  /** @type {Buffer[]} */
  #bodyParts = [];
  #status = 0;
  /** @type {Response["headers"]} */
  #headers = {};

  /** Returns the response once it is complete. Throws if it is malformed. @param {Buffer} bytes */
  push(bytes) {
    this.#input = this.#offset < this.#input.length
      ? Buffer.concat([this.#input.subarray(this.#offset), bytes]) : bytes;
    this.#offset = 0;
    while (this.#state !== "done") if (!this.#parseNextPart()) return undefined;
    this.keepsAlive &&= this.#offset === this.#input.length;
    return this.#makeResponse();
  }

  /** Call this when the peer closes the connection. Returns the response, or throws if it is incomplete. */
  end() {
    if (this.#remainingBytes !== Infinity) throw new Error("the connection was closed before the answer was complete");
    this.keepsAlive = false;
    return this.#makeResponse();
  }

  /** @returns {Response} */
  #makeResponse() {
    const body = this.#bodyParts.length === 1 ? this.#bodyParts[0] : Buffer.concat(this.#bodyParts);
    return { status: this.#status, headers: this.#headers, body: body.toString() };
  }

  /** Parses the next part of the response. Returns false if more input is needed. */
  #parseNextPart() {
    const state = this.#state;
    if (state === "head") return this.#parseHead();
    if (state === "body" || state === "chunk") {
      const part = this.#input.subarray(this.#offset,
        Math.min(this.#offset + this.#remainingBytes, this.#input.length));
      this.#bodyParts.push(part);
      this.#offset += part.length;
      this.#remainingBytes -= part.length;
      if (!this.#remainingBytes) this.#state = state === "body" ? "done" : "chunk end";
      return !this.#remainingBytes;
    }
    const line = this.#takeUntil(LINE_END);
    if (line === undefined) return false;
    if (state === "size") {
      this.#remainingBytes = parseLength(line, /^[0-9a-f]{1,12}\s*(;|$)/i, 16);
      this.#state = this.#remainingBytes ? "chunk" : "trailer";
    } else if (state === "chunk end") {
      if (line) throw new Error("a chunk of the answer is longer than its size");
      this.#state = "size";
    } else if (!line) {
      this.#state = "done";
    }
    return true;
  }

  /** @param {Buffer} delimiter */
  #takeUntil(delimiter) {
    const start = this.#offset;
    const foundAt = this.#input.indexOf(delimiter, start);
    if (foundAt < 0 && this.#input.length - start > MAX_HEAD_BYTES) throw new Error(NOT_HTTP_MESSAGE);
    if (foundAt < 0) return undefined;
    this.#offset = foundAt + delimiter.length;
    return this.#input.toString("latin1", start, foundAt);
  }

  #parseHead() {
    const head = this.#takeUntil(HEAD_END);
    if (head === undefined && "HTTP/".startsWith(this.#input.toString("latin1", this.#offset, this.#offset + 5))) {
      return false;
    }
    const match = head && STATUS_LINE.exec(head);
    if (!head || !match) throw new Error(NOT_HTTP_MESSAGE);
    this.#status = Number(match[2]);
    if (this.#status < 200) return true;
    const headers = this.#headers;
    for (let lineEnd = head.indexOf("\r\n"), position = 0; lineEnd >= 0; ++position) {
      const start = lineEnd + 2;
      const colon = head.indexOf(":", start);
      lineEnd = head.indexOf("\r\n", start);
      if (colon <= start || (lineEnd >= 0 && colon > lineEnd)) throw new Error(NOT_HTTP_MESSAGE);
      const name = lowerCaseHeaderName(head.slice(start, colon), position);
      const value = head.slice(colon + 1, lineEnd < 0 ? head.length : lineEnd).trim();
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
      this.#remainingBytes = length === undefined ? Infinity : parseLength(length, /^\d{1,15}$/, 10);
      this.#state = "body";
    }
    return true;
  }
}

module.exports = { ResponseParser };

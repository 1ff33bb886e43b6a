"use strict";
// The access token of a client.

const { readFileSync, statSync } = require("node:fs");
const { resolve } = require("node:path");

/** @param {string} token */
function headerOf(token) {
  if (!/^[!-~]+$/.test(token.trim())) throw new TypeError("accessToken must be one word of ASCII");
  return { Authorization: `Bearer ${token.trim()}` };
}

/** @param {string} text the content of a token file */
const tokenIn = (text) => text.split("\n").map((line) => line.trim()).find((line) => /^[^#]/.test(line)) ?? "";

class Access {
  /** @type {Record<string, string>} */
  header = {};
  #file;

  /** @param {string} [token] defaults to the token in `file` @param {string} [file] */
  constructor(token, file) {
    this.#file = file === undefined ? undefined : resolve(file);
    if (this.#file) token ??= tokenIn(readFileSync(this.#file, "utf8"));
    if (token !== undefined) this.header = headerOf(token);
  }

  /**
   * Reloads the token file. Returns whether the token differs from the one in the `refused` headers.
   * @param {Record<string, string>} refused
   */
  renew(refused) {
    try {
      // Reload only a regular file, because reopening a pipe may block.
      if (this.#file && statSync(this.#file).isFile()) this.header = new Access(undefined, this.#file).header;
    } catch {
      // The file may be half written. The call fails with the node's refusal, and the next one reads again.
    }
    return this.header.Authorization !== refused.Authorization;
  }
}

module.exports = { Access, tokenIn };

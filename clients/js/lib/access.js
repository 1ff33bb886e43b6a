"use strict";
// The access token of a client.

const { readFileSync, statSync } = require("node:fs");
const { resolve } = require("node:path");

/** @param {string} token */
function headerOf(token) {
  if (!/^[!-~]+$/.test(token.trim())) throw new TypeError("accessToken must be one word of ASCII");
  return { Authorization: `Bearer ${token.trim()}` };
}

/** @param {string} text of a token file */
const tokenIn = (text) => text.split("\n").map((line) => line.trim()).find((line) => /^[^#]/.test(line)) ?? "";

class Access {
  /** @type {Record<string, string>} */
  header = {};
  #file;

  /** @param {string} [token] by default that in the file @param {string} [file] */
  constructor(token, file) {
    this.#file = file === undefined ? undefined : resolve(file);
    if (this.#file) token ??= tokenIn(readFileSync(this.#file, "utf8"));
    if (token !== undefined) this.header = headerOf(token);
  }

  /**
   * Reads the file again. Returns whether there is another token than that in the refused headers.
   * @param {Record<string, string>} refused
   */
  renew(refused) {
    try {
      // Opening a pipe again may block.
      if (this.#file && statSync(this.#file).isFile()) this.header = new Access(undefined, this.#file).header;
    } catch {
      // The file may be half written. The call fails with the node's refusal, and the next one reads again.
    }
    return this.header.Authorization !== refused.Authorization;
  }
}

module.exports = { Access, tokenIn };

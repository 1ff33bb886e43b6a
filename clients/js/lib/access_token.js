"use strict";
// The access token of a client.

const { readFileSync, statSync } = require("node:fs");
const { resolve } = require("node:path");

const ASCII_WORD = /^[!-~]+$/;

/** @param {string} token */
function authorizationHeaderOf(token) {
  if (!ASCII_WORD.test(token.trim())) throw new TypeError("accessToken must be one word of ASCII");
  return { Authorization: `Bearer ${token.trim()}` };
}

/** Returns the first line that is neither empty nor a comment. @param {string} file */
function readTokenFile(file) {
  const lines = readFileSync(file, "utf8").split(/[\r\n]/).map((line) => line.trim());
  const token = lines.find((line) => /^[^#]/.test(line)) ?? "";
  if (ASCII_WORD.test(token)) return token;
  throw new TypeError(`the file ${file} must be text in UTF-8, with an access token that is one word of ASCII`);
}

class AccessToken {
  /** @type {Record<string, string>} */
  header = {};
  #file;

  /** @param {string} [token] defaults to the token in `file` @param {string} [file] */
  constructor(token, file) {
    this.#file = file === undefined ? undefined : resolve(file);
    if (this.#file) token ??= readTokenFile(this.#file);
    if (token !== undefined) this.header = authorizationHeaderOf(token);
  }

  /**
   * Reloads the token file. Returns whether the token differs from the one in `refusedHeaders`.
   * @param {Record<string, string>} refusedHeaders
   */
  reload(refusedHeaders) {
    try {
      // Reload only a regular file, because reopening a pipe may block.
      if (this.#file && statSync(this.#file).isFile()) this.header = new AccessToken(undefined, this.#file).header;
    } catch {
      // The file may be half written. The call fails with the node's refusal, and the next one reads again.
    }
    return this.header.Authorization !== refusedHeaders.Authorization;
  }
}

module.exports = { AccessToken, readTokenFile };

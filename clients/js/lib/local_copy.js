"use strict";
// The data of a mirror, and which session tokens that data is recent enough for.

const { parseToken } = require("./session.js");

/** @typedef {import("./session.js").Token} Token */

/** Deep-copies a JSON value, several times faster than parsing it. @param {any} value @returns {any} */
function clone(value) {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(clone);
  const result = { ...value }; // unlike assignment, spread safely copies a property named __proto__
  for (const name of Object.keys(result)) {
    if (typeof result[name] === "object") result[name] = clone(result[name]);
  }
  return result;
}

/** The result of one scan plus the later changes, all from the same log history. */
class LocalCopy {
  /**
   * The copy has all writes from before this time, which is in the format of `readClocks`.
   * @type {number[] | undefined}
   */
  freshAt;
  #values;
  #isSorted = true;
  /** The keys whose last change was a write that came without its value. @type {Set<string>} */
  #keysWithoutValue = new Set();

  /** @param {Map<string, unknown>} values sorted by key, as a scan returns them @param {Token} position */
  constructor(values, position) {
    this.#values = values;
    this.position = position;
    // For each term (`Token.line`), the highest token index that the copy is known to include.
    this.indexByLineage = new Map([[position.line, position.index]]);
  }

  /**
   * Returns false if the value of `key` (by default, of any key) is unknown, because its last write came without it.
   * @param {string} [key]
   */
  hasKnownValue(key) {
    return key === undefined ? !this.#keysWithoutValue.size : !this.#keysWithoutValue.has(key);
  }

  /** @param {string} key */
  get(key) {
    return clone(this.#values.get(key));
  }

  items() {
    if (!this.#isSorted) {
      const rows = [...this.#values].map((item) => ({ item, bytes: Buffer.from(item[0]) }));
      this.#values = new Map(rows.sort((a, b) => a.bytes.compare(b.bytes)).map(({ item }) => item));
      this.#isSorted = true;
    }
    const items = new Map();
    this.#values.forEach((value, key) => items.set(key, clone(value)));
    return items;
  }

  /** @param {Token} token */
  includes(token) {
    return token.index <= (this.indexByLineage.get(token.line) ?? 0);
  }

  /** @param {any} page @param {Token} since the position at which the page begins @param {number[]} freshAt */
  applyChanges(page, since, freshAt) {
    const position = parseToken(page.since);
    // If another request has advanced the copy meanwhile, ignore a page from a different term. Its history may differ.
    if (since.text !== this.position.text && position.line !== this.position.line) return;
    for (const { kind, key, value, index } of page.changes) {
      if (index <= this.position.index) continue;
      this.#isSorted &&= this.#values.has(key);
      this.#keysWithoutValue[kind === "write" && value === undefined ? "add" : "delete"](key);
      if (kind === "write") this.#values.set(key, value);
      else this.#values.delete(key);
    }
    if (position.index >= this.position.index) this.position = position;
    this.indexByLineage.set(this.position.line, this.position.index);
    if (page.complete && !(this.freshAt && this.freshAt[0] > freshAt[0])) this.freshAt = freshAt;
  }

  /**
   * Records which session tokens the copy is recent enough for. A node has confirmed that `validatedTokens` are in
   * the log history of its reply's `token`.
   * @param {{token?: Token, validatedTokens: Token[]}} reply
   */
  recordValidatedTokens({ token, validatedTokens }) {
    const includedIndex = (token && this.indexByLineage.get(token.line)) ?? 0;
    for (const validated of validatedTokens) {
      if (validated.index <= includedIndex && !this.includes(validated)) {
        this.indexByLineage.set(validated.line, validated.index);
      }
    }
  }
}

module.exports = { LocalCopy };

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
class Copy {
  /** The copy has all writes from before this time, which is in the format of `now()`. @type {number[] | undefined} */
  freshAt;
  #values;
  #isSorted = true;
  /** The keys whose last change was a write that came without its value. @type {Set<string>} */
  #unknown = new Set();

  /** @param {Map<string, unknown>} values sorted by key, as a scan returns them @param {Token} position */
  constructor(values, position) {
    this.#values = values;
    this.position = position;
    // For each term (`Token.line`), the highest token index that the copy is known to include.
    this.proven = new Map([[position.line, position.index]]);
  }

  /**
   * Returns false if the value of `key` (by default, of any key) is unknown, because its last write came without it.
   * @param {string} [key]
   */
  knows(key) {
    return key === undefined ? !this.#unknown.size : !this.#unknown.has(key);
  }

  /** @param {string} key */
  get(key) {
    return clone(this.#values.get(key));
  }

  items() {
    if (!this.#isSorted) {
      const rows = [...this.#values].map((item) => ({ item, bytes: Buffer.from(item[0]) }));
      this.#values = new Map(rows.sort((one, other) => one.bytes.compare(other.bytes)).map(({ item }) => item));
      this.#isSorted = true;
    }
    const items = new Map();
    this.#values.forEach((value, key) => items.set(key, clone(value)));
    return items;
  }

  /** @param {Token} token */
  covers(token) {
    return token.index <= (this.proven.get(token.line) ?? 0);
  }

  /** @param {any} page @param {Token} since the position at which the page begins @param {number[]} freshAt */
  apply(page, since, freshAt) {
    const position = parseToken(page.since);
    // If another request has advanced the copy meanwhile, ignore a page from a different term. Its history may differ.
    if (since.text !== this.position.text && position.line !== this.position.line) return;
    for (const { kind, key, value, index } of page.changes) {
      if (index <= this.position.index) continue;
      this.#isSorted &&= this.#values.has(key);
      this.#unknown[kind === "write" && value === undefined ? "add" : "delete"](key);
      if (kind === "write") this.#values.set(key, value);
      else this.#values.delete(key);
    }
    if (position.index >= this.position.index) this.position = position;
    this.proven.set(this.position.line, this.position.index);
    if (page.complete && !(this.freshAt && this.freshAt[0] > freshAt[0])) this.freshAt = freshAt;
  }

  /**
   * Records which session tokens the copy is recent enough for. A node has confirmed that the tokens `judged` are in
   * the log history of its reply's `token`.
   * @param {{token?: Token, judged: Token[]}} reply
   */
  learn({ token, judged }) {
    const reach = (token && this.proven.get(token.line)) ?? 0;
    for (const one of judged) {
      if (one.index <= reach && !this.covers(one)) this.proven.set(one.line, one.index);
    }
  }
}

module.exports = { Copy };

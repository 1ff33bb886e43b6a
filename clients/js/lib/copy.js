"use strict";
// The data of a mirror, and the tokens that it covers.

const { parseToken } = require("./session.js");

/** @typedef {import("./session.js").Token} Token */

/** Each caller gets its own objects. This is several times faster than parsing. @param {any} value @returns {any} */
function clone(value) {
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(clone);
  const result = { ...value }; // unlike an assignment, this creates a property that is called __proto__
  for (const name of Object.keys(result)) {
    if (typeof result[name] === "object") result[name] = clone(result[name]);
  }
  return result;
}

/** One scan and the changes after it. All of it belongs to one history. */
class Copy {
  /** It has all writes from before this time. @type {number[] | undefined} */
  freshAt;
  #values;
  #isSorted = true;
  /** The keys whose last change came without its value. @type {Set<string>} */
  #unknown = new Set();

  /** @param {Map<string, unknown>} values in the order of a scan @param {Token} position */
  constructor(values, position) {
    this.#values = values;
    this.position = position;
    // Tokens of these lines, up to these indexes, are part of the copy.
    this.proven = new Map([[position.line, position.index]]);
  }

  /** Whether it can answer for this key, or else for all keys. @param {string} [key] */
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

  /** @param {any} page @param {Token} since where it begins @param {number[]} freshAt */
  apply(page, since, freshAt) {
    const position = parseToken(page.since);
    // Two requests may overlap, and only answers of one line are certain to be of one history.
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
   * A node has found the session's tokens in the history of its own token, which may be that of the copy.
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

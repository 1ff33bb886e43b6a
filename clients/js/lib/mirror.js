"use strict";
// The public handle of a mirror. Its updates stop once both the handle and its client are garbage-collected.

const { markClasses } = require("./shared.js");

/** @typedef {import("./follower.js").Follower} Follower */

const dropped = new FinalizationRegistry((/** @type {Follower} */ follower) => follower.close());

class Mirror {
  #follower;
  /** @type {(() => void) | undefined} */
  #onClose;

  /** @param {Follower} follower @param {() => void} onClose */
  constructor(follower, onClose) {
    this.#follower = follower;
    this.#onClose = onClose;
    dropped.register(this, follower);
  }

  get prefix() {
    return this.#follower.prefix;
  }

  get hits() {
    return this.#follower.hits;
  }

  get misses() {
    return this.#follower.misses;
  }

  /** @param {string} key @param {import("../index.js").MirrorReadOptions} [options] */
  get(key, options) {
    return this.#follower.get(key, options);
  }

  /** @param {import("../index.js").MirrorReadOptions} [options] */
  items(options) {
    return this.#follower.items(options);
  }

  /** @param {{timeoutMs?: number, session?: unknown}} [options] */
  async wait(options) {
    return await this.#follower.wait(options); // `await` keeps this object from being garbage-collected
  }

  close() {
    this.#follower.close();
    this.#onClose?.();
    this.#onClose = undefined;
  }

  _status() {
    return this.#follower.status();
  }
}

markClasses({ Mirror });

module.exports = { Mirror };

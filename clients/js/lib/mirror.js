"use strict";
// The public handle of a mirror. Its updates stop once both the handle and its client are garbage-collected.

const { shareClassesAcrossCopies } = require("./shared.js");

/** @typedef {import("./mirror_sync.js").MirrorSync} MirrorSync */

const closeWhenCollected = new FinalizationRegistry((/** @type {MirrorSync} */ sync) => sync.close());

class Mirror {
  #sync;
  /** @type {(() => void) | undefined} */
  #onClose;

  /** @param {MirrorSync} sync @param {() => void} onClose */
  constructor(sync, onClose) {
    this.#sync = sync;
    this.#onClose = onClose;
    closeWhenCollected.register(this, sync);
  }

  get prefix() {
    return this.#sync.prefix;
  }

  get hits() {
    return this.#sync.hits;
  }

  get misses() {
    return this.#sync.misses;
  }

  /** @param {string} key @param {import("../index.js").MirrorReadOptions} [options] */
  get(key, options) {
    return this.#sync.get(key, options);
  }

  /** @param {import("../index.js").MirrorReadOptions} [options] */
  items(options) {
    return this.#sync.items(options);
  }

  /** @param {{timeoutMs?: number, session?: unknown}} [options] */
  async wait(options) {
    return await this.#sync.wait(options); // `await` keeps this object from being garbage-collected
  }

  close() {
    this.#sync.close();
    this.#onClose?.();
    this.#onClose = undefined;
  }

  [Symbol.dispose]() {
    this.close();
  }

  _status() {
    return this.#sync.status();
  }
}

shareClassesAcrossCopies({ Mirror });

module.exports = { Mirror };

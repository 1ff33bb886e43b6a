"use strict";
// A provider for OpenFeature's server SDK. A flag's key is the mirror's prefix followed by the flag's name.

const { EventEmitter } = require("node:events");
const { Mirror } = require("./lib/mirror.js");

const STATUS_POLL_MS = 100;

/** Imitates the OpenFeature SDK's event emitter, so that this package need not depend on the SDK. */
class ProviderEvents {
  #emitter = new EventEmitter().setMaxListeners(0);

  /** @param {string} type @param {object} [details] */
  emit(type, details) {
    // A handler that fails must not end the process.
    for (const handler of this.getHandlers(type)) {
      (async () => handler(details))().catch((error) => process.emitWarning(String(error), "TidemarkWarning"));
    }
  }

  /** @param {string} type @param {(details?: any) => unknown} handler */
  addHandler(type, handler) {
    this.#emitter.on(type, handler);
  }

  /** @param {string} type @param {(details?: any) => unknown} handler */
  removeHandler(type, handler) {
    this.#emitter.off(type, handler);
  }

  /** @param {string} [type] */
  removeAllHandlers(type) {
    for (const eventType of type ? [type] : this.#emitter.eventNames()) this.#emitter.removeAllListeners(eventType);
  }

  /** @param {string} type @returns {any[]} */
  getHandlers(type) {
    return this.#emitter.listeners(type);
  }

  setLogger() {
    return this;
  }
}

/** @param {unknown} value */
const typeOf = (value) => (value === null ? "null" : typeof value);

/** @param {Mirror} mirror */
function openFeatureProvider(mirror) {
  if (!(mirror instanceof Mirror)) throw new TypeError("call openFeatureProvider(client.mirror(prefix))");

  /** @param {string} type @returns {(flag: string, fallback: unknown) => Promise<any>} */
  const makeResolver = (type) => async (flag, fallback) => {
    /** @param {string} errorCode @param {string} errorMessage */
    const failure = (errorCode, errorMessage) => ({ value: fallback, reason: "ERROR", errorCode, errorMessage });
    const key = mirror.prefix + flag;
    try {
      let reason = "STATIC";
      const value = await mirror.get(key, { onStale: () => (reason = "STALE") });
      if (value === undefined) return failure("FLAG_NOT_FOUND", `the key ${key} does not exist`);
      if (typeOf(value) !== type) return failure("TYPE_MISMATCH", `the key ${key} has the type ${typeOf(value)}`);
      return { value, reason };
    } catch (error) {
      return failure("GENERAL", String(error)); // do not throw: the SDK would misread a node's error `code`
    }
  };

  const events = new ProviderEvents();
  /** The status last reported to the SDK. Undefined until `initialize` ends. @type {string | undefined} */
  let status;
  /** @type {NodeJS.Timeout | undefined} */
  let timer;

  function emitStatusChange() {
    const currentStatus = mirror._status();
    if (!status || !currentStatus || currentStatus === status) return;
    status = currentStatus;
    const details = status === "READY" ? {} : { message: `no node updates the mirror of ${mirror.prefix}` };
    events.emit(`PROVIDER_${status}`, details);
  }

  return {
    metadata: { name: "Tidemark" },
    runsOn: /** @type {const} */ ("server"),
    events,
    async initialize() {
      timer ??= setInterval(emitStatusChange, STATUS_POLL_MS).unref();
      status = (await mirror.wait()) ? "READY" : "ERROR";
      if (status === "ERROR") throw new Error(`the mirror of ${mirror.prefix} was not loaded in time`);
    },
    async onClose() {
      clearInterval(timer);
      timer = status = undefined;
    },
    resolveBooleanEvaluation: makeResolver("boolean"),
    resolveStringEvaluation: makeResolver("string"),
    resolveNumberEvaluation: makeResolver("number"),
    resolveObjectEvaluation: makeResolver("object"),
  };
}

module.exports = { openFeatureProvider };

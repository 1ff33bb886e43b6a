"use strict";
// A provider for OpenFeature's server SDK. A flag is the key with the mirror's prefix and the flag's name.

const { Mirror } = require("./lib/mirror.js");

/** @param {unknown} value */
const typeOf = (value) => (value === null ? "null" : typeof value);

/** @param {Mirror} mirror */
function openFeatureProvider(mirror) {
  if (!(mirror instanceof Mirror)) throw new TypeError("call openFeatureProvider(client.mirror(prefix))");

  /** @param {string} type @returns {(flag: string, fallback: unknown) => Promise<object>} */
  const resolverOf = (type) => async (flag, fallback) => {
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
      return failure("GENERAL", String(error)); // the SDK would take a node's `code` for one of its own
    }
  };

  return {
    metadata: { name: "Tidemark" },
    runsOn: "server",
    async initialize() {
      if (!(await mirror.wait())) throw new Error(`the mirror of ${mirror.prefix} was not loaded in time`);
    },
    resolveBooleanEvaluation: resolverOf("boolean"),
    resolveStringEvaluation: resolverOf("string"),
    resolveNumberEvaluation: resolverOf("number"),
    resolveObjectEvaluation: resolverOf("object"),
  };
}

module.exports = { openFeatureProvider };

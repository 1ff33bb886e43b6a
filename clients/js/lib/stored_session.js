"use strict";
// Encodes a web session as the value {expires, json}.
//
// `json` holds the session as text, because a node sorts object members, and rejects lone surrogates and deep nesting.
// A session that is too large as text is stored as the object `data` instead. A stored value may also have both.

const { parse, stringify } = require("./json.js");

/**
 * @typedef {Record<string, any>} Data
 * @typedef {(data: Data, expires: number) => object} Encoder
 */

/** Serializes a session. As in other stores, NaN becomes null and a Map becomes {}. @param {unknown} data */
const textOf = (data) => stringify(data, { isLenient: true });

/** @param {unknown} data @returns {Data} */
const copyOf = (data) => parse(textOf(data));

/** Compares two values as JSON, so the order of keys matters. @param {unknown} one @param {unknown} other */
const areEqual = (one, other) => textOf({ value: one }) === textOf({ value: other });

/** @param {any} value @returns {any} */
function acceptable(value) {
  if (typeof value === "string") return value.replace(/\p{Surrogate}/gu, "\ufffd");
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(acceptable);
  return Object.fromEntries(Object.entries(value).map((pair) => pair.map(acceptable)));
}

/** @param {Data} data @param {number} expires */
const encode = (data, expires) => ({ expires, json: textOf(data) });

/** Can be shorter than `encode`, which escapes each quote. @param {Data} data @param {number} expires */
const encodeShort = (data, expires) => ({ data: acceptable(data), expires });

/** Returns an encoder with which this stored value does not grow. @param {any} value @returns {Encoder} */
const encoderOf = ({ json }) => (json === undefined ? encodeShort : encode);

/** @param {any} value @returns {Data} */
const decode = ({ data, json }) => (json === undefined ? data : parse(json));

module.exports = { areEqual, copyOf, decode, encode, encodeShort, encoderOf };

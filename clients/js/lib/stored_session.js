"use strict";
// Encodes a web session as the value {data, expires, json}.
//
// `json` holds the session as text, because a node sorts object members, and rejects lone surrogates and deep nesting.
// `data` holds a sanitized copy for releases before 0.5, which use only that field and may serve the same site. The
// option `compact` omits `data`.

const { parse, stringify } = require("./json.js");

/**
 * @typedef {Record<string, any>} Data
 * @typedef {(data: Data, expires: number) => object} Encoder
 */

const MAX_DEPTH = 100;

/** Serializes a session. As in other stores, NaN becomes null and a Map becomes {}. @param {unknown} data */
const textOf = (data) => stringify(data, { isLenient: true });

/** @param {unknown} data @returns {Data} */
const copyOf = (data) => parse(textOf(data));

/** Compares two values as JSON, so the order of keys matters. @param {unknown} one @param {unknown} other */
const areEqual = (one, other) => textOf({ value: one }) === textOf({ value: other });

/** @param {any} value @param {number} depth the remaining nesting depth @returns {any} */
function acceptable(value, depth) {
  if (typeof value === "string") return value.replace(/\p{Surrogate}/gu, "\ufffd");
  if (typeof value !== "object" || value === null) return value;
  if (!depth) return null;
  if (Array.isArray(value)) return value.map((one) => acceptable(one, depth - 1));
  return Object.fromEntries(Object.entries(value).map((pair) => pair.map((one) => acceptable(one, depth - 1))));
}

/** @param {Data} data @param {number} expires */
const encode = (data, expires) => ({ data: acceptable(data, MAX_DEPTH), expires, json: textOf(data) });

/** Omits `json`, for a session that is too large to store twice. @param {Data} data @param {number} expires */
const encodeShort = (data, expires) => ({ data: acceptable(data, Infinity), expires });

/** @param {Data} data @param {number} expires */
const encodeCompact = (data, expires) => ({ expires, json: textOf(data) });

/** Returns the encoder that produced this stored value. @param {any} value @returns {Encoder} */
const encoderOf = ({ data, json }) => (json === undefined ? encodeShort : data === undefined ? encodeCompact : encode);

/** @param {any} value @returns {Data} */
const decode = ({ data, json }) => (json === undefined ? data : parse(json));

module.exports = { areEqual, copyOf, decode, encode, encodeCompact, encodeShort, encoderOf };

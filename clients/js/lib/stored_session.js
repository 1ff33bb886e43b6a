"use strict";
// The value of a web session's key: {data, expires, json}.
//
// A node sorts the members of objects, and refuses half of a surrogate pair and deep nesting. So `json` has the session
// as text. Releases before 0.5 read and write only `data`, and may serve the same site, so `data` has what a node
// accepts. The option `compact` leaves `data` out.

const { parse, stringify } = require("./json.js");

/**
 * @typedef {Record<string, any>} Data
 * @typedef {(data: Data, expires: number) => object} Encoder
 */

const MAX_DEPTH = 100;

/** As other stores do, it turns NaN into null and a Map into {}. @param {unknown} data */
const textOf = (data) => stringify(data, { isLenient: true });

/** @param {unknown} data @returns {Data} */
const copyOf = (data) => parse(textOf(data));

/** Unlike a deep comparison, it sees the order of keys. @param {unknown} one @param {unknown} other */
const areEqual = (one, other) => textOf({ value: one }) === textOf({ value: other });

/** @param {any} value @param {number} depth that is left @returns {any} */
function acceptable(value, depth) {
  if (typeof value === "string") return value.replace(/\p{Surrogate}/gu, "\ufffd");
  if (typeof value !== "object" || value === null) return value;
  if (!depth) return null;
  if (Array.isArray(value)) return value.map((one) => acceptable(one, depth - 1));
  return Object.fromEntries(Object.entries(value).map((pair) => pair.map((one) => acceptable(one, depth - 1))));
}

/** @param {Data} data @param {number} expires */
const encode = (data, expires) => ({ data: acceptable(data, MAX_DEPTH), expires, json: textOf(data) });

/** For a session that is too large to be stored twice. @param {Data} data @param {number} expires */
const encodeShort = (data, expires) => ({ data: acceptable(data, Infinity), expires });

/** @param {Data} data @param {number} expires */
const encodeCompact = (data, expires) => ({ expires, json: textOf(data) });

/** Returns the function that has made a value. @param {any} value @returns {Encoder} */
const encoderOf = ({ data, json }) => (json === undefined ? encodeShort : data === undefined ? encodeCompact : encode);

/** @param {any} value @returns {Data} */
const decode = ({ data, json }) => (json === undefined ? data : parse(json));

module.exports = { areEqual, copyOf, decode, encode, encodeCompact, encodeShort, encoderOf };

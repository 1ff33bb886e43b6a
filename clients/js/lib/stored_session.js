"use strict";
// The value of a web session's key: {data, expires, json}.
//
// A node sorts the members of objects, and refuses half of a surrogate pair and deep nesting. So `json` has the session
// as text. Earlier releases read and write only `data`, and may serve the same site, so `data` has what a node accepts.

const { parse, stringify } = require("./json.js");

/** @typedef {Record<string, any>} Data */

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

/** @param {any} value @returns {{data: Data, expires: number}} */
const decode = ({ data, expires, json }) => ({ data: json === undefined ? data : parse(json), expires });

module.exports = { areEqual, copyOf, decode, encode, encodeShort };

"use strict";
// Encodes a web session as the value {expires, json}.
//
// `json` holds the session as text, because a node sorts object members, and rejects lone surrogates and deep nesting.
// A session that is too large as text is stored as the object `data` instead. A stored value may also have both.

const { parse, stringify } = require("./json.js");

/**
 * @typedef {Record<string, any>} SessionData
 * @typedef {(data: SessionData, expires: number) => object} Encoder
 */

/** Serializes a session. As in other stores, NaN becomes null and a Map becomes {}. @param {unknown} data */
const toJson = (data) => stringify(data, { isLenient: true });

/** @param {unknown} data @returns {SessionData} */
const cloneAsJson = (data) => parse(toJson(data));

/** Compares two values as JSON, so the order of keys matters. @param {unknown} a @param {unknown} b */
const areEqualAsJson = (a, b) => toJson({ value: a }) === toJson({ value: b });

/** @param {any} value @returns {any} */
function replaceLoneSurrogates(value) {
  if (typeof value === "string") return value.replace(/\p{Surrogate}/gu, "\ufffd");
  if (typeof value !== "object" || value === null) return value;
  if (Array.isArray(value)) return value.map(replaceLoneSurrogates);
  return Object.fromEntries(Object.entries(value).map((pair) => pair.map(replaceLoneSurrogates)));
}

/** @param {SessionData} data @param {number} expires */
const encodeAsText = (data, expires) => ({ expires, json: toJson(data) });

/** Can be shorter than `encodeAsText`, which escapes each quote. @param {SessionData} data @param {number} expires */
const encodeAsObject = (data, expires) => ({ data: replaceLoneSurrogates(data), expires });

/** Returns an encoder with which this stored value does not grow. @param {any} value @returns {Encoder} */
const encoderOf = ({ json }) => (json === undefined ? encodeAsObject : encodeAsText);

/** @param {any} value @returns {SessionData} */
const decodeSession = ({ data, json }) => (json === undefined ? data : parse(json));

module.exports = { areEqualAsJson, cloneAsJson, decodeSession, encodeAsText, encodeAsObject, encoderOf };

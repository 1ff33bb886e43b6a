"use strict";
// JSON that keeps every digit of an integer: one that a number cannot hold is a bigint.

const { randomUUID } = require("node:crypto");

// Stands before a number that travels as a string for a moment. Nobody outside can guess it.
const MARK = randomUUID();
const MARKED = new RegExp(`"${MARK}([^"]*)"`, "g");
const LONG_INTEGER = /(?<![\w."])\d{16,}(?![\w."])/; // or such a word amid a string
const MAX_PLAIN_DEPTH = 20;
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;
// Unlike for a counted repetition, V8 skips ahead in its search for these.
const SIXTEEN_DIGITS = new RegExp("\\d".repeat(16));

/** @param {string} text */
const hasLongInteger = (text) => SIXTEEN_DIGITS.test(text) && LONG_INTEGER.test(text);

/** @param {any} value @returns {boolean} */
function hasLargeNumber(value) {
  if (typeof value !== "object") return typeof value === "number" && Math.abs(value) > Number.MAX_SAFE_INTEGER;
  if (Array.isArray(value)) return value.some(hasLargeNumber);
  for (const name in value) if (hasLargeNumber(value[name])) return true;
  return false;
}

/** @param {string} text @returns {any} */
function parse(text) {
  const rounded = JSON.parse(text);
  if (!hasLongInteger(text) || !hasLargeNumber(rounded)) return rounded;
  const marked = text.replace(STRING_OR_NUMBER, (word) =>
    /^-?\d+$/.test(word) && !Number.isSafeInteger(Number(word)) ? `"${MARK}${word}"` : word);
  return JSON.parse(marked, (_, value) =>
    typeof value === "string" && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value);
}

/**
 * Whether JSON.stringify needs no replacer for the value, which makes that call several times faster.
 * @param {any} value @param {number} depth that is left, in case of a cycle @returns {boolean}
 */
function isPlain(value, depth) {
  if (typeof value === "number") return Math.abs(value) <= Number.MAX_SAFE_INTEGER;
  if (typeof value !== "object" || value === null) return typeof value !== "bigint" && typeof value !== "function";
  if (!depth || value.toJSON || value instanceof Map || value instanceof Set) return false;
  if (Array.isArray(value)) return Array.prototype.every.call(value, (one) => isPlain(one, depth - 1));
  // A getter may return another value each time, so only JSON.stringify calls it.
  return Object.keys(value).every((name) => {
    const property = Object.getOwnPropertyDescriptor(value, name);
    return !property?.get && isPlain(value[name], depth - 1);
  });
}

/** Returns nothing if the value needs a replacer. @param {unknown} whole @param {boolean} isLenient */
function plainText(whole, isLenient) {
  if (!isLenient) return isPlain(whole, MAX_PLAIN_DEPTH) ? JSON.stringify(whole) : undefined;
  try {
    const text = JSON.stringify(whole);
    return hasLongInteger(text) ? undefined : text;
  } catch {
    return undefined; // a bigint
  }
}

/** @param {unknown} whole @param {{isLenient?: boolean}} [options] to do as JSON.stringify with what JSON lacks */
function stringify(whole, { isLenient = false } = {}) {
  const plain = plainText(whole, isLenient);
  if (plain !== undefined) return plain;
  const text = JSON.stringify(whole, (_, value) => {
    if (typeof value === "bigint") return MARK + value;
    if (isLenient && !Number.isFinite(value)) return value;
    if (value instanceof Map || value instanceof Set) throw new TypeError("JSON has no Map and no Set");
    if (typeof value !== "number") return value;
    if (!Number.isFinite(value)) throw new TypeError(`JSON has no ${value}`);
    // Written with all its digits, it would come back as a bigint.
    return Math.abs(value) > Number.MAX_SAFE_INTEGER ? MARK + value.toExponential() : value;
  });
  if (text === undefined) throw new TypeError(`JSON has no ${typeof whole}`);
  return text.replace(MARKED, "$1");
}

module.exports = { parse, stringify };

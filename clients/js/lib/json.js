"use strict";
// JSON that keeps every digit of an integer: one that a number cannot hold is a bigint.

const { randomUUID } = require("node:crypto");

// Stands before a number that travels as a string for a moment. Nobody outside can guess it.
const MARK = randomUUID();
const MARKED = new RegExp(`"${MARK}([^"]*)"`, "g");
const STRING_OR_NUMBER = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g;

/** @param {string} text @returns {any} */
function parse(text) {
  if (!/\d{16}/.test(text)) return JSON.parse(text);
  const marked = text.replace(STRING_OR_NUMBER, (word) =>
    /^-?\d+$/.test(word) && !Number.isSafeInteger(Number(word)) ? `"${MARK}${word}"` : word);
  return JSON.parse(marked, (_, value) =>
    typeof value === "string" && value.startsWith(MARK) ? BigInt(value.slice(MARK.length)) : value);
}

/** @param {unknown} whole @param {{isLenient?: boolean}} [options] to do as JSON.stringify with what JSON lacks */
function stringify(whole, { isLenient = false } = {}) {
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

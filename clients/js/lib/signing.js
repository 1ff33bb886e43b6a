"use strict";
// Signs session tokens, because a forged token could read uncommitted data. The Python package uses the same format.

const { createHmac, timingSafeEqual } = require("node:crypto");
const { rejectUnknownOptions } = require("./reads.js");
const { Session } = require("./session.js");

/** @typedef {import("../index.js").Secret} Secret */

/** @param {Secret} secret */
function toSecretList(secret) {
  const secrets = /** @type {(string | Uint8Array)[]} */ (Array.isArray(secret) ? [...secret] : [secret]);
  if (!secrets.length || !secrets.every((key) => key?.length)) {
    throw new TypeError("a signed token needs a secret, which is the same for all web servers");
  }
  return secrets;
}

/** @param {string | Uint8Array} secret @param {string} token */
function signatureOf(secret, token) {
  return createHmac("sha256", secret).update(`tidemark-session:${token}`).digest("base64url");
}

/** @param {string | undefined} token @param {(string | Uint8Array)[]} secrets */
const withSignature = (token, [secret]) => (token ? `${token}.${signatureOf(secret, token)}` : "");

/** @param {Session | null | undefined} session @param {Secret} secret */
function signToken(session, secret) {
  session ??= new Session();
  if (!(session instanceof Session)) throw new TypeError("session must be a Session; new Session(token) makes one");
  return withSignature(session.token, toSecretList(secret));
}

/** @param {unknown} signed @param {Secret} secret @param {{onLost?: (error: any) => unknown}} [options] */
function verifyToken(signed, secret, { onLost, ...rest } = {}) {
  rejectUnknownOptions(rest);
  const secrets = toSecretList(secret);
  const [, token, signature] = (typeof signed === "string" && /^([\w:+-]+)\.([\w-]{43})$/.exec(signed)) || [];
  const isValid = token &&
    secrets.some((key) => timingSafeEqual(Buffer.from(signature), Buffer.from(signatureOf(key, token))));
  try {
    return new Session(isValid ? token : undefined, { onLost });
  } catch {
    return new Session(undefined, { onLost });
  }
}

module.exports = { toSecretList, signToken, verifyToken, withSignature };

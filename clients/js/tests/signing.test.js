"use strict";
// Signed tokens.

const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { test } = require("node:test");
const { Session, signToken, verifyToken } = require("../index.js");
const { fixture, otherClusterToken } = require("./support.js");

const TOKEN = "9f3a1c20:12:2:5be1c09a";

test("a signed token is the value of the cookie that the middleware sets", () => {
  const cookie = "9f3a1c20:12:2:5be1c09a.e6Xqw2COYilhm_9zt2fIWUxvoLWFR4f2ZqBKnltBeFI";
  assert.equal(signToken(new Session(TOKEN), ["s3cret", "old"]), cookie);
  assert.equal(verifyToken(cookie, "s3cret").token, TOKEN);
});

test("signing and verifying match the test vectors in the manual", () => {
  const page = readFileSync("docs/any-language.md", "utf8");
  const vectors = [...page.matchAll(/^\| `(.+)` \| `(.+)` \| `([\w-]{43})` \|$/gm)];
  assert.equal(vectors.length, 4);
  for (const [, secret, token, signature] of vectors) {
    assert.equal(signToken(new Session(token), secret), `${token}.${signature}`);
    assert.equal(verifyToken(`${token}.${signature}`, secret).token, token);
  }
});

test("every form of a token comes back, with any of the secrets", () => {
  for (const token of [TOKEN, "new", `2+${TOKEN}+9f3a1c20:15:3:00c0ffee`, "9f3a1c20:12-15:2:5be1c09a", undefined]) {
    assert.equal(verifyToken(signToken(new Session(token), "öld"), ["new", Buffer.from("öld")]).token, token);
  }
});

test("anything else gives a session without a token, and a missing secret is an error", () => {
  const signed = signToken(new Session(TOKEN), "s3cret");
  for (const text of [TOKEN, signed.replace(":12:", ":13:"), `${signed}\n`, signed.slice(0, -1), undefined, [signed]]) {
    assert.equal(verifyToken(text, "s3cret").token, undefined);
  }
  assert.equal(verifyToken(signed, "other").token, undefined);
  for (const secret of [undefined, "", [], ["a", ""]]) {
    assert.throws(() => verifyToken("", secret), TypeError);
    assert.throws(() => signToken(new Session(), secret), TypeError);
  }
  assert.throws(() => signToken(TOKEN, "s3cret"), TypeError);
});

test("the session takes onLost", async (t) => {
  const { db, key } = await fixture(t);
  const onLost = t.mock.fn();
  await db.get(key, { session: verifyToken(signToken(new Session(await otherClusterToken()), "a"), "a", { onLost }) });
  assert.equal(onLost.mock.callCount(), 1);
});

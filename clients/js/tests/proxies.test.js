"use strict";
// Keys behind a proxy that rewrites paths.

const assert = require("node:assert/strict");
const { posix } = require("node:path");
const { test } = require("node:test");
const { MayHaveHappened, NoEffect, Session } = require("../index.js");
const {
  CUT_CONNECTION, collect, proxyErrorPage, fixture, problemResponse, forwardThenAnswer,
} = require("./support.js");

test("keys and pages pass a proxy that has a path, and normalizes it", async (t) => {
  const { db, client, proxy, prefix } = await fixture(t);
  proxy.meddle = (request) => {
    const [, path, query] = /^\/kv(\/[^?]*)(.*)/.exec(request.url) ?? [];
    if (!path) return proxyErrorPage(404);
    request.url = encodeURI(posix.normalize(decodeURIComponent(path))) + query;
    return request.forward();
  };
  const through = client(`http://${proxy.endpoint}/kv/`);
  const keys = ["a+b &key=%41", "a/../b", "a/./b", "a//b"].map((key) => prefix + key);
  for (const key of keys) await through.put(key, key);
  for (const one of [db, through]) {
    assert.deepEqual((await collect(one.scan(prefix, { pageSize: 1 }))).map(({ key }) => key), keys);
  }
  for (const key of keys) {
    assert.deepEqual([await through.get(key), await through.mirror(prefix).get(key)], [key, key]);
    assert.equal(await through.delete(key), true);
  }
});

test("a proxy's 404 is an error, and the key stays out of the path", async (t) => {
  const { through, proxy, key } = await fixture(t);
  proxy.script("GET", proxyErrorPage(404));
  await assert.rejects(through.get(key), NoEffect);
  assert.deepEqual(proxy.seen.map(({ url }) => url.split("?")[0]), ["/v1/key"]);
});

test("an ETag that a compressing proxy has weakened is a version", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  await db.put(key, 1);
  proxy.script("GET", async (request) => {
    const answer = await request.forward();
    return { ...answer, headers: { ...answer.headers, etag: `W/${answer.headers.etag}` } };
  });
  assert.equal((await through.compareAndSet(key, await through.read(key), 2)).value, 2);
});

test("no request leaves the prefix of its call, except the read of the empty key", async (t) => {
  const { through, proxy, prefix, key } = await fixture(t);
  const session = new Session();
  await through.put(key, 1, { session });
  proxy.script("PUT", forwardThenAnswer(CUT_CONNECTION), problemResponse(401, 10, "access_denied"));
  await assert.rejects(through.put(key, 2, { session }), MayHaveHappened);
  assert.equal(await through.get(key, { session }), 2); // its token is judged first
  await through.lock(`${key}2`, () => {});
  assert.ok(await through.mirror(prefix).wait({ timeoutMs: 100_000 }));
  const outside = proxy.seen.map(({ url }) => url).filter((url) => !url.includes(encodeURIComponent(prefix)));
  assert.deepEqual(outside, ["/v1/clients", "/v1/key?key=&max_staleness_ms=0"]);
});

"use strict";
// Keys behind a proxy that rewrites paths, and at endpoints that lack the route /v1/key.

const assert = require("node:assert/strict");
const { posix } = require("node:path");
const { test } = require("node:test");
const { ConditionFailed, MayHaveHappened, NoEffect, Session } = require("../index.js");
const { CUT, HOUR, all, bare, fixture, monotonicClock, problem, then } = require("./support.js");

const routesOf = (proxy) => proxy.seen.splice(0).map(({ url }) => url.match(/^\/v1\/\w+/)[0].slice(4));

test("keys and pages pass a proxy that has a path, and normalizes it", async (t) => {
  const { db, client, proxy, prefix } = await fixture(t);
  proxy.meddle = (request) => {
    const [, path, query] = /^\/kv(\/[^?]*)(.*)/.exec(request.url) ?? [];
    if (!path) return bare(404);
    request.url = encodeURI(posix.normalize(decodeURIComponent(path))) + query;
    return request.forward();
  };
  const through = client(`http://${proxy.endpoint}/kv/`);
  const keys = ["a+b &key=%41", "a/../b", "a/./b", "a//b"].map((key) => prefix + key);
  for (const key of keys) await through.put(key, key);
  for (const one of [db, through]) {
    assert.deepEqual((await all(one.scan(prefix, { pageSize: 1 }))).map(({ key }) => key), keys);
  }
  for (const key of keys) {
    assert.deepEqual([await through.get(key), await through.mirror(prefix).get(key)], [key, key]);
    assert.equal(await through.delete(key), true);
  }
});

for (const [who, answer] of [["an older node", problem(404, 10)], ["a proxy", bare(404)]]) {
  test(`the key goes into the path for a minute if ${who} lacks the route`, async (t) => {
    const { db, through, client, proxy, prefix } = await fixture(t);
    const [key, skip] = [`${prefix}../a b+?`, monotonicClock(t)];
    proxy.meddle = (request) => (request.url.startsWith("/v1/key?") ? answer : request.forward());
    const entry = await through.compareAndSet(key, null, 1, { ttlMs: HOUR });
    assert.equal(new Set(proxy.headers("PUT", "tidemark-once")).size, 1);
    assert.deepEqual(routesOf(proxy), ["clients", "key", "keys"]);
    assert.ok((await db.read(key)).ttlMs > 0);
    await assert.rejects(through.compareAndSet(key, null, 2), ConditionFailed);
    skip(59_000);
    assert.equal(await through.get(key), 1);
    assert.deepEqual(routesOf(proxy), ["keys", "keys"]);
    skip(2000);
    assert.equal(await through.compareAndDelete(key, entry), true);
    assert.deepEqual(routesOf(proxy), ["key", "keys"]);
    await assert.rejects(client(proxy.endpoint).put(key, 1, { ttlMs: 0 }), NoEffect);
  });
}

test("neither a missing key nor a 404 to everything turns keys into paths", async (t) => {
  const { through, proxy, key } = await fixture(t);
  assert.deepEqual([await through.get(key), await through.delete(key)], [undefined, false]);
  proxy.script("GET", bare(404), bare(404));
  await assert.rejects(through.get(key), NoEffect);
  await through.get(key);
  assert.deepEqual(routesOf(proxy), ["key", "clients", "key", "key", "keys", "key"]);
});

test("a write that has reached a newer node is not repeated, or called unsent, by an older one", async (t) => {
  const { through, client, proxy, key } = await fixture(t);
  proxy.script("PUT", then(CUT), problem(404, 10));
  await through.compareAndSet(key, null, 1);
  proxy.script("PUT", then(CUT), problem(404, 10), problem(401, 10, "access_denied"));
  await assert.rejects(client(proxy.endpoint).put(key, 2), MayHaveHappened);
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
  proxy.script("PUT", then(CUT), problem(401, 10, "access_denied"));
  await assert.rejects(through.put(key, 2, { session }), MayHaveHappened);
  assert.equal(await through.get(key, { session }), 2); // its token is judged first
  await through.lock(`${key}2`, () => {});
  assert.ok(await through.mirror(prefix).wait({ timeoutMs: 100_000 }));
  const outside = proxy.seen.map(({ url }) => url).filter((url) => !url.includes(encodeURIComponent(prefix)));
  assert.deepEqual(outside, ["/v1/clients", "/v1/key?key=&max_staleness_ms=0"]);
});

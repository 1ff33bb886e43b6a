"use strict";
// Each numeric option means what it says, or is refused with an error that names the option.

const assert = require("node:assert/strict");
const { randomUUID } = require("node:crypto");
const { test } = require("node:test");
const { inspect, promisify } = require("node:util");
const express = require("../express.js");
const fastify = require("../fastify.js");
const { withSession } = require("../web.js");
const { collect, fixture, nodes } = require("./support.js");

const [TEXT, HUGE] = ["600000", 1e30];
const DAY_MINUTES = 1440;

/** `meanings` has pairs of a value that is not refused, and what `use` returns for that value. */
async function check(name, use, ...meanings) {
  const expected = new Map(meanings);
  for (const value of [TEXT, "soon", NaN, null, 0, HUGE]) {
    const result = (async () => use(value))();
    const what = `${name} with ${inspect(value)}`;
    if (expected.has(value)) assert.equal(await result.catch(String), expected.get(value), what);
    else await assert.rejects(result, (error) => name.test(error.message) || assert.fail(`${what}: ${error}`), what);
  }
}

test("the options of the client", async (t) => {
  const { db, client, key } = await fixture(t);
  await db.put(key, 1);
  const read = (name) => (value) => client(nodes.endpoints, { [name]: value }).get(key);
  await check(/timeoutMs/, read("timeoutMs"));
  await check(/maxConnections/, read("maxConnections"), [HUGE, 1]);
  await check(/max_staleness_ms/, read("maxStalenessMs"), [TEXT, 1], [0, 1]);
});

test("the TTL and the amount of writes", async (t) => {
  const { db, prefix, key } = await fixture(t);
  const expires = (write) => async (ttlMs) => {
    const own = prefix + randomUUID();
    await write(own, { ttlMs });
    return (await db.read(own)).ttlMs <= 601_000;
  };
  await check(/ttl_ms/, expires((own, options) => db.put(own, 1, options)), [TEXT, true]);
  await check(/ttl_ms/, expires((own, options) => db.compareAndSet(own, undefined, 1, options)), [TEXT, true]);
  await check(/ttl_ms/, expires((own, options) => db.update(own, () => 1, options)), [TEXT, true], [null, false]);
  await check(/ttl_ms|JSON has no NaN/, expires((own, options) => db.increment(own, 1, options)));
  assert.equal(await db.count(prefix), 4);
  await check(/ttl_?ms|JSON has no NaN/i, (ttlMs) => db.expire(key, { ttlMs }));
  await check(/amount/, (by) => db.increment(key, by), [0, 0]);
});

test("a TTL in place of the options is refused", async (t) => {
  const { db, key } = await fixture(t);
  for (const ttl of [60_000, 60_000n, "60000"]) {
    const calls = [db.put(key, 1, ttl), db.increment(key, 1, ttl), db.update(key, () => 1, ttl),
      db.compareAndSet(key, undefined, 1, ttl)];
    await Promise.all(calls.map((call) => assert.rejects(call, { name: "TypeError", message: /{ ttlMs: 60000 }/ })));
  }
  assert.deepEqual(await Promise.all([key, key].map(db.get, db)), [undefined, undefined]);
  assert.equal(await db.increment(key, 1, 0), 1, "`ttl && { ttlMs: ttl }` gives 0 for no TTL");
});

test("the options of reads", async (t) => {
  const { db, prefix, key } = await fixture(t);
  await db.put(key, 1);
  const scanned = async (options) => (await collect(db.scan(prefix, options))).length;
  await check(/max_staleness_ms/, (maxStalenessMs) => db.get(key, { maxStalenessMs }), [TEXT, 1], [0, 1]);
  await check(/staleIfErrorMs/, (staleIfErrorMs) => db.get(key, { staleIfErrorMs }), [0, 1]);
  await check(/limit/, (limit) => scanned({ limit }), [TEXT, 1], [null, 1], [0, 0], [HUGE, 1]);
  await check(/pageSize|limit/, (pageSize) => scanned({ pageSize }));
});

test("the options of a lock and of a mirror", async (t) => {
  const { db, prefix, key } = await fixture(t);
  await check(/ttlMs/, (ttlMs) => db.lock(key, { ttlMs }, () => 1));
  await check(/timeoutMs/, (timeoutMs) => db.lock(key, { ttlMs: 100_000, timeoutMs }, () => 1), [0, 1]);
  await check(/maxStalenessMs|max_staleness_ms/, (maxStalenessMs) => db.mirror(prefix, { maxStalenessMs }).get(key));
  const mirror = db.mirror(prefix);
  mirror.close();
  const accepted = [TEXT, null, 0, HUGE].map((ms) => [ms, false]);
  await check(/timeoutMs/, (timeoutMs) => mirror.wait({ timeoutMs }), ...accepted);
});

test("the lifetime of a session whose cookie has none", async (t) => {
  const { db, prefix } = await fixture(t);
  t.mock.method(Date, "now", () => 1_800_000_000_000);
  const put = t.mock.method(db, "put");
  for (const make of [(...given) => express.sessionStore({ Store: class {} }, ...given), fastify.sessionStore]) {
    await check(/ttlMs/, async (ttlMs) => {
      const store = make(db, { prefix, ttlMs });
      await promisify((done) => void store.set(randomUUID(), { cookie: {} }, done))();
      return put.mock.calls.at(-1).arguments[2].ttlMs / 60_000;
    }, [TEXT, 10], [null, DAY_MINUTES], [HUGE, 3650 * DAY_MINUTES]);
  }
});

test("the lifetime of the cookie", async (t) => {
  const { db, key } = await fixture(t);
  await check(/maxAgeMs/, async (maxAgeMs) => {
    const handler = withSession(() => db.put(key, 1).then(() => new Response()), { secret: "secret", maxAgeMs });
    return Number((await handler(new Request("http://localhost/"))).headers.get("set-cookie").match(/Age=(.*?);/)[1]);
  }, [TEXT, 600], [null, 365 * 86_400], [0, 0], [HUGE, Math.floor(Number.MAX_SAFE_INTEGER / 1000)]);
});

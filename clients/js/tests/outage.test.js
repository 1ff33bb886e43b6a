"use strict";
// Reads with staleIfErrorMs.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { Session } = require("../index.js");
const { HOUR_MS, Queue, collect, proxyErrorPage, controlNodes, fixture, isLongPoll, never, nodes, problemResponse } =
  require("./support.js");

/**
 * A loaded mirror whose bound is an hour. Its first long poll is held until `answer` gives it something.
 * `age(hours)` makes the copy older, and `elapse()` fires the timer that the mirror has set to notice an outage.
 */
async function begin(t, options) {
  const parts = await fixture(t);
  const [user, polls, answers, timers, real] = [new Session(), new Queue(), new Queue(), [], setTimeout];
  const [{ now }, start] = [Date, Date.now()];
  const age = (hours) => (Date.now = () => start + hours * HOUR_MS);
  age(0);
  t.after(() => (Date.now = now));
  t.mock.method(globalThis, "setTimeout", (call, ms) => {
    if (ms !== 500 && ms !== 5500) return real(call, ms);
    timers.push({ call, timer: real(() => {}, HOUR_MS) });
    return timers.at(-1).timer;
  });
  const elapse = () => timers.splice(0).forEach(({ call, timer }) => timer._destroyed || call());
  await parts.db.put(parts.key, "old", { session: user });
  parts.proxy.meddle = (request) => (isLongPoll(request) ? (polls.put(), answers.get()) : request.forward());
  const mirror = parts.through.mirror(parts.prefix, { maxStalenessMs: HOUR_MS, ...options });
  await polls.get();
  const ages = [];
  const how = (session = new Session(user.token)) =>
    ({ session, onStale: (ms) => ages.push(Math.round(ms / HOUR_MS)) });
  const beginOutage = () => (elapse(), elapse());
  return { ...parts, mirror, user, ages, how, age, elapse, beginOutage, answer: (one) => answers.put(one) };
}

test("the first read waits until the outage is certain, and later ones ask no node", async (t) => {
  const { proxy, key, mirror, ages, how, age, elapse } = await begin(t, { staleIfErrorMs: 9 * HOUR_MS });
  assert.deepEqual([await mirror.get(key, how()), ages], ["old", []]);
  const asked = new Queue();
  proxy.meddle = () => (asked.put(), never());
  age(2);
  const first = mirror.get(key, how());
  await asked.get();
  elapse();
  await new Promise(setImmediate);
  assert.deepEqual(ages, []);
  elapse();
  assert.equal(await first, "old");
  const { length } = proxy.seen;
  age(3);
  assert.equal(await mirror.get(`${key}2`, how()), undefined);
  assert.deepEqual(await mirror.items(how()), new Map([[key, "old"]]));
  assert.deepEqual([ages, proxy.seen.length, mirror.hits, mirror.misses], [[2, 3, 3], length, 3, 1]);
});

test("an old copy is not used while the nodes answer", async (t) => {
  const { db, key, mirror, ages, how, age, elapse } = await begin(t, { staleIfErrorMs: "any" });
  await db.put(key, "new");
  age(2);
  elapse(); // as after a blocked event loop
  assert.deepEqual([await mirror.get(key, how(new Session())), ages], ["new", []]);
  await mirror.get(key, how());
  assert.deepEqual([mirror.hits, mirror.misses], [0, 2]);
});

test("an outage relaxes neither the session, nor a linearizable read, nor the max age", async (t) => {
  const { db, proxy, key, mirror, user, how, age, beginOutage } = await begin(t, { staleIfErrorMs: 3 * HOUR_MS });
  const writer = new Session();
  await db.put(key, "new", { session: writer });
  proxy.meddle = () => problemResponse(400, 12, "asked");
  age(2);
  beginOutage();
  assert.equal(await mirror.get(key, how()), "old");
  for (const session of [writer, new Session(), new Session(user.token.replace(/\w{8}$/, "0badf00d"))]) {
    await assert.rejects(mirror.get(key, how(session)), { reason: "asked" });
    await assert.rejects(mirror.items(how(session)), { reason: "asked" });
  }
  age(3);
  await assert.rejects(mirror.get(key, how()), { reason: "asked" });
});

test("without the option, a read fails in an outage", async (t) => {
  const { through, proxy, prefix, key, mirror, how, age, beginOutage } = await begin(t);
  proxy.meddle = () => problemResponse(400, 12, "asked");
  age(2);
  beginOutage();
  await assert.rejects(mirror.get(key, how()), { reason: "asked" });
  for (const staleIfErrorMs of [-1, 0.5, "5", true, null]) {
    assert.throws(() => through.mirror(prefix, { staleIfErrorMs }), RangeError);
  }
});

test("a read whose own timeout ends first is answered from the copy", async (t) => {
  const { proxy, key, mirror, how, age } = await begin(t, { staleIfErrorMs: "any" });
  const now = performance.now();
  proxy.meddle = () => (t.mock.method(performance, "now", () => now + HOUR_MS), proxyErrorPage(502));
  age(2);
  assert.equal(await mirror.get(key, how()), "old");
});

for (const [what, refusal, isKept] of [
  ["serves an outage while the next one loads", problemResponse(410, 22, "compacted"), true],
  ["is dropped with its history", problemResponse(409, 22, "token_lost_history"), false],
  ["is dropped when the access token is refused", problemResponse(401, 10, "access_denied"), false],
]) {
  test(`the copy ${what}`, async (t) => {
    const { proxy, key, mirror, how, age, beginOutage, answer } = await begin(t, { staleIfErrorMs: "any" });
    const asked = new Queue();
    proxy.meddle =
      ({ url }) => (url.startsWith("/v1/key?") ? problemResponse(400, 12, "asked") : (asked.put(), never()));
    t.mock.method(process, "emitWarning", () => {});
    answer(refusal);
    await asked.get();
    age(2);
    beginOutage();
    assert.equal(await mirror.get(key, how()).catch((error) => error.reason), isKept ? "old" : "asked");
  });
}

test("the outage ends with the next answer", async (t) => {
  const { db, proxy, key, mirror, user, how, age, beginOutage, answer } = await begin(t, { staleIfErrorMs: "any" });
  age(2);
  beginOutage();
  await db.put(key, "new", { session: user });
  const asked = new Queue();
  const steps = [(request) => request.forward(), () => (asked.put(), never())];
  proxy.meddle = (request) => (request.url.startsWith("/v1/changes") ? steps.shift()(request) : request.forward());
  answer(proxyErrorPage(502));
  await asked.get();
  assert.deepEqual([await mirror.get(key, how()), mirror.hits], ["new", 0]);
});

test("a node that is cut off answers each kind of read, with its mark", async (t) => {
  const { db, client, prefix, key } = await fixture(t);
  const [late, user, ages] = [client(nodes.endpoints[2], { maxStalenessMs: 500 }), new Session(), []];
  const how = () => ({ session: new Session(user.token), staleIfErrorMs: HOUR_MS, onStale: (ms) => ages.push(ms) });
  await db.put(key, { stale: true }, { session: user });
  await controlNodes("settle");
  assert.deepEqual([(await late.read(key, { ...how(), maxStalenessMs: HOUR_MS })).stale, ages], [undefined, []]);
  await controlNodes("hold");
  t.after(() => controlNodes("release"));
  let entry;
  do entry = await late.read(key, how());
  while (!entry.stale);
  assert.ok(entry.ageMs >= 400 && entry.ageMs === ages[0]);
  assert.deepEqual([await late.get(prefix, how()), await late.getMany([key], how()), await late.count(prefix, how())],
    [undefined, [{ stale: true }], 1]);
  const [scanned] = await collect(late.scan(prefix, how()));
  assert.deepEqual([scanned.stale, scanned.ageMs, ages.length], [true, ages[4], 5]);
  const mirror = late.mirror(prefix, { staleIfErrorMs: "any" }); // it cannot load, so the node answers
  assert.deepEqual(await mirror.get(key, { session: user, onStale: how().onStale }), { stale: true });
  assert.equal(ages.length, 6);
  assert.throws(() => late.changes(prefix, how()), /no option staleIfErrorMs/);
});

test("an age may be unknown", async (t) => {
  const { through, proxy, key } = await fixture(t);
  proxy.script("GET", { status: 200, headers: { "Tidemark-Stale": "unknown" }, body: "1" });
  const entry = await through.read(key, { staleIfErrorMs: "any" });
  assert.deepEqual([entry.stale, entry.ageMs], [true, undefined]);
  assert.match(proxy.seen[0].url, /&stale_if_error_ms=any$/);
});

"use strict";
// Reads of one turn of the event loop share a request, and each gets what it would have got alone.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { MayHaveHappened, Session, currentSession } = require("../index.js");
const {
  CUT_CONNECTION, HOUR_MS, Queue, proxyErrorPage, controlNodes, fixture, otherClusterToken, tokenIndexOf,
  monotonicClock, never, nodes, problemResponse, send, forwardThenAnswer,
  times,
} = require("./support.js");

const routesOf = (proxy) => proxy.seen.splice(0).map(({ url }) => url.match(/^\/v1\/(\w+)/)[1]).sort();
const outcomesOf = (calls) => Promise.all(calls.map((call) => call.catch((error) => error.reason ?? error.name)));
const inSession = (token) => ({ session: new Session(token) });

/** Writes the values 0 to `count` - 1, each in a session of its own. */
async function begin(t, count = 3) {
  const all = await fixture(t);
  const [keys, tokens] = [times(count, (i) => all.prefix + i), []];
  for (const [i, key] of keys.entries()) {
    const session = new Session();
    await all.db.put(key, i, { session });
    tokens.push(session.token);
  }
  await controlNodes("settle");
  return { ...all, keys, tokens };
}

test("a batch gives each read the result of a single one", async (t) => {
  const { db, through, proxy, prefix } = await fixture(t);
  const values = [null, { items: [1], stale: true }, 2n ** 70n, "🌊"];
  for (const [i, value] of values.entries()) await db.put(prefix + i, value, { ttlMs: i ? undefined : HOUR_MS });
  const keys = [0, 1, 1, 2, 3, 4].map((i) => prefix + i);
  const comparable = (entry) => entry && { ...entry, ttlMs: entry.ttlMs && Math.round(entry.ttlMs / HOUR_MS) };
  const alone = [];
  for (const key of keys) alone.push(comparable(await through.read(key)));
  assert.deepEqual(routesOf(proxy), times(6, () => "key"));
  const [value, ...entries] = await Promise.all([through.get(keys[0]), ...keys.map((key) => through.read(key))]);
  assert.deepEqual([value, entries.map(comparable), routesOf(proxy)], [null, alone, ["batch"]]);
  assert.notEqual(entries[1].value, entries[2].value);
  await Promise.all(times(250, () => through.get(keys[0])));
  assert.deepEqual(routesOf(proxy), times(3, () => "batch"));
});

test("users with different tokens share a batch, and continue with its token", async (t) => {
  const { through, proxy, keys, tokens } = await begin(t);
  for (const sent of [tokens[2], "new"]) {
    const sessions = tokens.map((token) => new Session(token));
    assert.deepEqual(await Promise.all(sessions.map((one, i) => one.run(() => through.get(keys[i])))), [0, 1, 2]);
    assert.deepEqual([proxy.headers("POST", "tidemark-session"), routesOf(proxy)], [[sent], ["batch"]]);
    assert.ok(sessions.every(({ token, wrote }) => tokenIndexOf(token) >= tokenIndexOf(tokens[2]) && !wrote));
  }
});

test("reads with different demands do not share one", async (t) => {
  const { through, client, proxy, key } = await fixture(t);
  const demands = [[undefined, 700], ["new", 700], ["new", 900], ["new", 0]];
  await Promise.all([...demands, ...demands].map(([token, maxStalenessMs]) =>
    through.get(key, { ...inSession(token), maxStalenessMs })));
  assert.deepEqual(new Set(proxy.seen.splice(0).map(({ url, headers }) => [headers["tidemark-session"], url])),
    new Set(demands.map(([token, ms]) => [token, `/v1/batch-read?max_staleness_ms=${ms}`])));
  const plain = client(proxy.endpoint, { batchReads: false });
  await Promise.all([plain.get(key), plain.get(key)]);
  assert.deepEqual(routesOf(proxy), ["key", "key"]);
});

test("a follower that lacks a write answers the others, and never its writer", async (t) => {
  const { db, through, client, proxy, keys: [key], tokens: [old] } = await begin(t, 1);
  const lateClient = () => client([...nodes.endpoints].reverse(), { maxStalenessMs: HOUR_MS, timeoutMs: 10_000 });
  const [warm, cold, writer, unsure] = [lateClient(), lateClient(), new Session(), new Session(old)];
  await warm.get(key, inSession("new"));
  await controlNodes("hold");
  t.after(() => controlNodes("release"));
  await db.put(key, "new", { session: writer });
  proxy.script("PUT", forwardThenAnswer(CUT_CONNECTION), problemResponse(401, 10, "access_denied"));
  await assert.rejects(through.put(key, "new", { session: unsure }), MayHaveHappened);
  await Promise.all([warm, cold].map(async (late) => {
    const hows = [...[old, old, writer.token, writer.token, undefined, undefined].map(inSession), { session: unsure }];
    assert.deepEqual(await Promise.all(hows.map((how) => late.get(key, how))), [0, 0, ...times(5, () => "new")]);
  }));
});

test("a bad token fails only its own read", async (t) => {
  const { client, keys, tokens } = await begin(t);
  const future = tokens[0].replace(/:\d+/, ":999999999");
  const bad = [await otherClusterToken(), future, tokens[0].replace(/\w{8}$/, "0badf00d")];
  const db = client(nodes.endpoints);
  for (let round = 0; round < 2; ++round) { // in the second, the client knows the cluster's line
    const reads = [...tokens, ...bad, ...bad].map((token, i) => db.get(keys[i % 3], inSession(token)));
    const reasons = ["token_other_cluster", "token_from_future", "token_lost_history"];
    assert.deepEqual(await outcomesOf(reads), [0, 1, 2, ...reasons, ...reasons]);
  }
  const sessions = times(2, () => new Session(future, { onLost: () => contexts.push(currentSession()) }));
  const contexts = [];
  assert.deepEqual(await Promise.all(sessions.map((session) => session.run(() => db.get(keys[1])))), [1, 1]);
  assert.ok(sessions.every((session) => contexts.includes(session)));
});

test("a larger index of another history covers no session", async (t) => {
  const { through, proxy, keys, tokens } = await begin(t, 2);
  await through.get(keys[0]);
  const headers = { "Tidemark-Session": tokens[0].replace(/:\d+/, ":999999999").replace(/\w{8}$/, "0badf00d") };
  proxy.script("POST", { status: 200, headers, body: '{"items": [{"key": "a"}, {"key": "b"}]}' });
  assert.deepEqual(await Promise.all(keys.map((key, i) => through.get(key, inSession(tokens[i])))), [0, 1]);
});

test("tokens of an earlier term share a batch", async (t) => {
  const { through, proxy, keys, tokens } = await begin(t);
  await controlNodes("next_term");
  await through.get(keys[0]);
  const sessions = tokens.map((token) => new Session(token));
  assert.deepEqual(await Promise.all(sessions.map((session, i) => through.get(keys[i], { session }))), [0, 1, 2]);
  assert.deepEqual([routesOf(proxy), new Set(sessions.map(({ token }) => token)).size], [["batch", "key"], 1]);
});

test("once each token has been seen, the users of many terms share one batch", async (t) => {
  const { db, through, proxy, prefix } = await fixture(t);
  const tokens = [];
  for (let user = 0; user < 16; ++user) {
    if (user % 2) await controlNodes("next_term");
    const session = new Session();
    await db.put(prefix + user, user, { session });
    tokens.push(session.token);
  }
  await controlNodes("next_term");
  const readAll = () => Promise.all(tokens.map((token, user) => through.get(prefix + user, inSession(token))));
  assert.deepEqual(await readAll(), times(16, (user) => user));
  routesOf(proxy);
  assert.deepEqual([await readAll(), routesOf(proxy)], [times(16, (user) => user), ["batch"]]);
  const beyond = tokens[0].replace(/:\d+/, `:${tokenIndexOf(tokens[15])}`); // that term did not get so far
  const reads = [tokens[0], tokens[3], beyond].map((token) => through.get(`${prefix}0`, inSession(token)));
  assert.deepEqual(await outcomesOf(reads), [0, 0, "token_lost_history"]);
});

test("a token that a restore has lost is refused, although earlier batches have served it", async (t) => {
  const { db, through, proxy, key, tokens: [kept] } = await begin(t, 1);
  await controlNodes("back_up");
  const session = new Session();
  await db.put(key, "lost", { session });
  await controlNodes("next_term");
  const readAll = () => outcomesOf([kept, kept, session.token, session.token].map((token) =>
    through.get(key, inSession(token))));
  await readAll();
  routesOf(proxy);
  assert.deepEqual([await readAll(), routesOf(proxy)], [times(4, () => "lost"), ["batch"]]);
  const { body: restored } = await controlNodes("restore");
  proxy.meddle = (request) => send(restored, request);
  for (let round = 0; round < 3; ++round) {
    const [one, other, ...refused] = await readAll();
    assert.deepEqual([one, other], [undefined, undefined]);
    for (const reason of refused) assert.match(reason, /^token_/);
  }
});

test("values that no answer can hold are read alone, and so is a key that is too long", async (t) => {
  const { db, key } = await fixture(t);
  await db.put(key, "x".repeat(800_000));
  const [long, ...values] = await outcomesOf([db.get("k".repeat(70_000)), ...times(3, () => db.get(key))]);
  assert.deepEqual([long, values.map(({ length }) => length)], ["too_large", times(3, () => 800_000)]);
});

for (const [who, answer, pauses] of [
  ["a cluster below level 3", problemResponse(503, 11, "level_too_low"), true],
  ["a proxy that allows no POST", proxyErrorPage(405), true],
  ["a node that forbids one of the keys", problemResponse(403, 10, "access_denied"), false],
  ["a follower that is behind", problemResponse(503, 11, "behind"), false],
]) {
  test(`reads are sent alone, to the same endpoint, if ${who} refuses the batch`, async (t) => {
    const { client, proxy, keys } = await begin(t, 2);
    const [db, skip] = [client([proxy.endpoint, nodes.endpoints[0]]), monotonicClock(t)];
    proxy.meddle = (request) => (request.method === "POST" ? answer : request.forward());
    for (const [ms, isBatched] of [[0, true], [59_000, !pauses], [2000, true]]) {
      skip(ms);
      assert.deepEqual(await Promise.all(keys.map((key) => db.get(key))), [0, 1]);
      assert.deepEqual(routesOf(proxy), [...(isBatched ? ["batch"] : []), "key", "key"]);
    }
  });
}

test("the time of a batch counts towards the timeout of its reads", async (t) => {
  const { through, proxy, key } = await fixture(t);
  const skip = monotonicClock(t);
  proxy.script("POST", () => (skip(HOUR_MS), proxyErrorPage(502)));
  const errors = await Promise.all(times(2, () => through.get(key).catch(String)));
  assert.ok(errors.every((error) => /^Unavailable.*502/.test(error)), String(errors));
  assert.deepEqual(routesOf(proxy), ["batch"]);
});

test("an abort ends only its own read, at once", async (t) => {
  const { through, proxy, keys } = await begin(t, 2);
  const [stop, gate] = [new AbortController(), new Queue()];
  proxy.script("POST", (request) => (stop.abort(), gate.get().then(request.forward)), never);
  const [aborted, other] = [through.get(keys[0], { signal: stop.signal }), through.get(keys[1])];
  await assert.rejects(aborted, { name: "AbortError" });
  gate.put();
  assert.deepEqual([await other, routesOf(proxy)], [1, ["batch"]]);
});

test("each read of a stale batch gets the mark", async (t) => {
  const { through, proxy, key } = await fixture(t);
  const [ages, body] = [[], '{"items": [{"key": "a", "value": 1}, {"key": "b"}]}'];
  const headers = { "Tidemark-Session": "9f3a1c20:12:2:5be1c09a", "Tidemark-Stale": "7000" };
  proxy.script("POST", { status: 200, headers, body });
  const how = () => ({ ...inSession("new"), staleIfErrorMs: "any", onStale: (ms) => ages.push(ms) });
  const [entry, missing] = await Promise.all([through.read(key, how()), through.get(key, how())]);
  assert.deepEqual([entry.stale, entry.ageMs, missing, ages], [true, 7000, undefined, [7000, 7000]]);
  assert.match(proxy.seen[0].url, /stale_if_error_ms=any/);
});

test("the keys of a replica's prefix get a batch of their own", async (t) => {
  const { through, proxy, prefix } = await fixture(t);
  const header = { "tidemark-prefix": encodeURIComponent(`${prefix}é`) };
  proxy.meddle = (request) => request.forward().then((one) => ({ ...one, headers: { ...one.headers, ...header } }));
  await through.get(prefix);
  const [own, others] = ["é", "e"].map((name) => times(2, (i) => prefix + name + i));
  await Promise.all([...own, ...others].map((key) => through.get(key, inSession("new"))));
  assert.deepEqual(proxy.seen.slice(1).map(({ body }) => JSON.parse(body).keys).sort(), [others, own]);
});

test("the client falls back to single reads if a batch gets no answer", async (t) => {
  const { client, proxy, keys } = await begin(t);
  const db = client(proxy.endpoint, { timeoutMs: 10_000 });
  proxy.meddle = (request) => (request.method === "POST" ? never() : request.forward());
  for (const batches of [["batch"], ["batch", "batch"]]) {
    assert.deepEqual(await Promise.all(keys.map((key) => db.get(key))), [0, 1, 2]);
    assert.deepEqual(routesOf(proxy), [...batches, "key", "key", "key"]);
  }
});

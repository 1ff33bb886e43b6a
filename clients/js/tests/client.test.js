"use strict";
// The operations and sessions.

const assert = require("node:assert/strict");
const { execFile } = require("node:child_process");
const { readFileSync } = require("node:fs");
const { test } = require("node:test");
const { promisify } = require("node:util");
const { Client, ConditionFailed, HistoryLost, NoEffect, Session, currentSession } = require("../index.js");
const { HOUR_MS, Queue, collect, controlNodes, fixture, otherClusterToken, nodes, send } = require("./support.js");

const valuesOf = async (iterable, most) => (await collect(iterable, most)).map((one) => one.value);

test("keys and values come back as they are", async (t) => {
  const { db } = await fixture(t);
  const pairs = [
    ["", null], [".", false], ["..", 0], ["a/../b", ""], ["b", 2n ** 53n + 1n], ["/", [-(10n ** 40n), 2 ** 53 - 1]],
    ["a//b", [1e20, 2 ** 53, 0.12345678901234568]], ["%", 'a "12345678901234567890\\'], ["%2F", "🌊\n"],
    ["a+b c", [[], {}]], ["?x=1#y&z", JSON.parse('{"__proto__": null}')],
    ["Zoë/日本/🌊", '1234567890123456"'.repeat(50_000)], ['\r\n\0"\\', true],
  ];
  for (const [key, value] of pairs) await db.put(key, value);
  for (const [key, value] of pairs) {
    assert.deepEqual(await db.get(key), value);
    assert.deepEqual(await db.txn([["r", key, null]]), [["r", key, value]]);
    assert.equal((await db.scan(key, { limit: 1 }).next()).value.key, key);
  }
  assert.equal((await send(nodes.endpoints[0], { url: "/v1/keys/b" })).body.trim(), "9007199254740993");
  for (const [key] of pairs) assert.equal(await db.delete(key), true);
  assert.deepEqual([await db.get("b"), await db.read("b"), await db.delete("b")], [undefined, undefined, false]);
});

test("a put calls each getter once, and no method of an array", async (t) => {
  const { db, key } = await fixture(t);
  let calls = 0;
  await db.put(key, [{ get serial() { return ++calls; } }]);
  assert.deepEqual(await db.get(key), [{ serial: 1 }]);
  await db.put(key, Object.setPrototypeOf([1], null));
  assert.deepEqual(await db.get(key), [1]);
});

test("bad input is refused, and nothing is written", async (t) => {
  const { db, key } = await fixture(t);
  for (const given of [
    [1, 1], ["\ud800", 1], [key, [NaN]], [key, undefined], [key, new Map()], [key, 1, { ttl: 5 }],
    [key, 1, { ifVersion: "1\r\nA: b" }], [key, 1, { ifVersion: null }], [key, 1, { session: "new" }],
  ]) await assert.rejects(db.put(...given), TypeError);
  await assert.rejects(db.put(key, 1, { ttlMs: 0 }), /ttl_ms/);
  await assert.rejects(db.put(key, "x".repeat(1_100_000)), { name: "NoEffect", reason: "too_large" });
  assert.equal(await db.read(key), undefined);
  for (const endpoints of [[], "", "ftp://a", "a b", "http://user:word@a", "a:b", {}]) {
    assert.throws(() => new Client(endpoints), TypeError);
  }
  assert.throws(() => new Client("a", { accessToken: "a\r\nB: c" }), TypeError);
  for (const token of ["1", "3+9f3a1c20:12:2:5be1c09a", "9f3a1c20:12:2:5be1c09a\n"]) {
    assert.throws(() => new Session(token), TypeError);
  }
});

test("conditions", async (t) => {
  const { db, key, prefix } = await fixture(t);
  await assert.rejects(db.put(key, 0, { ifVersion: "*" }), ConditionFailed);
  const first = await db.put(key, 1, { ifAbsent: true });
  await assert.rejects(db.put(key, 0, { ifAbsent: true }), ConditionFailed);
  assert.equal((await db.read(key)).version, first.version);
  const second = await db.put(key, 2, { ifVersion: first.version });
  await assert.rejects(db.delete(key, { ifVersion: first.version }), ConditionFailed);
  await assert.rejects(db.txn([["if_index", key, first.modIndex]]), ConditionFailed);
  await db.txn([["if_index", key, second.modIndex], ["w", key, 3]]);
  assert.equal(await db.delete(key, { ifVersion: (await collect(db.scan(prefix)))[0].version }), true);
});

test("of two writers that have read the same, one wins, also if the key was missing", async (t) => {
  const { db, key } = await fixture(t);
  for (const value of [1, 2]) {
    const entry = await db.read(key);
    assert.equal((await db.compareAndSet(key, entry, value, { ttlMs: HOUR_MS })).value, value);
    await assert.rejects(db.compareAndSet(key, entry, "lost"), ConditionFailed);
    await assert.rejects(db.compareAndDelete(key, entry), ConditionFailed);
  }
  await assert.rejects(db.compareAndSet(key, null, "lost"), ConditionFailed);
  const [entry, session] = [await db.read(key), new Session()];
  assert.ok(entry.value === 2 && entry.ttlMs > 0);
  for (const wrong of [2, entry.version, { version: entry.version }, { ...entry, key: "other" }, { key, version: "*" },
    { key }]) {
    await assert.rejects(db.compareAndSet(key, wrong, "lost"), TypeError);
    await assert.rejects(db.compareAndDelete(key, wrong), TypeError);
  }
  await assert.rejects(db.compareAndSet(key, entry, "lost", { ifVersion: "*" }), TypeError);
  assert.deepEqual([await db.compareAndDelete(key, entry, { session }), session.wrote], [true, true]);
  await assert.rejects(db.compareAndSet(key, entry, "lost"), ConditionFailed);
  assert.deepEqual([await db.compareAndDelete(key, undefined), await db.read(key)], [false, undefined]);
});

test("ifVersion: undefined demands a missing key, unless ifAbsent is given too", async (t) => {
  const { db, key } = await fixture(t);
  const warn = t.mock.method(process, "emitWarning", () => {});
  await db.put(key, 1, { ifVersion: undefined });
  await assert.rejects(db.put(key, 2, { ifVersion: undefined }), ConditionFailed);
  await assert.rejects(db.delete(key, { ifVersion: undefined }), ConditionFailed);
  await assert.rejects(db.put(key, 2, { ifVersion: undefined, ifAbsent: true }), ConditionFailed);
  await db.put(key, 3, { ifVersion: undefined, ifAbsent: undefined, ttlMs: undefined });
  assert.deepEqual([await db.get(key), warn.mock.callCount()], [3, 1]);
});

test("every call refuses an unknown option", async (t) => {
  const { db, key } = await fixture(t);
  const [options, mirror] = [{ misspelt: 1 }, db.mirror(key)];
  for (const call of [
    ...["get", "read", "delete", "scan", "count", "changes", "mirror"].map((name) => () => db[name](key, options)),
    () => db.txn([], options), () => db.compareAndDelete(key, null, options), () => new Client("a", options),
    () => db.getMany([key], options), () => db.increment(key, 1, options), () => db.take(key, options),
    () => db.update(key, () => 1, options), () => db.deletePrefix(key, options),
    () => db.expire(key, { ttlMs: 1, ...options }),
    () => mirror.get(key, options), () => mirror.items(options), () => mirror.wait(options),
  ]) await assert.rejects(async () => call(), /^TypeError: there is no option misspelt/);
  assert.throws(() => new Client("a", { maxConnections: 0 }), TypeError);
  assert.throws(() => db.mirror(key, { maxStalenessMs: 99 }), RangeError);
});

test("each kind of read sends the session and the bound, and can be aborted", async (t) => {
  const { db, client, proxy, key } = await fixture(t);
  const through = client(proxy.endpoint, { maxStalenessMs: 5000 });
  const user = new Session();
  await db.put(key, 1, { session: user });
  for (const read of [
    (options) => through.get(key, options), (options) => through.count(key, options),
    (options) => through.scan(key, options).next(), (options) => through.changes(key, options).ready,
  ]) {
    for (const [token, maxStalenessMs] of [[user.token, undefined], ["new", 7000], [undefined, 0]]) {
      await read({ session: new Session(token), maxStalenessMs });
      const { url, headers } = proxy.seen.at(-1);
      assert.deepEqual([headers["tidemark-session"], url.split("max_staleness_ms=")[1]],
        [token, String(maxStalenessMs ?? 5000)]);
    }
    await assert.rejects(read({ signal: AbortSignal.abort() }), { name: "AbortError" });
  }
});

test("paging gets past keys that are too long for a URL", async (t) => {
  const { db, prefix } = await fixture(t);
  const keys = ["a", ...["1", "2", "3"].map((end) => "b".repeat(70_000) + end), "c"].map((key) => prefix + key);
  await db.txn(keys.map((key, i) => ["w", key, i]));
  assert.deepEqual(await valuesOf(db.scan(prefix, { pageSize: 1 })), [0, 1, 2, 3, 4]);
  assert.deepEqual(await valuesOf(db.scan(prefix, { pageSize: 1, reverse: true, after: keys[4] })), [3, 2, 1, 0]);
});

test("close() ends changes, whatever they are doing", async (t) => {
  const { db, through, client, proxy, prefix, key } = await fixture(t);
  const [idle, amid, waiting] = [0, 1, 2].map(() => through.changes(prefix));
  await Promise.all([idle.ready, amid.ready, waiting.ready]);
  await db.txn([["w", key, 1], ["w", prefix, 2]]);
  await amid.next();
  const [asked, unreachable] = [new Queue(), client(nodes.dead, { timeoutMs: HOUR_MS })];
  proxy.meddle = () => new Promise(() => asked.put());
  const pending = [waiting.next(), through.changes(prefix).next(), unreachable.changes(prefix).next()];
  await Promise.all([asked.get(), asked.get()]);
  through.close();
  unreachable.close();
  for (const result of [...pending, idle.next(), amid.next()]) assert.equal((await result).done, true);
  proxy.script("GET");
  assert.equal((await through.changes(key, { since: waiting.since }).next()).value.value, 1);
});

test("neither connections nor mirrors keep a process alive, but calls do", async (t) => {
  const { key } = await fixture(t);
  const program = `const [library, endpoints, key] = process.argv.slice(-3);
    const db = new (require(library).Client)(endpoints, { maxConnections: 1 });
    const mirror = db.mirror(key, { maxStalenessMs: 100_000 });
    db.put(key, 1).then(() => mirror.wait()).then(() => db.get(key)).then(console.log)`;
  const all = ["-e", program, require.resolve("../index.js"), nodes.endpoints.join(), key];
  assert.equal((await promisify(execFile)(process.execPath, all, { timeout: 50_000 })).stdout.trim(), "1");
});

test("scans go over pages", async (t) => {
  const { db, prefix } = await fixture(t);
  const keys = [0, 1, 2, 3, 4].map((i) => `${prefix}${i} &é`);
  await db.txn(keys.map((key, i) => ["w", key, i]));
  assert.deepEqual(await valuesOf(db.scan(prefix, { pageSize: 2 })), [0, 1, 2, 3, 4]);
  assert.deepEqual(await valuesOf(db.scan(prefix, { pageSize: 2, limit: 3, reverse: true })), [4, 3, 2]);
  assert.deepEqual(await valuesOf(db.scan("", { start: keys[1], end: keys[4], pageSize: 2 })), [1, 2, 3]);
  assert.deepEqual(await valuesOf(db.scan(prefix, { after: keys[2] })), [3, 4]);
  assert.deepEqual(await valuesOf(db.scan(prefix, { keysOnly: true, limit: 1 })), [undefined]);
  assert.equal(await db.count(prefix), 5);
  await assert.rejects(collect(db.scan("", { start: "b", end: "a" })), NoEffect);
});

test("changes from a scan include what was written between its pages", async (t) => {
  const { db, prefix } = await fixture(t);
  await db.txn([["w", `${prefix}a`, 1], ["w", `${prefix}b`, 1]]);
  const scan = db.scan(prefix, { pageSize: 1 });
  await scan.next();
  await db.put(`${prefix}a`, 2);
  await collect(scan);
  await db.put(`${prefix}b`, 3);
  const changes = db.changes(prefix, { since: scan.since });
  assert.deepEqual(await valuesOf(changes, 1), [2]);
  assert.deepEqual(await valuesOf(db.changes(prefix, { since: changes.since }), 1), [3]);
});

test("changes follow a scan, and can be resumed and aborted", async (t) => {
  const { db, prefix } = await fixture(t);
  const [a, b, stop] = [`${prefix}a`, `${prefix}b`, new AbortController()];
  const [scan, fromNow] = [db.scan(prefix), db.changes(undefined, { key: a, signal: stop.signal })];
  await Promise.all([collect(scan), fromNow.ready]);
  await db.txn([["w", a, null], ["w", b, 2]]);
  await db.delete(a);
  await db.put(b, 3, { ttlMs: 50 });
  const seen = await collect(db.changes(prefix, { since: scan.since }), 5);
  assert.deepEqual(seen.map(({ kind, key, value }) => [kind, key, value]), [
    ["write", a, null], ["write", b, 2], ["delete", a, undefined], ["write", b, 3], ["expire", b, undefined],
  ]);
  assert.deepEqual(await collect(db.changes(prefix, { since: seen[0].since }), 1), [seen[0]]); // the transaction again
  assert.deepEqual(await collect(db.changes(prefix, { since: seen[1].since }), 1), [seen[2]]);
  assert.deepEqual([(await fromNow.next()).value.kind, (await fromNow.next()).value.kind], ["write", "delete"]);
  const waiting = fromNow.next();
  setImmediate(() => stop.abort());
  await assert.rejects(waiting, { name: "AbortError" });
});

test("a follower that lacks the write answers only who has forgotten it", async (t) => {
  const { db, key, client } = await fixture(t);
  const options = { maxStalenessMs: HOUR_MS };
  await db.put(key, "old");
  await controlNodes("settle");
  await client(nodes.endpoints[2], options).get(key, { session: new Session("new") });
  await controlNodes("hold");
  t.after(() => controlNodes("release"));
  const session = new Session();
  await db.put(key, "new", { session });
  const late = client([...nodes.endpoints].reverse(), { ...options, timeoutMs: 10_000 });
  const { value, servedBy } = await late.read(key, { session: new Session("new") });
  assert.deepEqual([value, servedBy], ["old", "n3"]);
  assert.equal(await new Session(session.token).run(() => late.get(key)), "new");
});

test("users of one client have their own tokens, and share its id", async (t) => {
  const { client, proxy, prefix, key } = await fixture(t);
  const through = client(proxy.endpoint, { batchReads: false });
  const tokens = await Promise.all(Array.from({ length: 20 }, (_, i) => new Session().run(async () => {
    await through.put(prefix + i, i);
    const { token } = currentSession();
    await new Promise(setImmediate);
    assert.equal(await through.get(prefix + i), i);
    return token;
  })));
  const sent = (i) => proxy.seen.findLast((one) => one.url.endsWith(`%2F${i}`)).headers["tidemark-session"];
  assert.deepEqual(tokens.map((_, i) => sent(i)), tokens);
  assert.equal(new Set(tokens).size, 20);
  assert.equal(proxy.headers("POST", "host").length, 1);
  const ports = new Set(proxy.seen.map((one) => one.port));
  await through.get(key);
  assert.equal(sent("key"), undefined);
  assert.ok(ports.has(proxy.seen.at(-1).port), "the connections are kept");
});

test("a token of another history", async (t) => {
  const { db, key } = await fixture(t);
  const token = await otherClusterToken();
  let session = new Session(token);
  await assert.rejects(db.get(key, { session }), HistoryLost);
  await assert.rejects(db.put(key, 1, { session }), HistoryLost);
  assert.equal(session.token, token);
  const lost = [];
  session = new Session(token, { onLost: (error) => lost.push(error.reason) });
  await Promise.all([db.txn([["append", key, 1]], { session }), db.get(key, { session })]);
  assert.deepEqual([await db.get(key, { session }), lost], [[1], ["token_other_cluster"]]);
});

test("several tokens are judged", async (t) => {
  const { db, key } = await fixture(t);
  const [before, after] = [new Session(), new Session()];
  await db.put(key, 1, { session: before });
  await controlNodes("next_term");
  await db.put(key, 2, { session: after });
  const session = new Session(`2+${before.token}+${after.token}`);
  assert.equal(await db.get(key, { session }), 2);
  assert.doesNotMatch(session.token, /\+/);
  // The larger index must not hide the token whose history is lost.
  const mixed = new Session(`2+${await otherClusterToken()}+${after.token}`);
  await assert.rejects(db.put(key, 3, { session: mixed }), HistoryLost);
});

test("TLS and access tokens", async (t) => {
  const { client } = await fixture(t);
  const [endpoint, file, accessToken] = nodes.guarded;
  const ca = readFileSync(file);
  const db = client(endpoint, { ca, accessToken });
  await db.put("k", 1);
  assert.deepEqual([await db.get("k"), (await db.status()).node_id, (await db.members()).members.length], [1, "n1", 1]);
  await assert.rejects(client(endpoint, { ca }).put("k", 2), { name: "NoEffect", reason: "access_denied" });
  await assert.rejects(client(`https://${endpoint}`, { accessToken }).put("k", 2), /^Unavailable.*certificate/);
});

test("the end of a block closes a client and a mirror", async (t) => {
  const { client, prefix } = await fixture(t);
  const db = client(nodes.endpoints);
  const closes = [db.mirror(prefix), db].map((resource) => {
    const { mock } = t.mock.method(resource, "close");
    {
      using disposed = resource;
      assert.equal(disposed.close.mock.callCount(), 0);
    }
    return mock.callCount();
  });
  assert.deepEqual(closes, [1, 1]);
});

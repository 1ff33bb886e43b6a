"use strict";
// Sessions across copies of the package, across services, and at a lazy replica.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { cpSync, mkdtempSync, rmSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { join } = require("node:path");
const { Client, ConditionFailed, MayHaveHappened, NoEffect, Session, verifyToken } = require("../index.js");
const { fixture, nodes, send, times } = require("./support.js");

const tokenOf = (index, term = 1) => `aaaaaaaa:${index}:${term}:11111111`;

test("another copy of the package shares the session and the classes", async (t) => {
  const { key } = await fixture(t);
  const folder = mkdtempSync(join(tmpdir(), "tidemark-"));
  t.after(() => rmSync(folder, { recursive: true }));
  cpSync(join(__dirname, ".."), folder, { recursive: true, dereference: true });
  const [db, session] = [new (require(folder).Client)(nodes.endpoints, { timeoutMs: 100_000 }), new Session()];
  assert.ok(db instanceof Client && db.constructor !== Client);
  await session.run(() => db.put(key, 1));
  assert.ok(session.wrote);
  const error = await db.put(key, 2, { session, ifAbsent: true }).catch((refusal) => refusal);
  class Own extends NoEffect {}
  assert.deepEqual([ConditionFailed, NoEffect, MayHaveHappened, Own].map((kind) => error instanceof kind),
    [true, true, false, false]);
  assert.deepEqual([new Own("") instanceof Own, new Own("").name, null instanceof NoEffect], [true, "Own", false]);
});

test("include keeps the highest token of each term, and none if a write may be missing", () => {
  for (const [own, others, expected] of [
    [tokenOf(5), [tokenOf(7), tokenOf(6), "new"], tokenOf(7)], ["new", [new Session(tokenOf(7))], tokenOf(7)],
    [tokenOf(5), [tokenOf(4, 2)], `2+${tokenOf(4, 2)}+${tokenOf(5)}`], [undefined, [tokenOf(7)]],
    [tokenOf(5), [null, tokenOf(7)]], [tokenOf(5), ["damaged"]], [tokenOf(5), [verifyToken("forged", "secret")]],
    [tokenOf(5), times(50, (term) => tokenOf(7, term))],
  ]) {
    const session = new Session(own);
    for (const other of others) session.include(other);
    assert.deepEqual([session.token, session.wrote], [expected, true]);
  }
  assert.throws(() => new Session().include(5), TypeError);
});

test("after include, a lazy replica shows the job's write, even if its token is missing", async (t) => {
  const { client, key } = await fixture(t);
  const db = client(nodes.lazy);
  for (const hasToken of [true, false]) {
    const [session, job] = [new Session(), new Session()];
    await db.put(key, "old", { session });
    await db.put(key, "new", { session: job });
    assert.equal(await db.get(key, { session }), "old");
    session.include(hasToken ? job.token : undefined);
    assert.equal(await db.get(key, { session }), "new");
  }
});

test("a mirror hides no lost token from a lazy replica, even beyond its bound", async (t) => {
  const { client, key, prefix } = await fixture(t);
  const [db, session] = [client(nodes.lazy), new Session()];
  await db.put(key, "old", { session });
  await db.put(key, "new");
  while ((await db.get(key, { session: new Session(session.token), maxStalenessMs: 100 })) !== "new");
  const mirror = client(nodes.lazy).mirror(prefix, { maxStalenessMs: 100 });
  assert.deepEqual(await session.run(() => Promise.all([mirror.get(key), mirror.get(key), mirror.items()])),
    ["old", "old", new Map([[key, "old"]])]);
  assert.ok(await mirror.wait());
  assert.deepEqual([await mirror.get(key, { session }), await db.get(key, { session })], ["old", "old"]);
});

test("a lazy replica does not accuse concurrent reads", async (t) => {
  const { client, key } = await fixture(t);
  const db = client(nodes.lazy);
  await new Session().run(async () => {
    await db.get(key);
    await db.put(key, 1);
    assert.deepEqual(await Promise.all([db.get(key), db.get(key)]), [1, 1]);
  });
  assert.doesNotMatch((await send(nodes.lazy, { url: "/lazy-report" })).body, new RegExp(key));
});

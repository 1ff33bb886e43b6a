"use strict";
// Locks: the wait, the renewals, and what a holder is told.

const assert = require("node:assert/strict");
const { execFile } = require("node:child_process");
const { once } = require("node:events");
const { test } = require("node:test");
const { promisify } = require("node:util");
const { LockLost, LockTimeout, NoEffect, Session, Unavailable } = require("../index.js");
const {
  CUT_CONNECTION, HOUR_MS, Queue, collect, proxyErrorPage, controlNodes, fixture, tokenIndexOf, isLongPoll,
  monotonicClock, never, nodes, problemResponse, forwardThenAnswer, times,
} = require("./support.js");

const LONG = { ttlMs: 3 * HOUR_MS };
/** The node carries the write out, and the client is left in doubt. */
const inDoubt = () => [forwardThenAnswer(CUT_CONNECTION), problemResponse(409, 13, "outcome_forgotten", "unknown")];

/** Stops the clock. `skip` moves it, and fires the timers of LONG locks that are due by then. */
function lockClock(t) {
  const [move, real, timers] = [monotonicClock(t), setTimeout, new Set()];
  t.mock.method(globalThis, "setTimeout", (call, ms) => {
    const timer = real(call, ms);
    if (ms >= LONG.ttlMs / 30) timers.add({ timer, call, at: performance.now() + ms });
    return timer;
  });
  const skip = (ms) => {
    move(ms);
    for (const one of [...timers].filter(({ at }) => at <= performance.now() + 1)) {
      timers.delete(one);
      if (!one.timer._destroyed) one.call();
      clearTimeout(one.timer);
    }
  };
  return { move, skip };
}

async function until(condition) {
  while (!condition()) await new Promise(setImmediate);
}

/** Returns a queue that gets an item for each long poll. */
function pollsOf(proxy) {
  const polls = new Queue();
  proxy.meddle = (request) => (isLongPoll(request) && polls.put(), request.forward());
  return polls;
}

test("holders take turns across a change of leader, and fencing tokens rise", async (t) => {
  const { client, key } = await fixture(t);
  const tokens = [];
  let holders = 0;
  await Promise.all(nodes.endpoints.map((endpoint) => client(endpoint)).flatMap((db) => times(4, () =>
    db.lock(key, LONG, async ({ fencingToken }) => {
      assert.equal(++holders, 1);
      if (tokens.push(fencingToken) === 3) await controlNodes("next_term");
      await db.put(`${key}/count`, ((await db.get(`${key}/count`)) ?? 0) + 1);
      --holders;
    }))));
  assert.ok(tokens.length === 12 && tokens.every((token, i) => token > (tokens[i - 1] ?? 0)));
  assert.equal(await client(nodes.endpoints).get(`${key}/count`), 12);
});

test("a lock is the key of the recipe, and is taken and released in the caller's session", async (t) => {
  const { db, key } = await fixture(t);
  const session = new Session("new");
  const held = await db.lock(key, { session });
  const { value, modIndex, ttlMs } = await db.read(key);
  assert.ok(typeof value === "string" && ttlMs <= 11_000 && modIndex >= held.fencingToken);
  assert.equal(tokenIndexOf(session.token), held.fencingToken);
  assert.deepEqual([await held.release(), await held.release(), held.signal.aborted], [true, true, false]);
  assert.ok(tokenIndexOf(session.token) > modIndex);
  assert.equal(await db.get(key), undefined);
});

test("with a function, the lock is released however that ends", async (t) => {
  const { db, key } = await fixture(t);
  assert.equal(await db.lock(key, ({ name }) => name), key);
  await assert.rejects(db.lock(key, { timeoutMs: 0 }, () => Promise.reject(new SyntaxError())), SyntaxError);
  await assert.rejects(db.lock(key, { timeoutMs: 0, ...LONG }, () => db.put(key, "thief")), LockLost);
  assert.equal(await db.get(key), "thief");
});

test("bad input takes no lock", async (t) => {
  const { db, key } = await fixture(t);
  for (const options of [{ ttlMs: 99 }, { ttlMs: 2 ** 31 }, { ttlMs: "500" }, { timeoutMs: -1 }, { timeoutMs: null }]) {
    await assert.rejects(db.lock(key, options), RangeError);
  }
  for (const given of [[1], [key, { ttl: 5 }], [key, 5000], [key, {}, "body"], [key, () => {}, { ttlMs: 5000 }]]) {
    await assert.rejects(db.lock(...given), TypeError);
  }
  assert.equal(await db.get(key), undefined);
});

test("a waiter sends nothing but long polls until the lock is deleted or expires", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  for (const end of [() => db.delete(key), () => db.put(key, "other", { ttlMs: 1 })]) {
    await db.put(key, "other");
    proxy.seen.length = 0;
    const polls = pollsOf(proxy);
    const waiter = through.lock(key, LONG);
    await polls.get();
    await db.put(key, "other"); // a renewal
    await polls.get();
    await end();
    await (await waiter).release();
    assert.equal(proxy.headers("PUT", "host").length, 2);
  }
});

test("a release is not missed right after the attempt, nor if the changes are gone", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  await db.put(key, "other");
  proxy.script("PUT", (request) => request.forward().finally(() => db.delete(key)));
  await through.lock(key, LONG, () => {});
  for (const answer of [problemResponse(410, 22, "compacted"), problemResponse(409, 22, "token_lost_history")]) {
    await db.put(key, "other");
    proxy.meddle = (request) => (isLongPoll(request) ? db.delete(key).then(() => answer) : request.forward());
    await through.lock(key, LONG, () => {});
  }
});

test("a waiter outlasts an outage, but not a refusal or a cluster that never answered", async (t) => {
  const { db, through, client, proxy, key } = await fixture(t);
  await assert.rejects(client(nodes.dead, { timeoutMs: 100 }).lock(key), Unavailable);
  const skip = monotonicClock(t);
  await db.put(key, "other");
  proxy.meddle = (request) => (isLongPoll(request) ? problemResponse(401, 10, "access_denied") : request.forward());
  await assert.rejects(through.lock(key), { reason: "access_denied" });
  const outage = () => db.delete(key).then(() => (skip(HOUR_MS), proxyErrorPage(502)));
  proxy.meddle = (request) => (isLongPoll(request) ? outage() : request.forward());
  assert.equal(await through.lock(key, LONG, () => "done"), "done");
});

test("of one client's waiters only the first asks the cluster", async (t) => {
  const { through, proxy, key } = await fixture(t);
  await Promise.all(times(20, () => through.lock(key, LONG, () => {})));
  assert.ok(proxy.headers("PUT", "host").length <= 40);
});

test("a timeout, an abort and close() end the wait, also of a waiter in the queue", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  const [held, polls, stop] = [await db.lock(key, LONG), pollsOf(proxy), new AbortController()];
  const first = through.lock(key, { signal: stop.signal });
  await polls.get();
  const last = through.lock(key);
  for (const timeoutMs of [0, 50]) await assert.rejects(through.lock(key, { timeoutMs }), LockTimeout);
  stop.abort();
  await assert.rejects(first, { name: "AbortError" });
  await polls.get();
  through.close();
  await assert.rejects(last, NoEffect);
  db.close();
  assert.ok(held.signal.reason instanceof LockLost);
  assert.deepEqual([await held.release(), await db.get(key)], [false, undefined]);
});

test("a lock that arrives after an abort is released", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  const [stop, gate, changes] = [new AbortController(), new Queue(), db.changes(key)];
  await changes.ready;
  proxy.script("PUT", (request) => (stop.abort(), gate.get().then(request.forward)));
  await assert.rejects(through.lock(key, { ...LONG, signal: stop.signal }), { name: "AbortError" });
  gate.put();
  assert.deepEqual((await collect(changes, 2)).map(({ kind }) => kind), ["write", "delete"]);
});

test("an attempt with an unknown outcome is taken back, and the next one succeeds", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  const changes = db.changes(key);
  await changes.ready;
  monotonicClock(t);
  proxy.script("PUT", ...inDoubt());
  const held = await through.lock(key, LONG);
  const seen = await collect(changes, 3);
  assert.deepEqual([seen.map(({ kind }) => kind), seen[2].index], [["write", "delete", "write"], held.fencingToken]);
  await held.release();
});

test("a success that is reported late counts only after a renewal", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  const { move } = lockClock(t);
  const late = (meanwhile) => (request) => request.forward().finally(() => (move(3 * HOUR_MS), meanwhile?.()));
  proxy.script("PUT", late());
  await through.lock(key, LONG, (held) => assert.ok(held.modIndex > held.fencingToken && !held.signal.aborted));
  proxy.script("PUT", late(() => db.put(key, "next")));
  await assert.rejects(through.lock(key, { ...LONG, timeoutMs: 0 }), LockTimeout);
});

test("renewals keep the lock and its fencing token, also after one with an unknown outcome", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  const { skip } = lockClock(t);
  const held = await through.lock(key, LONG);
  const { fencingToken } = held;
  for (let i = 0; i < 4; ++i) {
    const { modIndex } = held;
    if (i === 2) proxy.script("PUT", ...inDoubt());
    const timers = setTimeout.mock.calls.length;
    skip(HOUR_MS);
    if (i === 2) {
      await until(() => setTimeout.mock.calls.slice(timers).some((call) => call.arguments[1] === HOUR_MS / 10));
      skip(HOUR_MS / 10);
    }
    await until(() => held.modIndex > modIndex || held.signal.aborted);
  }
  const entry = await db.read(key);
  assert.deepEqual([held.signal.aborted, held.fencingToken, held.modIndex], [false, fencingToken, entry.modIndex]);
  assert.ok(entry.ttlMs > 2 * HOUR_MS);
});

test("a renewal does not wait for a connection, and a release does not wait for a renewal", async (t) => {
  const { db, client, proxy, key } = await fixture(t);
  const [through, { skip }, arrived] = [client(proxy.endpoint, { maxConnections: 1 }), lockClock(t), new Queue()];
  const [held, stop] = [await through.lock(key, LONG), new AbortController()];
  proxy.meddle = (request) => request.forward().then(() => arrived.put()).then(never);
  through.get(key, { signal: stop.signal }).catch(() => {});
  await arrived.get();
  skip(HOUR_MS);
  await arrived.get();
  proxy.script("GET");
  assert.deepEqual([await held.release(), await db.get(key)], [true, undefined]);
  stop.abort();
});

test("a renewal tells the holder that the lock is another's, and a release leaves that alone", async (t) => {
  const { db, key } = await fixture(t);
  const { skip } = lockClock(t);
  const held = await db.lock(key, LONG);
  await db.delete(key);
  const next = await db.lock(key, { ttlMs: 100 * HOUR_MS });
  skip(HOUR_MS);
  await once(held.signal, "abort");
  assert.ok(held.signal.reason instanceof LockLost);
  assert.deepEqual([await held.release(), await next.release()], [false, true]);
});

test("the deadline counts from before the last renewal was sent, and holds while the next one hangs", async (t) => {
  const { through, proxy, key } = await fixture(t);
  const { skip, move } = lockClock(t);
  const held = await through.lock(key, LONG);
  let isTold = false;
  held.signal.addEventListener("abort", () => (isTold = true));
  proxy.script("PUT", (request) => request.forward().finally(() => move(HOUR_MS / 2)), never);
  skip(HOUR_MS);
  await until(() => held.modIndex > held.fencingToken);
  skip(2.1 * HOUR_MS);
  assert.equal(isTold, false);
  skip(0.2 * HOUR_MS);
  assert.equal(isTold, true);
});

test("no timer gets a negative delay if the deadline passes just after it was checked", async (t) => {
  const { through, proxy, key } = await fixture(t);
  const { skip } = lockClock(t);
  const held = await through.lock(key, LONG);
  proxy.script("PUT", never);
  skip(HOUR_MS);
  const afterDeadline = Date.now() + LONG.ttlMs;
  t.mock.method(Date, "now").mock.mockImplementationOnce(() => afterDeadline, 1); // the second reading
  skip(1.7 * HOUR_MS - 0.5);
  assert.equal(setTimeout.mock.calls.at(-1).arguments[1], 0);
  skip(1);
  assert.ok(held.signal.aborted);
});

test("after a blocked event loop the holder knows before any timer runs, and for good", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  const { skip, move } = lockClock(t);
  for (const knows of [(one) => assert.ok(one.aborted), (one) => assert.throws(one.throwIfAborted, LockLost)]) {
    await assert.rejects(db.lock(key, LONG, ({ signal }) => (move(2.8 * HOUR_MS), knows(signal))), LockLost);
  }
  await assert.rejects(db.lock(key, LONG, () => move(2.8 * HOUR_MS)), LockLost);
  const held = await through.lock(key, LONG);
  proxy.script("PUT", (request) => request.forward().finally(() => move(1.8 * HOUR_MS)));
  skip(HOUR_MS);
  await once(held.signal, "abort");
});

test("a release that fails is a warning", async (t) => {
  const { through, proxy, key } = await fixture(t);
  const warn = t.mock.method(process, "emitWarning", () => {});
  proxy.script("DELETE", problemResponse(401, 10, "access_denied"));
  assert.equal(await through.lock(key, () => "result"), "result");
  assert.match(warn.mock.calls[0].arguments[0], /was not released/);
});

test("a lock that is held does not keep the process alive", async (t) => {
  const { key } = await fixture(t);
  const program = `new (require(process.argv.at(-3)).Client)(process.argv.at(-2)).lock(process.argv.at(-1))
    .then((held) => console.log(held.name))`;
  const words = ["-e", program, require.resolve("../index.js"), nodes.endpoints.join(), key];
  assert.equal((await promisify(execFile)(process.execPath, words, { timeout: 50_000 })).stdout.trim(), key);
});

test("a holder is told of a suspension, during which the monotonic clock stands still", async (t) => {
  const { db, key } = await fixture(t);
  const [asked, told, later] = [await db.lock(key, LONG), await db.lock(`${key}2`, LONG), Date.now() + 3 * HOUR_MS];
  const abort = once(told.signal, "abort");
  t.mock.method(Date, "now", () => later);
  assert.ok(asked.signal.aborted);
  await abort;
});

test("a key that an earlier call has left is not taken for another holder", async (t) => {
  const { through, proxy, key } = await fixture(t);
  t.mock.method(process, "emitWarning", () => {});
  for (const timeoutMs of [0, 50_000]) {
    proxy.script("DELETE", problemResponse(401, 10, "access_denied"));
    await through.lock(key, LONG, () => {});
    assert.equal(await through.lock(key, { ...LONG, timeoutMs }, () => "done"), "done");
  }
});

test("a single attempt with an unknown outcome leaves no key", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  const changes = db.changes(key);
  await changes.ready;
  proxy.script("PUT", ...inDoubt());
  await assert.rejects(through.lock(key, { ...LONG, timeoutMs: 0 }), { name: "MayHaveHappened" });
  assert.deepEqual((await collect(changes, 2)).map(({ kind }) => kind), ["write", "delete"]);
});

test("a holder's transaction happens once although renewals overtake it", async (t) => {
  const { db, client, proxy, key } = await fixture(t);
  const [patient, session] = [client(proxy.endpoint, { timeoutMs: 100 * HOUR_MS }), new Session()];
  const { skip } = lockClock(t);
  const held = await patient.lock(key, { ...LONG, session });
  const afterRenewal = async (request) => {
    skip(HOUR_MS);
    await until(() => held.modIndex > held.fencingToken);
    return request.forward();
  };
  proxy.script("POST", afterRenewal, (request) => (skip(HOUR_MS), db.get(key).then(request.forward)));
  assert.deepEqual(await held.txn([["add", `${key}n`, 1]]), [["add", `${key}n`, 1]]);
  assert.equal(proxy.headers("PUT", "host").length, 2); // the second renewal has waited
  assert.equal(tokenIndexOf(session.token), (await db.read(`${key}n`)).modIndex);
  await assert.rejects(held.txn([["if_index", `${key}n`, 0]]), { name: "ConditionFailed" });
  assert.ok(await held.release());
  await assert.rejects(held.txn([]), /LockLost.*released/);
});

test("a former holder writes nothing, and its disposal reports the loss", async (t) => {
  const { db, key } = await fixture(t);
  await (await db.lock(key, LONG))[Symbol.asyncDispose]();
  const held = await db.lock(key, LONG);
  await db.put(key, "theirs");
  await assert.rejects(held.txn([["w", `${key}n`, 1]]), LockLost);
  await assert.rejects(held[Symbol.asyncDispose](), LockLost);
  assert.deepEqual(await db.getMany([key, `${key}n`]), ["theirs", undefined]);
});

test("a lock works behind a proxy that drops the ETag", async (t) => {
  const { db, through, proxy, key } = await fixture(t);
  proxy.meddle = async (request) => {
    const answer = await request.forward();
    delete answer.headers.etag;
    return answer;
  };
  await through.lock(key, LONG, async (held) => {
    await assert.rejects(held.txn([["if_index", key, 1]]), { name: "ConditionFailed" });
    await db.put(key, await db.get(key), LONG); // as a renewal whose reply was lost
  });
  assert.equal(await db.get(key), undefined);
  assert.equal(await (await through.lock(key, LONG)).release(), true);
});

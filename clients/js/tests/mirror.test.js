"use strict";
// When a mirror may answer from memory.

const assert = require("node:assert/strict");
const { test } = require("node:test");
const { setFlagsFromString } = require("node:v8");
const { runInNewContext } = require("node:vm");
const { Client, HistoryLost, MayHaveHappened, Session } = require("../index.js");
const { MirrorSync } = require("../lib/mirror_sync.js");
const { PollTiming } = require("../lib/poll_timing.js");
const {
  CUT_CONNECTION, HOUR_MS, Queue, collect, controlNodes, fixture, otherClusterToken, tokenIndexOf, isLongPoll,
  monotonicClock, nodes, problemResponse, forwardThenAnswer, times,
} = require("./support.js");

const fresh = () => ({ session: new Session("new") });

/** With `held`, each answer with changes waits for an item in `permits`, and says so in `waiting`. */
async function begin(t, { held = false, change = () => {}, options } = {}) {
  const parts = await fixture(t);
  const [user, waiting, permits] = [{ session: new Session() }, new Queue(), new Queue()];
  await parts.db.put(parts.key, ["old"], user);
  parts.proxy.meddle = async (request) => {
    await change(request);
    const answer = await request.forward();
    if (!held || !request.url.startsWith("/v1/changes")) return answer;
    waiting.put();
    return (await permits.get()) ?? answer;
  };
  const open = () => parts.through.mirror(parts.prefix, { maxStalenessMs: HOUR_MS, ...options });
  const caughtUp = async () => assert.ok(await open().wait({ ...user, timeoutMs: 100_000 }));
  const ready = async () => {
    if (held) await waiting.get().then(() => permits.put());
    await caughtUp();
  };
  const loaded = async (mirror = open()) => (await ready(), mirror);
  return { ...parts, user, waiting, permits, open, caughtUp, loaded };
}

/** Lets reads wait for a catch-up however slow the machine is. */
function waitLong(t) {
  const real = setTimeout;
  t.mock.method(globalThis, "setTimeout", (call, ms, ...rest) => real(call, ms === 25 ? HOUR_MS : ms, ...rest));
  return monotonicClock(t);
}

const isCatchUp = (request) => request.url.includes("max_wait_ms=0");

test("it follows writes, and answers without a request", async (t) => {
  const { db, proxy, prefix, key, user, loaded, open, caughtUp } = await begin(t);
  const [mirror, other] = [await loaded(), `${prefix}other`];
  await user.session.run(async () => {
    (await mirror.get(key)).push("changed by a caller");
    assert.deepEqual([await mirror.get(key), await mirror.get(other)], [["old"], undefined]);
    await db.put(other, 2n ** 70n);
    await db.delete(key);
    await caughtUp();
    assert.deepEqual([await mirror.get(key), await mirror.items()], [undefined, new Map([[other, 2n ** 70n]])]);
  });
  assert.deepEqual([mirror.hits, mirror.misses, open()], [5, 0, mirror]);
  assert.ok(!proxy.seen.some((one) => one.url.startsWith("/v1/key?")));
  await assert.rejects(mirror.get("elsewhere"), RangeError);
  mirror.close();
  assert.deepEqual([await mirror.get(other, user), mirror.misses], [2n ** 70n, 1]);
});

test("a key that expires leaves the copy", async (t) => {
  const { db, prefix, key, user, loaded, caughtUp } = await begin(t);
  const [mirror, changes] = [await loaded(), db.changes(prefix, user)];
  await changes.ready;
  await db.put(key, "brief", { ttlMs: 1 });
  for await (const { kind } of changes) if (kind === "expire") break;
  await db.put(prefix, "later", user);
  await caughtUp();
  assert.deepEqual([await mirror.get(key, user), [...(await mirror.items(user)).keys()]], [undefined, [prefix]]);
  assert.equal(mirror.misses, 0);
});

test("a session with a write in doubt is served by a node, though the copy covers its token", async (t) => {
  const { db, through, proxy, key, user, waiting, loaded } = await begin(t, { held: true });
  const mirror = await loaded();
  await db.put(`${key}2`, 1);
  await waiting.get(); // the copy gets no further
  proxy.script("PUT", forwardThenAnswer(CUT_CONNECTION), problemResponse(401, 10, "access_denied"));
  await assert.rejects(through.put(key, "new", user), MayHaveHappened);
  assert.deepEqual([await mirror.get(key, user), mirror.hits], ["new", 0]);
});

test("a read at a node has the mirror's bound, by default the client's or a second", async (t) => {
  const { client, proxy, prefix, key } = await fixture(t);
  for (const [ofClient, ofMirror, expected] of [[undefined, undefined, 1000], [700, undefined, 700], [700, 300, 300]]) {
    const mirror = client(proxy.endpoint, { maxStalenessMs: ofClient }).mirror(prefix, { maxStalenessMs: ofMirror });
    await mirror.get(key, fresh());
    mirror.close();
    assert.ok(proxy.seen.findLast((one) => one.url.startsWith("/v1/key?")).url.endsWith(`_ms=${expected}`));
  }
});

test("closing the client ends its mirrors", async (t) => {
  const { through, key, user, loaded } = await begin(t);
  const mirror = await loaded();
  through.close();
  assert.deepEqual([await mirror.get(key, user), mirror.hits, await mirror.wait()], [["old"], 0, false]);
});

test("who has seen more than the copy is served by a node", async (t) => {
  const { db, key, user, loaded } = await begin(t, { held: true });
  const [mirror, writer] = [await loaded(), new Session()];
  await db.put(key, "new", { session: writer });
  assert.deepEqual(await mirror.get(key, user), ["old"]);
  for (const session of [new Session(writer.token), new Session(writer.token), new Session(), undefined]) {
    assert.equal(await mirror.get(key, { session }), "new");
  }
  assert.deepEqual(await mirror.items({ session: writer }), new Map([[key, "new"]]));
  assert.deepEqual([mirror.hits, mirror.misses], [1, 5]);
});

test("the session continues with the token of the copy", async (t) => {
  const { db, key, user, loaded, caughtUp } = await begin(t);
  const [mirror, early] = [await loaded(), new Session(user.session.token)];
  const { modIndex } = await db.put(key, "new", user);
  await caughtUp();
  for (const session of [early, new Session("new")]) {
    assert.equal(await mirror.get(key, { session }), "new");
    assert.ok(tokenIndexOf(session.token) >= modIndex);
  }
  assert.equal(mirror.misses, 0);
});

test("its age counts from the request, and includes the bound of the node", async (t) => {
  const { db, proxy, key, user, waiting, permits, loaded, caughtUp } = await begin(t, { held: true });
  const { now } = Date;
  let clock = 0;
  Date.now = () => clock;
  t.after(() => (Date.now = now));
  const mirror = await loaded();
  await db.put(key, "first", user);
  await waiting.get();
  clock = HOUR_MS * 0.74; // the answer was long on its way
  permits.put();
  await caughtUp();
  await db.put(key, "second");
  assert.equal(await mirror.get(key, user), "first");
  clock = HOUR_MS * 0.76;
  await mirror.get(key, user);
  assert.deepEqual([mirror.hits, mirror.misses], [1, 1]);
  assert.match(proxy.seen[1].url, /max_staleness_ms=900000$/);
});

test("a smaller index of another history proves nothing", async (t) => {
  const { key, user, loaded } = await begin(t);
  const mirror = await loaded();
  const [cluster, , term] = user.session.token.split(":");
  for (const token of [await otherClusterToken(), `${cluster}:1:${term}:0badf00d`]) {
    assert.deepEqual(await mirror.get(key, { session: new Session(token, { onLost() {} }) }), ["old"]);
    await assert.rejects(mirror.get(key, { session: new Session(token) }), HistoryLost);
  }
  assert.equal(mirror.hits, 0);
});

test("a token of an earlier term is judged once", async (t) => {
  const { key, user, loaded } = await begin(t);
  await controlNodes("next_term");
  const mirror = await loaded();
  for (let i = 0; i < 3; ++i) {
    assert.deepEqual(await mirror.get(key, { session: new Session(user.session.token) }), ["old"]);
  }
  assert.deepEqual([mirror.hits, mirror.misses], [2, 1]);
});

test("pages of several states are no copy until the changes reach the last", async (t) => {
  const change = async (request) => {
    if (request.url.includes("after=")) for (const value of [1, 2]) await write(value);
    request.url += request.url.startsWith("/v1/changes") ? "&limit=1" : "&limit=2";
  };
  const { db, prefix, waiting, permits, open, caughtUp } = await begin(t, { held: true, change });
  const write = (value) => db.txn([["w", `${prefix}a`, value], ["w", `${prefix}z`, value]]);
  await write(0);
  const mirror = open();
  for (let i = 0; i < 2; ++i) {
    await waiting.get();
    assert.equal(await mirror.wait({ timeoutMs: 0 }), false);
    permits.put();
  }
  await caughtUp();
  assert.deepEqual([[...(await mirror.items(fresh())).values()], mirror.misses], [[2, ["old"], 2], 0]);
});

test("a change without its value is read at a node", async (t) => {
  const change = (request) => request.url.startsWith("/v1/changes") && (request.url += "&keys_only=true");
  const { db, key, user, loaded, caughtUp } = await begin(t, { change });
  const mirror = await loaded();
  await db.put(key, "large", user);
  await caughtUp();
  assert.deepEqual([await mirror.get(key, fresh()), await mirror.items(fresh())], ["large", new Map([[key, "large"]])]);
  assert.equal(mirror.hits, 0);
});

test("it scans again if the changes or their history are gone", async (t) => {
  const { db, prefix, key, user, waiting, permits, loaded, caughtUp } = await begin(t, { held: true });
  const mirror = await loaded();
  for (const answer of [problemResponse(410, 22, "compacted"), problemResponse(409, 22, "token_lost_history")]) {
    await db.delete(key);
    await db.put(prefix, answer.status, user);
    await waiting.get();
    permits.put(answer);
    await waiting.get();
    assert.equal(await mirror.wait({ timeoutMs: 0 }), false);
    permits.put();
    await caughtUp();
    assert.deepEqual(await mirror.items(user), new Map([[prefix, answer.status]]));
  }
  assert.equal(mirror.misses, 0);
});

test("with assumeNew it answers callers without a token, and gives them none", async (t) => {
  const { through, proxy, prefix, key, loaded } = await begin(t, { options: { assumeNew: true } });
  const [mirror, visitor] = [await loaded(), new Session()];
  assert.deepEqual([await mirror.get(key), await mirror.get(key, { session: visitor })], [["old"], ["old"]]);
  assert.deepEqual([(await mirror.items()).size, mirror.hits, visitor.token], [1, 3, undefined]);
  assert.notEqual(through.mirror(prefix, { maxStalenessMs: HOUR_MS }), mirror);
  proxy.meddle = (request) => (isLongPoll(request) ? new Promise(() => {}) : request.forward());
  await through.put(prefix, "the poll that is in flight ends");
  const steps = [forwardThenAnswer(CUT_CONNECTION), () => problemResponse(401, 10, "access_denied")];
  const { meddle } = proxy;
  proxy.meddle = (request) => (request.method === "PUT" ? steps.shift() : meddle)(request);
  await assert.rejects(through.put(key, "new", { session: visitor }), MayHaveHappened);
  assert.deepEqual([await mirror.get(key, { session: visitor }), mirror.misses], ["new", 1]);
});

test("after writes to other prefixes, reads share one request for changes, and hit", async (t) => {
  const { db, proxy, prefix, key, loaded } = await begin(t);
  const mirror = await loaded();
  waitLong(t);
  for (let round = 0; round < 3; ++round) {
    const sessions = times(10, () => new Session());
    await Promise.all(sessions.map((session) => db.put(`other/${prefix}`, 1, { session })));
    proxy.seen.length = 0;
    await Promise.all(sessions.map((session, i) => (i ? mirror.get(key, { session }) : mirror.items({ session }))));
    assert.equal(proxy.seen.filter((one) => !isLongPoll(one)).length, 1);
  }
  assert.deepEqual([mirror.hits, mirror.misses], [30, 0]);
});

test("a made-up token that is ahead fails only its own read", async (t) => {
  const { db, prefix, key, user, loaded } = await begin(t);
  const mirror = await loaded();
  await db.put(`other/${prefix}`, 1, user);
  const session = new Session(user.session.token.replace(/:\d+/, ":999999999"));
  const [bad, good] = [mirror.get(key, { session }), mirror.get(key, user)];
  await Promise.all([assert.rejects(bad, HistoryLost), good.then((value) => assert.deepEqual(value, ["old"]))]);
  assert.ok(await mirror.wait({ timeoutMs: 0 }));
});

test("an answer that was overtaken does not move the copy back", async (t) => {
  const { db, proxy, key, user, waiting, permits, loaded } = await begin(t, { held: true });
  const mirror = await loaded();
  waitLong(t);
  await db.put(key, "first");
  await waiting.get();
  const { meddle } = proxy;
  proxy.meddle = (request) => (isCatchUp(request) ? request.forward() : meddle(request));
  await db.put(key, "second", user);
  assert.equal(await mirror.get(key, user), "second");
  const asked = new Queue();
  proxy.meddle = () => new Promise(() => asked.put());
  permits.put();
  await asked.get();
  assert.deepEqual([await mirror.get(key, user), mirror.misses], ["second", 0]);
});

test("reads do not wait for a catch-up while the last one was slow", async (t) => {
  const { db, proxy, prefix, key, user, loaded } = await begin(t);
  const [mirror, skip] = [await loaded(), waitLong(t)];
  for (const answer of [(request) => (skip(100), request.forward()), () => new Promise(() => {})]) {
    proxy.meddle = (request) => (isLongPoll(request) ? new Promise(() => {}) : isCatchUp(request) ? answer(request) :
      request.forward());
    await db.put(`other/${prefix}`, 1, user);
    assert.deepEqual(await mirror.get(key, user), ["old"]);
  }
  assert.deepEqual([mirror.hits, mirror.misses], [1, 1]);
});

test("items are in the order of a scan, and no caller can change the copy", async (t) => {
  const { db, prefix, key, user, loaded, caughtUp } = await begin(t);
  const mirror = await loaded();
  for (const name of ["🌊", "\uffff", "a", "key"]) {
    await db.put(prefix + name, JSON.parse('{"list": [{"n": 1}, null], "__proto__": {"n": 1}}'), user);
    await caughtUp();
    const items = await mirror.items(user);
    const value = items.get(prefix + name);
    value.list[0].n = value.__proto__.n = 2;
    items.delete(key);
    assert.deepEqual([...(await mirror.items(user))],
      (await collect(db.scan(prefix))).map((one) => [one.key, one.value]));
  }
  assert.equal(mirror.misses, 0);
});

const isOtherRuntime = Boolean(process.versions.bun ?? process.versions.deno);

test("a mirror ends when it and its client are dropped", { skip: isOtherRuntime }, async (t) => {
  const { prefix } = await fixture(t);
  const { close } = MirrorSync.prototype;
  const closed = [];
  t.mock.method(MirrorSync.prototype, "close", function () {
    closed.push(this.prefix);
    close.call(this);
  });
  const mirrorOf = (name) => new Client(nodes.endpoints, { maxStalenessMs: HOUR_MS }).mirror(prefix + name);
  const kept = (() => (mirrorOf("dropped"), mirrorOf("kept")))();
  setFlagsFromString("--expose-gc");
  while (!closed.includes(`${prefix}dropped`)) await new Promise(setImmediate).then(() => runInNewContext("gc")());
  assert.ok(await kept.wait({ timeoutMs: 100_000 }));
  kept.close();
});

/** Makes the node unable to prove a bound below `ms`. Long polls get no answer. */
const proveOnly = (ms) => async (request) => {
  const answer = await (isLongPoll(request) ? new Promise(() => {}) : request.forward());
  const isTooShort = Number(/max_staleness_ms=(\d+)/.exec(request.url)[1]) < ms;
  delete answer.headers["content-length"];
  return isTooShort ? { ...answer, body: answer.body.replace(/"complete": ?true/, '"complete":false') } : answer;
};

test("a distant node gets more of the bound, which counts for the copy's age", async (t) => {
  const { through, proxy, prefix, key } = await fixture(t);
  const skip = monotonicClock(t);
  proxy.meddle = proveOnly(0.7 * HOUR_MS);
  const mirror = through.mirror(prefix, { maxStalenessMs: HOUR_MS, assumeNew: true });
  assert.ok(await mirror.wait());
  await mirror.get(key);
  skip(0.26 * HOUR_MS);
  await mirror.get(key);
  assert.deepEqual([mirror.hits, mirror.misses], [1, 1]);
});

test("a mirror that cannot keep its bound warns once", async (t) => {
  const { through, proxy, prefix } = await fixture(t);
  const [warn, polled] = [t.mock.method(process, "emitWarning", () => {}), new Queue()];
  proxy.meddle = (request) => (proxy.seen.length > 20 && polled.put(), proveOnly(Infinity)(request));
  through.mirror(prefix);
  await polled.get();
  assert.deepEqual(warn.mock.calls.map((call) => /raise its maxStalenessMs/.test(call.arguments[0])), [true]);
});

test("polls get shorter on a slow link, and longer again when the node no longer needs its share", (t) => {
  const [pace, skip] = [new PollTiming(1000), monotonicClock(t)];
  const after = (ms, ...reply) => (skip(ms), pace.onPollFinished(...reply), [pace.nodeStalenessMs, pace.pollWaitMs]);
  assert.deepEqual([after(0, false, 0), after(9000, true, 0), after(2000, true, 0), after(0, true, 280)],
    [[500, 166], [500, 166], [250, 250], [250, 57]]);
});

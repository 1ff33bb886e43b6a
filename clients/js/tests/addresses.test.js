"use strict";
// Tests DNS names with several or changing addresses, endpoints of another cluster, and replacing the CA.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const dns = require("node:dns");
const { once } = require("node:events");
const { copyFileSync, mkdtempSync, readFileSync, rmSync, writeFileSync } = require("node:fs");
const http = require("node:http");
const https = require("node:https");
const net = require("node:net");
const { tmpdir } = require("node:os");
const { test } = require("node:test");
const { setTimeout: sleep } = require("node:timers/promises");
const { Client } = require("../index.js");
const { queueLookup } = require("../lib/lookups.js");
const { Tries } = require("../lib/tries.js");
const { CUT_CONNECTION, Queue, never, problemResponse, virtualTime } = require("./support.js");

const BUSY = problemResponse(503, 11);
const BODIES = { GET: "1", PUT: '{"commit_index": 2}', POST: '{"client": 1, "key": "00"}' };
const served = ({ method }) => ({ status: 200, body: BODIES[method] });
const overIpv6 = ({ address }) => ({ address: `::ffff:${address}`, family: 6 });
const naming = (cluster) => (request) => (request.url !== "/readyz" ? served(request)
  : { status: 200, headers: { "Tidemark-Cluster": cluster.repeat(8), "Tidemark-Leader": "n1" } });

/** Starts fake nodes on the same port of several loopback addresses. The test's DNS name resolves to `found`. */
async function world(t, count) {
  const [real, state] = [performance.now.bind(performance), { nodes: [], found: [], lookups: 0, skippedMs: 0 }];
  let port = 0;
  while (state.nodes.length < count) {
    const address = `127.87.0.${state.nodes.length + 1}`;
    const node = { address, family: 4, answer: served, seen: [], calls: 0, open: 0 };
    const server = http.createServer(async (request, response) => {
      node.seen.push(request);
      node.calls += request.url !== "/readyz";
      const answer = await node.answer(request);
      if (answer === CUT_CONNECTION) request.socket.destroy();
      else response.writeHead(answer.status, answer.headers).end(answer.body);
    }).on("connection", (socket) => (++node.open, socket.on("close", () => --node.open)));
    server.keepAliveTimeout = 0;
    await once(server.listen(port, node.address), "listening");
    t.after(() => (server.close(), server.closeAllConnections()));
    ({ port } = server.address());
    state.nodes.push(node);
  }
  t.mock.method(performance, "now", () => real() + state.skippedMs);
  t.mock.method(dns, "lookup", (_, __, done) => {
    ++state.lookups;
    const addresses = state.found.map(({ address, family }) => ({ address, family }));
    done(addresses.length ? null : new Error("no such name"), addresses);
  });
  state.found = state.nodes;
  state.name = `kv.test:${port}`;
  state.client = (route, ...more) => {
    const others = more.map(({ address }) => `${address}:${port}`);
    const db = new Client([state.name, ...others], { route, timeoutMs: 20_000 });
    t.after(() => db.close());
    return db;
  };
  state.readsUntil = async (db, condition, stepMs = 500) => {
    for (let i = 0; !condition(); ++i, state.skippedMs += stepMs) {
      assert.ok(i < 5000, `never: ${condition}`);
      await db.get("k");
      await sleep(2); // let the probes finish before the test advances the clock
    }
  };
  return state;
}

test("with the nearest route, a client picks the ready node among a DNS name's addresses", async (t) => {
  const { nodes: [unready, ready], client, readsUntil, name } = await world(t, 2);
  unready.answer = (request) => (request.url === "/readyz" ? BUSY : served(request));
  const db = client("nearest");
  await readsUntil(db, () => ready.calls);
  assert.deepEqual([db.route.endpoint, ready.seen.at(-1).headers.host], [name, name]);
});

test("with the ordered route, a client stays at a working address and sends no probes", async (t) => {
  const all = await world(t, 3);
  const [broken, working, later] = all.nodes;
  [all.found, broken.answer] = [[broken, working], () => CUT_CONNECTION];
  await all.readsUntil(all.client("ordered", later), () => all.lookups > 3, 20_000);
  assert.deepEqual([broken.seen.length, later.seen.length, working.calls], [1, 0, working.seen.length]);
});

for (const route of ["ordered", "nearest"]) {
  test(`with the ${route} route, a client follows a DNS change after a failed lookup`, async (t) => {
    const all = await world(t, 2);
    const [[old, added], db] = [all.nodes, all.client(route)];
    all.found = [old];
    await db.get("k");
    all.found = [];
    await all.readsUntil(db, () => all.lookups > 2, 20_000);
    all.found = [added];
    await all.readsUntil(db, () => added.calls && !old.open, 20_000);
  });
}

test("a failed request triggers a new DNS lookup", async (t) => {
  const all = await world(t, 2);
  const [[old, added], db] = [all.nodes, all.client("ordered")];
  all.found = [old];
  await db.put("k", 1);
  [all.found, old.answer] = [[added], () => CUT_CONNECTION];
  await db.put("k", 2);
});

test("an address that does not answer triggers a DNS lookup before the next try", async (t) => {
  const all = await world(t, 2);
  const [[old, added], db] = [all.nodes, all.client("ordered")];
  all.found = [old];
  await db.get("k");
  [all.found, old.answer] = [[added], never];
  await db.get("k");
  assert.equal(old.calls, 2);
});

test("the DNS name is looked up again before a closed connection is replaced", async (t) => {
  const all = await world(t, 2);
  const [[old, added], db] = [all.nodes, all.client("ordered")];
  [all.found, old.answer] = [[old], (request) => ({ ...served(request), headers: { connection: "close" } })];
  await db.get("k");
  [all.found, all.skippedMs] = [[added], 2000];
  await db.put("k", 1);
  assert.equal(old.calls, 1);
});

test("a reply from an unrelated server triggers a new DNS lookup", async (t) => {
  const all = await world(t, 2);
  const [old, added] = all.nodes;
  for (const answer of [problemResponse(401, 10, "access_denied"), { status: 400, body: "a page" }]) {
    const db = all.client("ordered");
    [all.found, old.answer] = [[old], served];
    await db.get("k");
    [all.found, old.answer] = [[added], () => answer];
    all.skippedMs += 2000;
    await db.get("k").catch(() => {});
    await db.get("k");
  }
});

test("a token from another cluster triggers a new DNS lookup", async (t) => {
  const all = await world(t, 2);
  const [[old, added], db] = [all.nodes, all.client("ordered")];
  all.found = [old];
  await db.get("k");
  [all.found, old.answer] = [[added], () => problemResponse(409, 22, "token_other_cluster")];
  all.skippedMs += 2000;
  await assert.rejects(db.get("k"), { reason: "token_other_cluster" });
  await db.get("k").catch(() => {}); // this call starts the lookup
  await db.get("k");
});

test("the client connects over IPv4 if the host's IPv6 address is unreachable", async (t) => {
  const all = await world(t, 1);
  const [[working], db] = [all.nodes, all.client("nearest")];
  // Nothing listens at this IPv4-mapped IPv6 address.
  all.found = [{ address: "::ffff:127.87.0.2", family: 6 }, working];
  await db.get("k");
  assert.deepEqual([db.route.reason, working.seen.length], ["first", 1]);
});

test("the client tries a third address if the IPv6 address fails and the first IPv4 address hangs", async (t) => {
  const all = await world(t, 2);
  const [hung, working] = all.nodes;
  [all.found, hung.answer] = [[{ address: "::ffff:127.87.0.3", family: 6 }, hung, working], never];
  // On a busy machine, a slow connection would cause a further try.
  const { wait } = Tries.prototype;
  t.mock.method(Tries.prototype, "wait", async function (until) {
    await wait.call(this, until);
    while (this.pending.some((one) => one.dial.isConnecting && !one.result)) await sleep(1);
  });
  await all.client("ordered").get("k");
  assert.deepEqual([hung.calls, working.calls], [1, 1]);
});

for (const [how, answer, count, route] of [
  ["closes the connection", () => CUT_CONNECTION, 1, "ordered"], ["hangs", never, 1, "nearest"],
  ["cannot serve", () => BUSY, 3, "ordered"],
]) {
  test(`the client changes to IPv4 if each IPv6 address ${how}`, async (t) => {
    const all = await world(t, 2 * count);
    const [broken, db] = [all.nodes.slice(0, count), all.client(route)];
    for (const node of broken) node.answer = answer;
    all.found = [...broken.map(overIpv6), ...all.nodes.slice(count)];
    await db.put("k", 1);
    await db.close();
    await db.get("k");
    assert.deepEqual(broken.map(({ calls }) => calls), Array(count).fill(1));
  });
}

test("a call succeeds if an address works for the last three of its ten seconds", async (t) => {
  const all = await world(t, 2);
  const [[ipv6, ipv4], hung, { mock }] = [all.nodes, new Set(), t.mock.method(Tries.prototype, "start")];
  const openTries = () => mock.calls.at(-1).this.pending;
  all.found = [overIpv6(ipv6), ipv4];
  performance.now.mock.restore();
  virtualTime(t, { hangs: () => openTries().every((one) => hung.has(one)) });
  const faults = {
    closes: () => CUT_CONNECTION, isBusy: () => BUSY, hangs: () => (hung.add(openTries().at(-1)), never()),
  };
  for (const passing of Object.values(faults)) {
    for (const lasting of Object.values(faults)) {
      for (const [working, broken] of [[ipv6, ipv4], [ipv4, ipv6]]) {
        const [db, end] = [new Client(all.name), performance.now() + 7000];
        working.answer = (request) => (performance.now() < end ? passing() : served(request));
        broken.answer = lasting;
        const result = await db.get("k").catch(String);
        await db.close();
        assert.equal(result, 1, `${working.address} ${passing.name}, the other address ${lasting.name}: ${result}`);
      }
    }
  }
});

test("two concurrent failures do not lead back to the failed IP family", async (t) => {
  const all = await world(t, 2);
  const [[broken, working], db, second] = [all.nodes, all.client("ordered"), new Queue()];
  all.found = [overIpv6(broken), working];
  broken.answer = async () => (await (broken.calls === 1 ? second.get() : second.put()), CUT_CONNECTION);
  await Promise.all([db.get("k"), db.put("k", 1)]);
  assert.equal(broken.calls, 2);
});

test("no other node answers the probes of an address that is down", async (t) => {
  const all = await world(t, 3);
  const [[working, ...fallbacks], db] = [all.nodes, all.client("nearest")];
  all.found = [overIpv6(working), ...fallbacks];
  await db.get("k");
  all.found.push(overIpv6({ address: "127.87.0.4" }));
  await all.readsUntil(db, () => working.seen.length > working.calls + 5, 1000);
  assert.deepEqual(fallbacks.map(({ seen }) => seen.length), [0, 0]);
});

test("no write goes to another cluster after a change of the IP family", async (t) => {
  const all = await world(t, 3);
  const [[foreign, ...ours], db] = [all.nodes, all.client("nearest")];
  t.mock.method(process, "emitWarning", () => {});
  [all.found, foreign.answer] = [[...ours.map(overIpv6), foreign, ours[1]], naming("b")];
  for (const node of ours) node.answer = naming("a");
  await db.put("k", 1);
  const isBusy = ({ method }) => method === "PUT" && !foreign.seen.length;
  for (const node of ours) node.answer = (one) => (isBusy(one) ? BUSY : naming("a")(one));
  await db.put("k", 2);
  assert.equal(foreign.calls, 0);
});

test("a call does not wait until its try is overdue if the first address accepts no connection", async (t) => {
  const all = await world(t, 2);
  const db = new Client(all.name, { timeoutMs: 3_600_000 });
  t.after(() => db.close());
  // This socket stays unconnected, like one to a machine that is off.
  t.mock.method(net, "connect", ({ host, lookup }) => (lookup(host, {}, () => {}), new net.Socket()), { times: 1 });
  const hang = sleep(20_000, "the call still waits", { ref: false });
  assert.equal(await Promise.race([db.get("k"), hang]), 1);
});

test("a client is left with at most five probe connections after probing every endpoint", async (t) => {
  const { nodes, client, readsUntil } = await world(t, 20);
  const probing = () => nodes.reduce((sum, node) => sum + node.open - Math.sign(node.calls), 0);
  await readsUntil(client("nearest"), () => nodes.every((node) => node.seen.length) && probing() <= 5, 10);
});

test("a stale reply makes the client switch to an endpoint with fresh data", async (t) => {
  const { nodes: [stale, fresh], client, readsUntil } = await world(t, 2);
  fresh.answer = () => BUSY;
  stale.answer = (one) => ({ ...served(one), headers: one.url === "/readyz" ? {} : { "Tidemark-Stale": 5000 } });
  const db = client("nearest");
  await readsUntil(db, () => stale.calls);
  [fresh.calls, fresh.answer] = [0, (request) => sleep(30, served(request))]; // this node is farther away
  await readsUntil(db, () => fresh.calls);
});

test("no write goes to another cluster, even if that cluster was down at first", async (t) => {
  const { nodes: [foreign, ...ours], client, readsUntil } = await world(t, 3);
  const [db, { mock }] = [client("nearest"), t.mock.method(process, "emitWarning", () => {})];
  foreign.answer = () => CUT_CONNECTION;
  for (const node of ours) node.answer = naming("a");
  await readsUntil(db, () => ours.every((node) => node.seen.length));
  await db.put("k", 1);
  Object.assign(foreign, { answer: naming("b"), seen: [], calls: 0 });
  const isBusy = ({ method }) => method === "PUT" && !foreign.seen.length;
  for (const node of ours) node.answer = (one) => (isBusy(one) ? BUSY : naming("a")(one));
  await db.put("k", 2);
  await readsUntil(db, () => mock.calls.length);
  assert.equal(foreign.calls, 0);
  assert.match(mock.calls[0].arguments[0], /not using kv\.test:\d+ at 127\.87\.0\.1, .* another cluster \(b{8}/);
});

test("a read goes to the next endpoint if the first endpoint has no access to the key's prefix", async (t) => {
  const all = await world(t, 2);
  const [narrow, wide] = all.nodes;
  all.found = [narrow];
  const db = all.client("ordered", wide);
  await db.get("k");
  narrow.answer = () => problemResponse(403, 10, "access_denied", "none", "the key is outside the prefixes");
  await db.get("k");
  assert.equal(wide.calls, 1);
});

test("calls succeed despite an endpoint that refuses the host name", async (t) => {
  const { nodes: [refusing], client } = await world(t, 2);
  refusing.answer = () => problemResponse(421, 10);
  await client("ordered").put("k", 1);
});

test("a timeout names each earlier refusal once", async (t) => {
  const all = await world(t, 1);
  const [[node], db] = [all.nodes, new Client(all.name)];
  t.after(() => db.close());
  const full = problemResponse(503, 11, "disk_full", "none", "disk full");
  const refusals = [full, full, problemResponse(503, 11, "no_leader", "none", "no leader")];
  const runOutOfTime = () => ((all.skippedMs += 60_000), never());
  node.answer = (one) => (one.method === "PUT" ? refusals.shift() ?? runOutOfTime() : served(one));
  await assert.rejects(db.put("k", 1), {
    name: "MayHaveHappened",
    message: `the write may have taken effect; last, ${all.name}: no answer in time; ` +
      `earlier, ${all.name}: disk full; earlier, ${all.name}: no leader`,
  });
});

test("an unknown outcome quotes the causes of refusals, but not their advice", async (t) => {
  const all = await world(t, 1);
  const [[node], db] = [all.nodes, new Client(all.name, { timeoutMs: 60_000 })];
  t.after(() => db.close());
  const texts = [
    ["n1: no leader was found within 500 ms", "; nothing was done: try again, or ask another node"],
    ["the disk of the leader, n2, is full", ": nothing was done. Writes are refused; free some space"],
    ["the leader accepts no more writes for now", ": nothing was done; try again"],
    ["n1 has as many connections as it accepts (5)", ": ask another node, or try later"],
    ["the token is unknown", " (an earlier try under the same id may have happened: send it again)"],
  ];
  const refusals = texts.map((parts, i) => problemResponse(503, 11, `reason_${i}`, "none", parts.join("")));
  refusals.unshift({ status: 502 }); // after which the write may have taken effect
  const refuse = () => ((all.skippedMs += refusals.length === 1 ? 60_000 : 0), refusals.shift());
  node.answer = (one) => (one.method === "PUT" ? refuse() : served(one));
  const error = await db.put("k", 1).catch((error) => error);
  const [, last, , ...earlier] = error.message.replaceAll(`${all.name}: `, "").split(/; (?:last|earlier), /);
  assert.deepEqual([error.name, ...earlier, last], ["MayHaveHappened", ...texts.map(([cause]) => cause)]);
});

test("a queued dns.lookup starts early if a call is waiting for it or a direct DNS query succeeds", async (t) => {
  const [begun, asked, ends] = [[], new Queue(), []];
  t.mock.method(dns, "lookup", (host, _, done) => (begun.push(host), ends.push(done), asked.put()));
  t.mock.method(dns.promises.Resolver.prototype, "resolve4", async (host) => assert.equal(host, "answered"));
  const alive = setInterval(() => {}, 1000);
  t.after(() => clearInterval(alive));
  const lookups = ["silent", "waiting", "answered", "urgent"].map((host) => queueLookup(host));
  lookups[3].start();
  for (let i = 0; i < 3; ++i) await asked.get();
  assert.deepEqual(begun, ["silent", "urgent", "answered"]);
  for (const end of ends.splice(0)) end(null, []);
  await asked.get();
  ends[0](null, []);
  await Promise.all(lookups.map(({ result }) => result));
});

test("the client keeps its old CA certificates if the reloaded caFile is invalid", async (t) => {
  const folder = mkdtempSync(`${tmpdir()}/tidemark-`);
  t.after(() => rmSync(folder, { recursive: true }));
  const [old, renewed] = ["old", "new"].map((name) => {
    execFileSync(process.env.NODE_PROGRAM, ["certs", `${folder}/${name}`, "n1=127.0.0.1"], { stdio: "ignore" });
    const [cert, key] = ["pem", "key"].map((kind) => readFileSync(`${folder}/${name}/n1-client.${kind}`));
    return { cert, key };
  });
  const server = https.createServer(old, (_, response) => response.writeHead(200, { connection: "close" }).end("1"));
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const [endpoint, caFile] = [`127.0.0.1:${server.address().port}`, `${folder}/ca.pem`];
  copyFileSync(`${folder}/old/client-ca.pem`, caFile);
  const db = new Client(endpoint, { caFile, timeoutMs: 100_000 });
  const readWith = (certificate) => (server.setSecureContext(certificate), db.get("k"));
  await readWith(old);
  writeFileSync(caFile, readFileSync(`${folder}/new/client-ca.pem`).subarray(0, 200));
  await assert.rejects(readWith(renewed), /^Unavailable.*(certificate|signature)/);
  assert.throws(() => new Client(endpoint, { caFile }), /ca\.pem must contain certificates/);
  assert.throws(() => new Client(endpoint, { caFile, ca: "text" }), /not both/);
  await readWith(old);
  copyFileSync(`${folder}/new/client-ca.pem`, caFile);
  await readWith(renewed);
});

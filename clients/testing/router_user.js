"use strict";
// Drives the Router and Attempts classes without I/O, on a virtual clock. router_world.py describes the protocol.

const { Attempts } = require("../js/lib/attempts.js");
const { Router } = require("../js/lib/router.js");

const OUTCOMES = { unsent: "broken", cut: "broken", unknown: "busy" };

const answerOf = (health, ms, cluster, ...flags) => ({
  health, ms: health === "silent" ? Infinity : ms, cluster: cluster === "-" ? undefined : cluster,
  hasLeader: flags.includes("leader"), isReplica: flags.includes("replica"), isClosed: flags.includes("closed"),
});

let router, attempts, chance;
const VERBS = {
  new(now, route, count) {
    chance = 0;
    router = new Router(count, route === "nearest", () => chance);
  },
  random: (now, percent) => void (chance = percent / 100),
  add: (now, rank) => [router.add(rank)],
  remove: (now, at) => router.remove(at, now),
  due: (now) => router.due(now),
  order: (now) => router.order(now),
  probed: (now, at, ...words) => router.probed(at, answerOf(...words), now),
  checked: (now, at, ...words) => router.checked(at, answerOf(...words), now),
  needs_check: (now, at) => [Number(router.needsCheck(at, now))],
  served: (now, at, cluster) => router.served(at, cluster, now),
  judged: (now, at, word) => router.judged(at, word === "successor", now),
  silent_after: (now) => [router.silentAfterMs(now)],
  settle: (now) => router.settle(now),
  agree: () => router.agree(),
  agreed: () => [Number(router.isAgreed)],
  failed: (now, at, how, began) => router.failed(at, began, how, now),
  rescued: (now, at) => router.rescued(at, now),
  wrote: (now) => void (router.wroteAt = now),
  lazy: (now, at) => router.foundLazy(at),
  stale: (now, at) => router.foundStale(at, now),
  read: (now, at, ms, waitedMs, by) => router.sampled(at, ms, waitedMs, by === "forwarded", now),
  new_token: () => router.forgetAccess(),
  call(now, kind, ms) {
    const plan = { kind, deadline: now + ms, patienceMs: ms / 5, waitsMs: 0, hasFallback: false };
    attempts = new Attempts(router, plan, () => chance);
  },
  next(now) {
    const at = !attempts.isOver(now) && now >= attempts.nextAt ? attempts.choose(now) : undefined;
    return at === undefined ? [] : [attempts.begin(at, now).at];
  },
  ended(now, at, word) {
    const one = attempts.open.find((open) => open.at === at);
    attempts.ended(one, OUTCOMES[word] ?? word, ["cut", "unknown"].includes(word), 0, now);
  },
  verdict(now) {
    if (!attempts.isOver(now)) return ["open"];
    if (attempts.verdict !== "served") attempts.abandon(attempts.open.length > 0, now);
    return [attempts.verdict];
  },
};

require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const [now, verb, ...words] = line.split(" ").map((word) => (/^\d+$/.test(word) ? Number(word) : word));
  const result = VERBS[verb](now, ...words) ?? [];
  console.log([router.home, router.reason, ...result].join(" "));
});

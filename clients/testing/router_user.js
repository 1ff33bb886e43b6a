"use strict";
// Drives the router alone, on a virtual clock. routing_test.py has the format.

const { Router } = require("../js/lib/router.js");

let router, chance;
const VERBS = {
  new: (now, route, count) => ([router, chance] = [new Router(count, route === "nearest", () => chance), 0]),
  random: (now, percent) => (chance = percent / 100),
  due: (now) => router.due(now),
  order: (now) => router.order(now),
  probed: (now, at, result, ms) => router.probed(at, result === "ready", result === "silent" ? Infinity : ms, now),
  settle: (now) => router.settle(now),
  failed: (now, at) => router.failed(at, now),
  rescued: (now, at) => router.rescued(at, now),
  wrote: (now) => (router.wroteAt = now),
  lazy: (now, at) => router.foundLazy(at),
  read: (now, at, ms, waitedMs, by) => router.sampled(at, ms, waitedMs, by === "forwarded", now),
};

require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const [now, verb, ...words] = line.split(" ").map((word) => (/^\d+$/.test(word) ? Number(word) : word));
  const result = VERBS[verb](now, ...words);
  console.log([router.home, router.reason, ...(["due", "order"].includes(verb) ? result : [])].join(" "));
});

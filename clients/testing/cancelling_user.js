"use strict";
// An application that gives each call a second, for cancelled_calls_test.py:
// cancelling_user.js ENDPOINTS STREAK MOST PACKAGE

const { once } = require("node:events");
const { setTimeout: sleep } = require("node:timers/promises");

const [endpoints, successStreak, maxCalls, packageDir] = process.argv.slice(2);
const { Client, Session } = require(packageDir);
const OTHER_CALLS = {
  "nothing": () => sleep(1000),
  "linearizable reads": (db) => db.get("k", { session: new Session(), signal: AbortSignal.timeout(1000) }),
  "writes": (db) => Promise.race([db.put("w", 1, { session: new Session() }), sleep(1000)]), // a write has no signal
};

async function runCalls(db, otherCall) {
  let outcomes = "";
  const isOver = () => outcomes.length >= maxCalls || outcomes.endsWith(".".repeat(successStreak));
  (async () => {
    while (!isOver()) await Promise.allSettled([otherCall(db), sleep(200)]);
  })();
  for (; !isOver(); await sleep(200)) {
    db.get("k", { session: new Session("new"), staleIfErrorMs: "any", signal: AbortSignal.timeout(1000) })
      .then(() => ".", () => "x").then((mark) => isOver() || (outcomes += mark));
  }
  return outcomes;
}

(async () => {
  const cases = ["ordered", "nearest"].flatMap((route) =>
    Object.keys(OTHER_CALLS).map((name) => ({ route, name, db: new Client(endpoints, { route }) })));
  for (const { db } of cases) await db.put("k", 1);
  console.log("ready");
  await once(process.stdin, "data");
  const results = cases.map(async ({ route, name, db }) =>
    [`${route}, ${name}`, await runCalls(db, OTHER_CALLS[name])]);
  console.log(JSON.stringify(Object.fromEntries(await Promise.all(results))));
  process.exit();
})();

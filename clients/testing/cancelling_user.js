"use strict";
// An application that gives each call a second, for cancelled_calls_test.py:
// cancelling_user.js ENDPOINTS STREAK MOST PACKAGE

const { once } = require("node:events");
const { setTimeout: sleep } = require("node:timers/promises");

const [endpoints, streak, most, folder] = process.argv.slice(2);
const { Client, Session } = require(folder);
const OTHER_CALLS = {
  "nothing": () => sleep(1000),
  "linearizable reads": (db) => db.get("k", { session: new Session(), signal: AbortSignal.timeout(1000) }),
  "writes": (db) => Promise.race([db.put("w", 1, { session: new Session() }), sleep(1000)]), // a write has no signal
};

async function play(db, otherCall) {
  let served = "";
  const isOver = () => served.length >= most || served.endsWith(".".repeat(streak));
  (async () => {
    while (!isOver()) await Promise.allSettled([otherCall(db), sleep(200)]);
  })();
  for (; !isOver(); await sleep(200)) {
    db.get("k", { session: new Session("new"), staleIfErrorMs: "any", signal: AbortSignal.timeout(1000) })
      .then(() => ".", () => "x").then((mark) => isOver() || (served += mark));
  }
  return served;
}

(async () => {
  const cells = ["ordered", "nearest"].flatMap((route) =>
    Object.keys(OTHER_CALLS).map((name) => ({ route, name, db: new Client(endpoints, { route }) })));
  for (const { db } of cells) await db.put("k", 1);
  console.log("ready");
  await once(process.stdin, "data");
  const results = cells.map(async ({ route, name, db }) => [`${route}, ${name}`, await play(db, OTHER_CALLS[name])]);
  console.log(JSON.stringify(Object.fromEntries(await Promise.all(results))));
  process.exit();
})();

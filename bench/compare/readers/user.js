"use strict";
// The same as user.py: node user.js PREFIX USERS VALUE_BYTES

const { setTimeout: sleep } = require("node:timers/promises");
const { Client, MayHaveHappened, Session, Unavailable } = require("../../../clients/js/index.js");

const [prefix, users, valueBytes] = process.argv.slice(2);
const [PAUSE_MS, READS_PER_WRITE] = [50, 10];
const db = new Client();
let hasEnded = false;

/** @param {unknown} error */
const inOutage = (error) => (error instanceof Unavailable || error instanceof MayHaveHappened) || Promise.reject(error);

/** @param {string} key @param {string} padding */
async function use(key, padding) {
  const session = new Session("new");
  for (let [count, written] = [1, 0]; !hasEnded; ++count) {
    await db.put(key, [count, padding], { session }).then(() => (written = count), inOutage);
    for (let i = 0; written && i < READS_PER_WRITE && !hasEnded; ++i) {
      const [began, start] = [Date.now() / 1000, performance.now()];
      const outcome = await db.read(key, { session }).then(
        (entry) => (entry && entry.value[0] >= written ? entry.servedBy : "missed"),
        async (error) => (await inOutage(error)) && "failed");
      console.log(JSON.stringify([began, performance.now() - start, outcome]));
      await sleep(PAUSE_MS);
    }
  }
}

process.stdin.resume().on("end", () => (hasEnded = true));
for (let number = 0; number < Number(users); ++number) use(`${prefix}${number}`, "x".repeat(Number(valueBytes)));

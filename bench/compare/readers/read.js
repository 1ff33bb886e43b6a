"use strict";
// Reads keys, and prints the CPU microseconds of this process for each read.
//
//     node read.js AT_A_TIME tidemark|redis PORT READS

const [atATime, kind, port, reads] = process.argv.slice(2);
const VALUE = "v".repeat(128);
const KEYS = Array.from({ length: Number(atATime) }, (_, number) => `users/${number}`);

/** Each key is one user's, with a session of its own. @returns {Promise<(() => Promise<unknown>)[]>} */
async function readers() {
  const library = require(kind === "redis" ? "ioredis" : "../../../clients/js/index.js");
  if (kind === "redis") {
    const db = new library(Number(port), "127.0.0.1");
    await Promise.all(KEYS.map((key) => db.set(key, VALUE)));
    return KEYS.map((key) => () => db.get(key));
  }
  const db = new library.Client(`127.0.0.1:${port}`);
  return Promise.all(KEYS.map(async (key) => {
    const options = { session: new library.Session() };
    await db.put(key, VALUE, options);
    return () => db.get(key, options);
  }));
}

/** @param {(() => Promise<unknown>)[]} all */
async function measure(all) {
  const each = Math.ceil(Number(reads) / all.length);
  const began = process.cpuUsage();
  await Promise.all(all.map(async (read) => {
    for (let done = 0; done < each; ++done) {
      if ((await read()) !== VALUE) throw new Error("a read has returned a wrong value");
    }
  }));
  const { user, system } = process.cpuUsage(began);
  return (user + system) / each / all.length;
}

readers().then(async (all) => {
  await measure(all); // so that the code is compiled
  process.stdout.write(`${await measure(all)}\n`, () => process.exit());
});

"use strict";
// Reads keys, and prints the CPU microseconds of this process for each read.
//
//     node read.js AT_A_TIME tidemark|redis PORT READS [TOKEN]...
//
// In Tidemark, the keys exist already, and each token is that of one user's last write.

const [atATime, kind, port, reads, ...tokens] = process.argv.slice(2);
const VALUE = "v".repeat(128);
const KEYS = Array.from({ length: Number(atATime) }, (_, number) => `users/${String(number).padStart(3, "0")}`);

/** @returns {Promise<(() => Promise<unknown>)[]>} */
async function readers() {
  const library = require(kind === "redis" ? "ioredis" : "../../../clients/js/index.js");
  if (kind === "redis") {
    const db = new library(Number(port), "127.0.0.1");
    await Promise.all(KEYS.map((key) => db.set(key, VALUE)));
    return KEYS.map((key) => () => db.get(key));
  }
  const db = new library.Client(`127.0.0.1:${port}`);
  let reads = 0;
  // As in a page view, each read begins with the token in its user's cookie.
  return KEYS.map((key) => () => db.get(key, { session: new library.Session(tokens[reads++ % tokens.length]) }));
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

"use strict";
// Writes a key with a TTL again and again, and prints the CPU microseconds of this process for each write.
//
//     node put.js tidemark|redis PORT WRITES

const [kind, port, writes] = process.argv.slice(2);
const [KEY, VALUE, TTL_MS] = ["users/0", "v".repeat(128), 86_400_000];

/** @returns {Promise<() => Promise<unknown>>} */
async function writer() {
  const library = require(kind === "redis" ? "redis" : "../../../clients/js/index.js");
  if (kind === "redis") {
    const db = await library.createClient({ url: `redis://127.0.0.1:${port}` }).connect();
    return () => db.set(KEY, VALUE, { PX: TTL_MS });
  }
  const [db, session] = [new library.Client(`127.0.0.1:${port}`), new library.Session()];
  return () => db.put(KEY, VALUE, { ttlMs: TTL_MS, session });
}

/** @param {() => Promise<unknown>} write */
async function measure(write) {
  const began = process.cpuUsage();
  for (let done = 0; done < Number(writes); ++done) await write();
  const { user, system } = process.cpuUsage(began);
  return (user + system) / Number(writes);
}

writer().then(async (write) => {
  await measure(write); // so that the code is compiled
  process.stdout.write(`${await measure(write)}\n`, () => process.exit());
});

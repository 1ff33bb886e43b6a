// node tour.mjs HOST:PORT,…
import { Client, Session } from "tidemark";

const endpoints = process.argv[2] ?? "127.0.0.1:7410";
const db = new Client(endpoints);
const session = new Session();

await session.run(async () => {
  const changes = db.changes("tour/");
  await changes.ready;
  const entry = await db.put("tour/theme", "dark");
  await db.compareAndSet("tour/theme", entry, "light", { ttlMs: 60_000 });
  console.log("changes:", (await changes.next()).value.value, (await changes.next()).value.value);
  await db.expire("tour/theme", { ttlMs: 600_000 });
  for await (const { key, value } of db.scan("tour/")) console.log("scan:", key, value);
  console.log("mirror:", await db.mirror("tour/").get("tour/theme"));
});

// Any process that is given the token sees those writes, at any node.
const elsewhere = new Client(endpoints.split(",").reverse());
console.log("elsewhere:", await elsewhere.get("tour/theme", { session: new Session(session.token) }));

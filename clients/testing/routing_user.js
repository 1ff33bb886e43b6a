"use strict";
// Runs `get KEY` and `write KEY VALUE` as `tidemark --json` does: routing_user.js TIMEOUT_MS.

const { Client, Session } = require("../js/index.js");

const [db, session] = [new Client(undefined, { timeoutMs: Number(process.argv[2]) }), new Session("new")];
require("node:readline").createInterface({ input: process.stdin }).on("line", (line) => {
  const [verb, key, value] = line.split(" ");
  (verb === "get" ? db.get(key, { session }) : db.put(key, value, { session }))
    .then(() => ({ type: "ok" }), (error) => ({ type: "error", text: String(error) }))
    .then((answer) => console.log(JSON.stringify(answer)));
});

"use strict";
// A real Redis for the tests of one file.

const { spawn } = require("node:child_process");
const { randomUUID } = require("node:crypto");
const { once } = require("node:events");
const { after, before } = require("node:test");
const { createClient } = require("redis");

/** Returns a client, which is connected while the tests run. */
function startRedis() {
  const path = `/tmp/tidemark-redis-${randomUUID()}`; // the path of a socket has to be short
  const redis = createClient({ socket: { path } });
  let server;
  before(async () => {
    const flags = ["--port", "0", "--unixsocket", path, "--save", ""];
    server = spawn("redis-server", flags, { stdio: ["ignore", "pipe", 2] });
    await new Promise((resolve, reject) => {
      server.stdout.on("data", (text) => /ready to accept/i.test(text) && resolve());
      server.on("exit", () => reject(new Error("Redis has ended")));
    });
    await redis.connect();
  });
  after(async () => {
    redis.destroy();
    server.kill();
    await once(server, "exit");
  });
  return redis;
}

module.exports = { startRedis };

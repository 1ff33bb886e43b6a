"use strict";
// Makes Node.js look like Deno before 2.8, whose sockets throw if they get the option `onread`.

const assert = require("node:assert/strict");
const net = require("node:net");
const { test } = require("node:test");
const tls = require("node:tls");

// The package reads the runtime and `tls.connect` while it is loaded.
process.versions.deno ??= "2.5.7";
for (const sockets of [net, tls]) {
  const { connect } = sockets;
  sockets.connect = (options, ...rest) => {
    if (options.onread) throw new Error("Not implemented: net.Socket.prototype.constructor with onread option");
    return connect(options, ...rest);
  };
}

const { fixture, nodes, times } = require("./support.js");

const [guarded, caFile, accessToken] = nodes.guarded;

for (const [transport, endpoint, options] of [["TCP", nodes.endpoints[0]], ["TLS", guarded, { caFile, accessToken }]]) {
  test(`short and long responses arrive over ${transport} without the option onread`, async (t) => {
    const { client, key } = await fixture(t);
    const db = client(endpoint, { ...options, maxConnections: 1 });
    for (const value of ["dark", times(50_000, (i) => i), "light"]) {
      await db.put(key, value);
      assert.deepEqual(await db.get(key), value);
    }
  });
}

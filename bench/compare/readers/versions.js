"use strict";
// Prints the versions of Node.js and of the installed libraries that the benchmark uses, as JSON.

const { existsSync, readFileSync } = require("node:fs");

/** @type {Record<string, string>} */
const versions = { "Node.js": process.versions.node };
for (const name of ["express", "express-session", "connect-redis", "redis", "ioredis"]) {
  // Some packages do not export their package.json.
  const file = require.resolve.paths(name)?.map((folder) => `${folder}/${name}/package.json`).find(existsSync);
  if (file) versions[name === "redis" ? "node-redis" : name] = JSON.parse(readFileSync(file, "utf8")).version;
}
console.log(JSON.stringify(versions));

"use strict";
// Runs an example of docs/javascript.md.

const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");

const AsyncFunction = (async () => {}).constructor;
const manualText = readFileSync("docs/javascript.md", "utf8");
const secret = "Fastify wants at least 32 characters";

/** Runs the example that contains `excerpt`, with these variables. Returns the value of the expression `result`. */
function runExample(excerpt, variables, result = "undefined") {
  const examples = [...manualText.matchAll(/^```js\n(.*?)^```/gms)].map((match) => match[1]);
  const [example, ...others] = examples.filter((candidate) => candidate.includes(excerpt));
  assert.ok(example && !others.length, `one example has ${excerpt}`);
  const code = example.replace(/^import (.*) from (".*");/gm, "const $1 = require($2);");
  const requireFromPackage = (name) => require(name.replace(/^tidemark$/, "../index.js").replace(/^tidemark\//, "../"));
  const scope = { require: requireFromPackage, secret, ...variables };
  return new AsyncFunction(...Object.keys(scope), `${code}\nreturn ${result};`)(...Object.values(scope));
}

module.exports = { runExample, secret };

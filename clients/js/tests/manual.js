"use strict";
// Runs an example of docs/javascript.md.

const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");

const AsyncFunction = (async () => {}).constructor;
const page = readFileSync("docs/javascript.md", "utf8");
const secret = "Fastify wants at least 32 characters";

/** Runs the example that contains `words`, with these variables. Returns the value of the expression `result`. */
function run(words, variables, result = "undefined") {
  const examples = [...page.matchAll(/^```js\n(.*?)^```/gms)].map((match) => match[1]);
  const [example, ...others] = examples.filter((one) => one.includes(words));
  assert.ok(example && !others.length, `one example has ${words}`);
  const code = example.replace(/^import (.*) from (".*");/gm, "const $1 = require($2);");
  const load = (name) => require(name.replace(/^tidemark$/, "../index.js").replace(/^tidemark\//, "../"));
  const scope = { require: load, secret, ...variables };
  return new AsyncFunction(...Object.keys(scope), `${code}\nreturn ${result};`)(...Object.values(scope));
}

module.exports = { run, secret };

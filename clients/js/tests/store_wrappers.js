"use strict";
// The ways in which sites wrap a session store, as for logs or metrics.

const { Store } = require("express-session");

/** Returns another store, whose methods give `pass` the inner store's method and their arguments. */
const forwarding = (pass) => (inner) => Object.assign(new Store(), Object.fromEntries(
  ["get", "set", "touch", "destroy"].map((name) => [name, (...all) => void pass(inner[name].bind(inner), all)])));

const WRAPPERS = {
  forwards: forwarding((method, all) => method(...all)),
  "forwards later": forwarding((method, all) => setTimeout(() =>
    method(...all.slice(0, -1)).then((result) => setImmediate(() => all.at(-1)?.(null, result)), all.at(-1)), 5)),
  "copies what it loads": forwarding((method, all) =>
    method(...all.slice(0, -1), (error, result) => all.at(-1)?.(error, structuredClone(result)))),
  "is a proxy": (inner) => new Proxy(inner, { get: (_, name) => inner[name]?.bind?.(inner) ?? inner[name] }),
};

module.exports = { WRAPPERS };

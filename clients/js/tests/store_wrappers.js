"use strict";
// The ways in which sites wrap a session store, as for logs or metrics.

const { Store } = require("express-session");

/** Returns another store, whose methods give `forward` the inner store's method and their arguments. */
const makeForwardingWrapper = (forward) => (inner) => Object.assign(new Store(), Object.fromEntries(
  ["get", "set", "touch", "destroy"].map((name) => [name, (...args) => void forward(inner[name].bind(inner), args)])));

const WRAPPERS = {
  forwards: makeForwardingWrapper((method, args) => method(...args)),
  "forwards later": makeForwardingWrapper((method, args) => setTimeout(() =>
    method(...args.slice(0, -1)).then((result) => setImmediate(() => args.at(-1)?.(null, result)), args.at(-1)), 5)),
  "copies what it loads": makeForwardingWrapper((method, args) =>
    method(...args.slice(0, -1), (error, result) => args.at(-1)?.(error, structuredClone(result)))),
  "is a proxy": (inner) => new Proxy(inner, { get: (_, name) => inner[name]?.bind?.(inner) ?? inner[name] }),
};

module.exports = { WRAPPERS };

"use strict";
// Prints, as JSON, what the JavaScript packages export: each name with its base classes and public members.

const { EventEmitter } = require("node:events");
const fs = require("node:fs");
const { Client } = require("../../clients/js");

const SERVER = `${__dirname}/../../packaging/server/js`;

const isPublic = (name) => !name.startsWith("_") && name !== "constructor";

function membersOf(object) {
  const found = [];
  for (let one = object; one && one !== Object.prototype && one !== Error.prototype; one = Object.getPrototypeOf(one)) {
    found.push(...Object.getOwnPropertyNames(one).filter(isPublic));
  }
  return found;
}

const names = {};
for (const entry of ["", "/express", "/fastify", "/next", "/openfeature", "/web", "-server"]) {
  const exported = require(entry === "-server" ? SERVER : `../../clients/js${entry}`);
  for (const [name, value] of Object.entries(exported)) {
    const bases = Object.keys(exported)
      .filter((base) => base !== name && exported[base].prototype && value.prototype instanceof exported[base]);
    names[`tidemark${entry} ${name}`] = [typeof value, ...bases.map((base) => `is:${base}`), ...membersOf(value.prototype)];
  }
}
// The classes of a cluster and its nodes are not exported, so their members are taken from the types.
for (const [, name, body] of fs.readFileSync(`${SERVER}/index.d.ts`, "utf8").matchAll(/^export interface (\w+)(.*?)^\}/gms)) {
  names[`tidemark-server interface ${name}`] = [...body.matchAll(/^ {2}(?:readonly )?(\w+)/gm)].map(([, member]) => member);
}
const store = require("../../clients/js/express").sessionStore(require("express-session"), new Client("127.0.0.1:1"));
names["tidemark/express sessionStore()"] = membersOf(store).filter((name) => !(name in EventEmitter.prototype));
console.log(JSON.stringify(names));

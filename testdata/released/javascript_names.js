"use strict";
// Prints, as JSON, what the JavaScript package exports: each name with its base classes and public members.

const isPublic = (name) => !name.startsWith("_") && name !== "constructor";

function membersOf(object) {
  const found = [];
  for (let one = object; one && one !== Object.prototype && one !== Error.prototype; one = Object.getPrototypeOf(one)) {
    found.push(...Object.getOwnPropertyNames(one).filter(isPublic));
  }
  return found;
}

const names = {};
for (const entry of ["", "/express"]) {
  const exported = require(`../../clients/js${entry}`);
  for (const [name, value] of Object.entries(exported)) {
    const bases = Object.keys(exported).filter((base) => value.prototype instanceof exported[base]);
    names[`tidemark${entry} ${name}`] = [typeof value, ...bases.map((base) => `is:${base}`), ...membersOf(value.prototype)];
  }
}
console.log(JSON.stringify(names));

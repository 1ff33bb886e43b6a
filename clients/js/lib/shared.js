"use strict";
// What all copies of this package in a process share. Next.js loads one copy for pages and one for route handlers.
//
// The copies may be of different releases. So a shared value keeps its form, and a marked class keeps the members that
// begin with an underscore.

/** Returns the first copy's value. @template T @param {string} name @param {() => T} make @returns {T} */
function shared(name, make) {
  const key = Symbol.for(`tidemark.${name}`);
  if (!(key in globalThis)) Object.defineProperty(globalThis, key, { value: make() });
  return Reflect.get(globalThis, key);
}

/**
 * Makes `instanceof` accept the instances of other copies, and restores the names that a minifier has changed.
 * @param {Record<string, Function>} classes
 */
function markClasses(classes) {
  for (const [name, marked] of Object.entries(classes)) {
    const mark = Symbol.for(`tidemark.class.${name}`);
    Object.defineProperty(marked.prototype, mark, { value: true });
    Object.defineProperty(marked, "name", { value: name });
    Object.defineProperty(marked, Symbol.hasInstance, {
      /** Subclasses inherit this function. @param {any} value */
      value(value) {
        return this === marked ? value?.[mark] === true : Function.prototype[Symbol.hasInstance].call(this, value);
      },
    });
  }
}

module.exports = { markClasses, shared };
